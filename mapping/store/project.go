package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"dms/mapping/domain"
	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"
)

// Project is a node's connection to one project's streams and records, with its caches. All its state can be discarded and reloaded.
// Its own methods cache queues and their records, read messages and store dead letters. The types below have the other jobs.
type Project struct {
	Account    *jsclient.Account // access to the streams in the project's NATS account; nil until Connect is called
	Host       *Host
	ID         tenancy.ProjectID
	Log        *slog.Logger
	LimitedLog *limitedLog // rate-limited logger for warnings that a tenant can trigger at will
	Memory     *tenancy.MemoryAccount

	JS          jetstream.JetStream
	Streams     *Streams
	Catalog     *Catalog
	Tags        *Tags
	Publisher   *Publisher
	Records     *records
	Quota       *quota.Project
	DeadStore   *lazyStream
	DelayStore  *lazyStream
	Delays      atomic.Bool // set once this node knows that the project's stream of delayed messages exists
	GroupsStore *lazyStream
	Dropped     func(domain.QueueID) // called when this node removes a deleted queue from its cache

	longDeadStore *lazyStream // DeadStore with the longest retention

	Base context.Context // cancelled when this node stops using the project
	Stop context.CancelCauseFunc
	work sync.WaitGroup // tracks the goroutines started by Spawn

	closing struct {
		sync.Mutex
		started bool
	}

	queuesMu sync.Mutex
	queues   map[domain.QueueID]*Queue
	caches   cacheCharge
	watch    *recordWatch
}

// Streams creates, finds, hibernates and deletes the streams of a project's queues.
type Streams struct {
	project     *Project
	createSlots *semaphore.Weighted // limits concurrent stream creations

	streamNumbers      sync.Map    // maps a queue ID to the numeric suffix (uint32) of its current stream's name, if it has one
	hasStreamNumbers   atomic.Bool // true once streamNumbers has an entry; until then lookups in it are skipped
	firstStreamNumbers sync.Map    // maps the ID of a queue used by this process to the numeric suffix of its first stream
}

// Catalog knows which queues a project has. It claims and resolves their names, and lists them.
type Catalog struct {
	project *Project

	unclaimed  atomic.Pointer[[]domain.QueueID] // queues that reserve their names only through stream subjects, as of the last CountQueues; nil if unknown
	readsNames atomic.Bool                      // true while a background read of queue names is running
	cache      listCache
	ids        *lru.Cache[string, domain.QueueID] // by name
}

// Tags counts a queue's messages by their tags, and limits its tag combinations.
type Tags struct{ project *Project }

// New returns a project that is not connected yet.
func New(base context.Context, h *Host, id tenancy.ProjectID, log *slog.Logger) *Project {
	log = log.With("project", string(id))
	s := &Project{
		Host: h, ID: id, Log: log, LimitedLog: newLimitedLog(log), queues: make(map[domain.QueueID]*Queue),
		Memory:  h.Memory.Account(id),
		Dropped: func(domain.QueueID) {}, // a migration has no coordinators
	}
	s.DeadStore, s.DelayStore, s.GroupsStore = newLazyStream(s, schema.DeadConfig), newLazyStream(s, schema.DelayConfig), newLazyStream(s, schema.GroupsConfig)
	s.longDeadStore = &lazyStream{create: s.lengthenDeadStore}
	s.Base, s.Stop = context.WithCancelCause(base)
	s.Streams = &Streams{project: s, createSlots: semaphore.NewWeighted(projectCreateSlots)}
	ids, _ := lru.New[string, domain.QueueID](maxCachedIDs) // the size is valid
	s.Catalog, s.Tags, s.Publisher = &Catalog{project: s, ids: ids}, &Tags{s}, &Publisher{s}
	s.watch = newRecordWatch(s)
	return s
}

// Connect connects to the project's NATS account. The caller must close the connection.
func (s *Project) Connect(ctx context.Context) (err error) {
	conn, err := s.Host.Projects.Connect(ctx, s.ID)
	if err != nil {
		return unavailableUnlessDeleted(fmt.Errorf("connect project %s: %w", s.ID, err))
	}
	defer func() {
		if err != nil {
			conn.Close()
		}
	}()
	streamOf := func(subject string) string { return s.Streams.resolveStream(schema.StreamOf(subject)) }
	if s.Account, err = jsclient.Open(conn, streamOf, schema.OwnSubject); err != nil {
		return err
	}
	s.Account.Present, s.Account.Calls.Published = s.Streams.resolveStream, s.chargeWrite
	if s.JS, err = jetstream.New(conn, jetstream.WithDefaultTimeout(jsclient.AttemptFor)); err != nil {
		return err
	}
	s.Records = newRecords(s)
	if err = s.openQuota(); err != nil {
		return err
	}
	_, err = conn.Subscribe(jsclient.LedPrefix+schema.DelayStream, func(*nats.Msg) { s.Delays.Store(true) }) // notice when another node creates the delay stream
	return err
}

// unavailableUnlessDeleted wraps err as a retryable Unavailable error, unless the project does not exist.
func unavailableUnlessDeleted(err error) error {
	if errors.Is(err, tenancy.ErrNoProject) {
		return err
	}
	return errcode.Wrap(errcode.Unavailable, err)
}

// Spawn runs f in a goroutine that Finish waits for. After Finish it does nothing. A panic ends only f.
func (s *Project) Spawn(f func()) {
	s.closing.Lock()
	defer s.closing.Unlock()
	if !s.closing.started {
		s.work.Go(func() {
			defer panics.Recover(s.Log, "background task", nil)
			f()
		})
	}
}

// Finish waits for all goroutines that Spawn started, and makes later calls of Spawn do nothing.
func (s *Project) Finish() {
	s.closing.Lock()
	s.closing.started = true
	s.closing.Unlock()
	s.work.Wait()
	defer panics.Recover(s.Log, "memory scan", nil)
	s.TrimCaches()
}
