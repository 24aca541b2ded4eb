package project

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy"
	"dms/tenancy/stored"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"
)

// Tenants opens a project's own account. It is the only way to a project's data.
type Tenants interface {
	// Connect returns a new connection in the project's account.
	Connect(context.Context, tenancy.ProjectID) (*nats.Conn, error)
	// Settle returns when no node would refuse to store for the project.
	Settle(context.Context, tenancy.ProjectID) error
	// Project returns the project's present limits.
	Project(context.Context, tenancy.ProjectID) (tenancy.Project, error)
}

// Host is what all projects on a node have in common.
type Host struct {
	Tenants Tenants
	Nodes   int
	// CurrentNodes, if set, replaces Nodes.
	CurrentNodes func() int
	Damaged      func()
	Unreadable   *stored.Unreadable
	Fronts       func(context.Context, dms.QueueRef) ([]uint64, error)
	Held         func(tenancy.ProjectID) (int64, error)
	Fullest      func(context.Context, tenancy.ProjectID) (int64, error)
	Full         func() bool
	Overloaded   func() bool
	HasSpace     func(size int64) bool
	Node         string // its name, the same after each start
	Process      string // another one after each start

	// AllowCopies, if set, must succeed before a project gets its layout.AsideStream.
	AllowCopies func(context.Context, tenancy.ProjectID) error

	// Memory, if set, limits the memory that each project holds.
	Memory *tenancy.MemoryLedger

	purgedEarly *atomic.Uint64

	began time.Time
	uses  *streamUses

	turns     *semaphore.Weighted // to make streams
	upgrades  *semaphore.Weighted // the turn to change a stream of an earlier version
	creations *streams.ResponseTimes
}

// NewHost fills in what is not given.
func NewHost(h Host) *Host {
	if h.Damaged == nil {
		h.Damaged = func() {}
	}
	if h.Held == nil {
		h.Held = func(tenancy.ProjectID) (int64, error) { return 0, nil }
	}
	if h.Fullest == nil {
		h.Fullest = func(context.Context, tenancy.ProjectID) (int64, error) { return 0, errors.ErrUnsupported }
	}
	if h.Overloaded == nil {
		h.Overloaded = func() bool { return false }
	}
	if h.Full == nil {
		h.Full = func() bool { return false }
	}
	h.began, h.purgedEarly = time.Now(), new(atomic.Uint64)
	h.uses = &streamUses{all: make(map[dms.QueueID]*streamUse)}
	h.turns, h.upgrades, h.creations = semaphore.NewWeighted(nodeTurns), semaphore.NewWeighted(1), &streams.ResponseTimes{}
	return &h
}

// NodeCount returns how many nodes currently serve the same projects, at least 1.
func (h *Host) NodeCount() int {
	if h.CurrentNodes != nil {
		return max(h.CurrentNodes(), 1)
	}
	return max(h.Nodes, 1)
}

// Project is what a node knows of one, and how it reads and stores there. Everything in it can be
// forgotten and found again.
type Project struct {
	*streams.Account // once it is connected
	Host             *Host
	ID               tenancy.ProjectID
	Log              *slog.Logger
	LimitedLog       *limitedLog // for warnings that a tenant can cause as often as it likes
	Memory           *tenancy.MemoryAccount

	JS          jetstream.JetStream
	Records     *records
	Quota       *quota
	DeadStore   *lazyStream
	DelayStore  *lazyStream
	Delays      atomic.Bool // DelayStore exists, as far as this node knows
	GroupsStore *lazyStream
	Dropped     func(dms.QueueID) // called when a queue was deleted

	Base context.Context // ends when this node stops using the project
	Stop context.CancelCauseFunc
	work sync.WaitGroup // every goroutine

	turns *semaphore.Weighted // to make streams

	closing struct {
		sync.Mutex
		begun bool
	}

	queuesMu sync.Mutex
	queues   map[dms.QueueID]*Queue
	caches   cacheCharge

	unclaimed  atomic.Pointer[[]dms.QueueID] // queues without a record for their name, when all were counted last
	readsNames atomic.Bool                   // of those queues

	numbers  sync.Map    // of the present streams of queues that have slept, by their ids
	numbered atomic.Bool // there are some
	firsts   sync.Map    // numbers of the first streams of queues that this process uses, by their ids
}

// New returns a project that is not connected yet.
func New(base context.Context, h *Host, id tenancy.ProjectID, log *slog.Logger) *Project {
	log = log.With("project", string(id))
	s := &Project{
		Host: h, ID: id, Log: log, LimitedLog: newLimitedLog(log), queues: make(map[dms.QueueID]*Queue),
		turns: semaphore.NewWeighted(projectTurns), Memory: h.Memory.Account(id),
	}
	s.DeadStore, s.DelayStore, s.GroupsStore = newLazyStream(s, layout.DeadConfig), newLazyStream(s, layout.DelayConfig), newLazyStream(s, layout.GroupsConfig)
	s.Base, s.Stop = context.WithCancelCause(base)
	return s
}

// Connect connects to the project's account. The caller closes the connection in the end.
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
	streamOf := func(subject string) string { return s.present(layout.StreamOf(subject)) }
	if s.Account, err = streams.Open(conn, streamOf, layout.OwnSubject); err != nil {
		return err
	}
	s.Account.Present, s.Calls.Published = s.present, s.chargeWrite
	if s.JS, err = jetstream.New(conn, jetstream.WithDefaultTimeout(streams.AttemptFor)); err != nil {
		return err
	}
	s.Records = newRecords(s)
	s.Quota = newQuota(s)
	_, err = conn.Subscribe(streams.LedPrefix+layout.DelayStream, func(*nats.Msg) { s.Delays.Store(true) }) // another node may make it any moment
	return err
}

// unavailableUnlessDeleted has the caller try again later, unless there is no such project.
func unavailableUnlessDeleted(err error) error {
	if errors.Is(err, tenancy.ErrNoProject) {
		return err
	}
	return dms.Wrap(dms.Unavailable, err)
}

// Spawn runs f in a goroutine that Finish waits for. After Finish it does nothing.
func (s *Project) Spawn(f func()) {
	s.closing.Lock()
	defer s.closing.Unlock()
	if !s.closing.begun {
		s.work.Go(f)
	}
}

// Finish waits for all goroutines of the project. No new ones start.
func (s *Project) Finish() {
	s.closing.Lock()
	s.closing.begun = true
	s.closing.Unlock()
	s.work.Wait()
	s.TrimCaches()
}
