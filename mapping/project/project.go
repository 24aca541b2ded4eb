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
	Tenants    Tenants
	Nodes      int
	Damaged    func()
	Unreadable *stored.Unreadable
	Fronts     func(context.Context, dms.QueueRef) ([]uint64, error)
	Held       func(tenancy.ProjectID) (int64, error)
	Fullest    func(context.Context, tenancy.ProjectID) (int64, error)
	Full       func() bool
	Node       string // its name, the same after each start
	Process    string // another one after each start

	began time.Time
	uses  *streamUses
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
	if h.Full == nil {
		h.Full = func() bool { return false }
	}
	h.began = time.Now()
	h.uses = &streamUses{all: make(map[dms.QueueID]*streamUse)}
	return &h
}

// Project is what a node knows of one, and how it reads and stores there. Everything in it can be
// forgotten and found again.
type Project struct {
	*streams.Account // once it is connected
	Host             *Host
	ID               tenancy.ProjectID
	Log              *slog.Logger
	LimitedLog       *limitedLog // for warnings that a tenant can cause as often as it likes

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

	closing struct {
		sync.Mutex
		begun bool
	}

	queuesMu sync.Mutex
	queues   map[dms.QueueID]*Queue

	numbers  sync.Map    // of the present streams of queues that have slept, by their ids
	numbered atomic.Bool // there are some
	firsts   sync.Map    // numbers of the first streams of queues that this process uses, by their ids
}

// New returns a project that is not connected yet.
func New(base context.Context, h *Host, id tenancy.ProjectID, log *slog.Logger) *Project {
	log = log.With("project", string(id))
	s := &Project{
		Host: h, ID: id, Log: log, LimitedLog: newLimitedLog(log), queues: make(map[dms.QueueID]*Queue),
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
	s.Account.Present = s.present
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
}

// ensure makes a stream of the project if it is not there yet. It returns when the cluster's leader knows the stream, also if
// another node has made it: until then it tells whoever reads from the stream that there is none.
func (s *Project) ensure(ctx context.Context, c jetstream.StreamConfig) error {
	err := streams.Hold(ctx, func(ctx context.Context) error {
		_, err := s.JS.Stream(ctx, c.Name)
		return err
	})
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		err = s.Create(ctx, c)
	}
	if err != nil && !errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
		return err
	}
	s.AwaitListed(ctx, c.Name, c.Subjects[0], true)
	return nil
}

// Create makes a stream, or finds the one that an earlier attempt made. First it waits until no member would refuse its
// replica. Otherwise JetStream would delete the stream again, with the messages it has by then.
func (s *Project) Create(ctx context.Context, c jetstream.StreamConfig) error {
	if err := s.Host.Tenants.Settle(ctx, s.ID); err != nil {
		return unavailableUnlessDeleted(err)
	}
	return streams.Hold(ctx, func(ctx context.Context) error {
		_, err := s.JS.CreateStream(ctx, c)
		if streams.Code(err) == streams.CodeNoStream {
			// An earlier attempt is still being carried out; see confirmMissing in tenancy/streams.
			return fmt.Errorf("%w: %v", jetstream.ErrNoStreamResponse, err)
		}
		if streams.Code(err) == streams.CodeNoPeers && s.Host.Full() {
			return ErrNoRoom // otherwise members have not heard of each other, and will
		}
		return err
	})
}

// lazyStream is a stream of the project that is made when it is first needed.
type lazyStream struct {
	s      *Project
	config func() jetstream.StreamConfig

	mu   sync.Mutex
	done bool
}

func newLazyStream(s *Project, config func() jetstream.StreamConfig) *lazyStream {
	return &lazyStream{s: s, config: config}
}

func (n *lazyStream) Ensure(ctx context.Context) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.done {
		return nil
	}
	err := n.s.ensure(ctx, n.config())
	n.done = err == nil
	return err
}
