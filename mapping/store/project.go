package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"
)

// Tenants provides access to each project's NATS account. It is the only path to a project's data.
type Tenants interface {
	// Connect returns a new connection in the project's account.
	Connect(context.Context, tenancy.ProjectID) (*nats.Conn, error)
	// Settle waits until every node accepts storage requests for the project.
	Settle(context.Context, tenancy.ProjectID) error
	// Project returns the project's current settings, including its quotas.
	Project(context.Context, tenancy.ProjectID) (tenancy.Project, error)
}

// Host holds the dependencies and state that all projects on a node share.
type Host struct {
	Tenants Tenants
	Nodes   int
	// CurrentNodes returns the current number of nodes in the cluster. If it is nil, the fixed number in the Nodes field is
	// used.
	CurrentNodes     func() int
	OnCorruption     func()
	Unreadable       *stored.Unreadable
	ReplicaFirstSeqs func(context.Context, domain.QueueRef) ([]uint64, error)
	Held             func(tenancy.ProjectID) (int64, error)
	MaxUsage         func(context.Context, tenancy.ProjectID) (int64, error)
	Full             func() bool
	Overloaded       func() bool
	HasSpace         func(size int64) bool
	Node             string // node name; stable across restarts
	Process          string // identifies this run of the node's process; changes with each restart

	// EvictStream frees a stream when the cluster has reached its limit. If it is nil, Full decides whether a creation fails.
	EvictStream func(context.Context, tenancy.ProjectID) error

	// ReclaimSpace makes the coordinators on all nodes delete a project's consumed messages, and reports whether there are any.
	ReclaimSpace func(context.Context, tenancy.ProjectID) bool
	// OnMeasured passes a project's measured storage usage to RaiseEstimate on the other nodes.
	OnMeasured func(tenancy.ProjectID, int64)

	// AllowCopies is an optional check that runs before the node creates a project's stream of message copies
	// (schema.SpillStream). An error prevents the creation.
	AllowCopies func(context.Context, tenancy.ProjectID) error

	// Memory tracks and limits the memory that each project uses on this node. If it is nil, there is no limit.
	Memory *tenancy.MemoryLedger

	purgedEarly *atomic.Uint64

	started time.Time
	uses    *streamUses

	createSlots *semaphore.Weighted // limits concurrent stream creations
	upgrades    *semaphore.Weighted // serializes configuration upgrades of streams that earlier versions created
	creations   *jsclient.ResponseTimes
}

// NewHost initializes a Host, with defaults for unset callbacks.
func NewHost(h Host) *Host {
	if h.OnCorruption == nil {
		h.OnCorruption = func() {}
	}
	if h.Held == nil {
		h.Held = func(tenancy.ProjectID) (int64, error) { return 0, nil }
	}
	if h.MaxUsage == nil {
		h.MaxUsage = func(context.Context, tenancy.ProjectID) (int64, error) { return 0, errors.ErrUnsupported }
	}
	if h.ReclaimSpace == nil {
		h.ReclaimSpace = func(context.Context, tenancy.ProjectID) bool { return false }
	}
	if h.OnMeasured == nil {
		h.OnMeasured = func(tenancy.ProjectID, int64) {}
	}
	if h.Overloaded == nil {
		h.Overloaded = func() bool { return false }
	}
	if h.Full == nil {
		h.Full = func() bool { return false }
	}
	h.started, h.purgedEarly = time.Now(), new(atomic.Uint64)
	h.uses = &streamUses{all: make(map[domain.QueueID]*streamUse)}
	h.createSlots, h.upgrades, h.creations = semaphore.NewWeighted(nodeCreateSlots), semaphore.NewWeighted(1), &jsclient.ResponseTimes{}
	return &h
}

// NodeCount returns the current number of nodes in the cluster, including this one. The result is at least 1.
func (h *Host) NodeCount() int {
	if h.CurrentNodes != nil {
		return max(h.CurrentNodes(), 1)
	}
	return max(h.Nodes, 1)
}

// Project is a node's connection to one project's (tenant's) streams and metadata records, with its caches. All of its state
// can be discarded and reloaded.
type Project struct {
	*jsclient.Account // access to the streams in the project's NATS account; nil until Connect is called
	Host              *Host
	ID                tenancy.ProjectID
	Log               *slog.Logger
	LimitedLog        *limitedLog // rate-limited logger for warnings that a tenant can trigger at will
	Memory            *tenancy.MemoryAccount

	JS          jetstream.JetStream
	Records     *records
	Quota       *quota
	DeadStore   *lazyStream
	DelayStore  *lazyStream
	Delays      atomic.Bool // set once this node knows that the project's stream of delayed messages exists
	GroupsStore *lazyStream
	Dropped     func(domain.QueueID) // called when this node removes a deleted queue from its cache

	Base context.Context // cancelled when this node stops using the project
	Stop context.CancelCauseFunc
	work sync.WaitGroup // tracks the goroutines started by Spawn

	createSlots *semaphore.Weighted // limits concurrent stream creations

	closing struct {
		sync.Mutex
		started bool
	}

	queuesMu sync.Mutex
	queues   map[domain.QueueID]*Queue
	caches   cacheCharge

	unclaimed   atomic.Pointer[[]domain.QueueID]          // queues that reserve their names only through stream subjects, as of the last CountQueues; nil if unknown
	listedNames atomic.Pointer[map[domain.QueueID]string] // the queues' names as of the last Select; never modified
	readsNames  atomic.Bool                               // true while a background read of queue names is running

	streamNumbers      sync.Map    // maps a queue ID to the numeric suffix (uint32) of its current stream's name, if it has one
	hasStreamNumbers   atomic.Bool // true once streamNumbers has an entry; until then lookups in it are skipped
	firstStreamNumbers sync.Map    // maps the ID of a queue used by this process to the numeric suffix of its first stream
}

// New returns a project that is not connected yet.
func New(base context.Context, h *Host, id tenancy.ProjectID, log *slog.Logger) *Project {
	log = log.With("project", string(id))
	s := &Project{
		Host: h, ID: id, Log: log, LimitedLog: newLimitedLog(log), queues: make(map[domain.QueueID]*Queue),
		createSlots: semaphore.NewWeighted(projectCreateSlots), Memory: h.Memory.Account(id),
	}
	s.DeadStore, s.DelayStore, s.GroupsStore = newLazyStream(s, schema.DeadConfig), newLazyStream(s, schema.DelayConfig), newLazyStream(s, schema.GroupsConfig)
	s.Base, s.Stop = context.WithCancelCause(base)
	return s
}

// Connect connects to the project's NATS account. The caller must close the connection.
func (s *Project) Connect(ctx context.Context) (err error) {
	conn, err := s.Host.Tenants.Connect(ctx, s.ID)
	if err != nil {
		return unavailableUnlessDeleted(fmt.Errorf("connect project %s: %w", s.ID, err))
	}
	defer func() {
		if err != nil {
			conn.Close()
		}
	}()
	streamOf := func(subject string) string { return s.resolveStream(schema.StreamOf(subject)) }
	if s.Account, err = jsclient.Open(conn, streamOf, schema.OwnSubject); err != nil {
		return err
	}
	s.Account.Present, s.Calls.Published = s.resolveStream, s.chargeWrite
	if s.JS, err = jetstream.New(conn, jetstream.WithDefaultTimeout(jsclient.AttemptFor)); err != nil {
		return err
	}
	s.Records = newRecords(s)
	s.Quota = newQuota(s)
	if _, err = conn.Subscribe(schema.WakeCtl+claimsKey, s.Quota.receiveClaims); err != nil {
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
