package mapping

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/consumers"
	"dms/mapping/coordinator"
	"dms/mapping/delay"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/tick"

	"github.com/nats-io/nats.go"
)

// Options configure a Broker. Environment, SealingKeys and Log are required.
type Options struct {
	store.Environment
	SealingKeys []seal.Key // keys that encrypt receipt handles; newest first, the same on all nodes
	Log         *slog.Logger
	// PeerConn is the inter-node connection, or nil for a single node. The Broker does not close it.
	PeerConn *nats.Conn
	// CompileSubscription compiles an SNS subscription. If it is nil, none can be created, and existing ones deliver nothing.
	CompileSubscription domain.SubscriptionCompiler
	// Pusher, if set, sends messages to HTTP targets. It requires TargetKeys for their secrets: newest first, the same on all nodes.
	Pusher     domain.Pusher
	TargetKeys []seal.Key
	// CompileEndpoint compiles an SNS subscription to an HTTP endpoint. If it is nil, such subscriptions are rejected.
	CompileEndpoint domain.EndpointCompiler
}

const (
	// maxSessions bounds the projects that are connected at one time.
	maxSessions = 2000
	// idleClose is the idle time after which a project's connection is closed.
	idleClose = 10 * time.Minute
)

// Broker implements the queue operations of all projects on one node.
type Broker struct {
	Host      *store.Host
	Node      *coordinator.Node
	sealer    schema.Sealer
	log       *slog.Logger
	consumers *consumers.Memory
	canceller *delay.Canceller
	drainFor  time.Duration

	stop       context.CancelCauseFunc // cancels the background work of all sessions
	base       context.Context
	background sync.WaitGroup

	readying chan struct{} // held while a poll creates the stream of a new queue

	failedSamples      panics.Backoff // by queue ID
	settlementObserver atomic.Pointer[func(context.Context, domain.Settlement)]

	mu       sync.Mutex
	closed   bool
	closing  sync.WaitGroup
	sessions map[tenancy.ProjectID]*session
}

// New returns a Broker that is ready to serve. It must be closed.
func New(o Options) (*Broker, error) {
	if o.Projects == nil || o.Cluster == nil || o.Capacity == nil || o.Log == nil {
		return nil, errors.New("mapping: Projects, Cluster, Capacity and Log are required")
	}
	boxes, err := seal.New(o.SealingKeys)
	if err != nil {
		return nil, err
	}
	pushing, err := newPushConfig(o)
	if err != nil {
		return nil, err
	}
	b := &Broker{
		sealer: schema.Sealer{Sealer: boxes}, log: o.Log.With("component", "mapping"), consumers: consumers.New(), canceller: delay.NewCanceller(),
		drainFor: defaultDrain, sessions: make(map[tenancy.ProjectID]*session), readying: make(chan struct{}, 1),
	}
	b.base, b.stop = context.WithCancelCause(context.Background())
	targets := coordinator.Targets{CompileSubscription: o.CompileSubscription, Partners: b, Pushing: pushing, Forwarded: b.reportForwarded}
	if b.Node, err = coordinator.NewNode(b.base, o.PeerConn, targets); err != nil {
		return nil, err
	}
	o.Node = cmp.Or(o.Node, b.Node.Name())
	b.Host = store.NewHost(o.Environment, b.Node)
	b.background.Go(b.closeIdle)
	b.background.Go(b.shareConsumers)
	b.background.Go(b.Node.Balance)
	b.background.Go(b.Node.Reclaim)
	return b, nil
}

// Close ends waiting polls, requeues undelivered messages, and closes every connection. Later calls return Unavailable.
func (b *Broker) Close(ctx context.Context) error {
	b.mu.Lock()
	if b.closed {
		b.mu.Unlock()
		return nil
	}
	b.closed = true
	sessions := slices.Collect(maps.Values(b.sessions))
	b.mu.Unlock()
	b.stop(coordinator.ErrStopping)
	done := make(chan struct{})
	go func() { // exits once the goroutines of all sessions have stopped
		defer close(done)
		b.background.Wait()
		for _, s := range sessions {
			s.close()
		}
		b.closing.Wait()
		b.Node.Disconnect()
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// session returns a project's session, opened at first use, and a function that releases it. It fails for a frozen project.
func (b *Broker) session(ctx context.Context, id tenancy.ProjectID) (*session, func(), error) {
	return b.useSession(ctx, id, 1)
}

// openQueue is session, and also looks up a queue with find: CachedQueue, ExistingQueue or ActiveQueue.
func (b *Broker) openQueue(ctx context.Context, ref domain.QueueRef, find finder) (*session, *store.Queue, func(), error) {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return nil, nil, nil, err
	}
	q, err := find(s.store, ctx, ref)
	if err != nil {
		release()
		return nil, nil, nil, err
	}
	return s, q, release, nil
}

// inSession calls f with a project's session, which open provides: Broker.session or Broker.readingSession.
func inSession[T any](ctx context.Context, open opener, id tenancy.ProjectID, f func(*session) (T, error)) (none T, _ error) {
	s, release, err := open(ctx, id)
	if err != nil {
		return none, err
	}
	defer release()
	return f(s)
}

// inQueue is inSession for openQueue.
func inQueue[T any](ctx context.Context, b *Broker, ref domain.QueueRef, find finder, f queueFunc[T]) (result T, err error) {
	err = b.withQueue(ctx, ref, find, func(s *session, q *store.Queue) (err error) {
		result, err = f(s, q)
		return err
	})
	return result, err
}

// withQueue is inQueue without a result.
func (b *Broker) withQueue(ctx context.Context, ref domain.QueueRef, find finder, f func(*session, *store.Queue) error) error {
	s, q, release, err := b.openQueue(ctx, ref, find)
	if err != nil {
		return err
	}
	defer release()
	return f(s, q)
}

type (
	queueFunc[T any] func(*session, *store.Queue) (T, error)
	opener           func(context.Context, tenancy.ProjectID) (*session, func(), error)
	finder           func(*store.Project, context.Context, domain.QueueRef) (*store.Queue, error)
)

// readingSession is session for a caller that changes nothing. It also works in a frozen project.
func (b *Broker) readingSession(ctx context.Context, id tenancy.ProjectID) (*session, func(), error) {
	return b.useSession(ctx, id, 0)
}

// useSession adds one user to a project's session. writers is 1 if that user may change the project, and otherwise 0.
func (b *Broker) useSession(ctx context.Context, id tenancy.ProjectID, writers int) (*session, func(), error) {
	b.mu.Lock()
	if b.closed {
		b.mu.Unlock()
		return nil, nil, coordinator.ErrStopping
	}
	if frozen, _ := b.Host.Projects.Suspended(id); frozen && writers > 0 && ctx.Value(endsTransfer{}) == nil { // under b.mu, so that CloseProject misses no writer
		b.mu.Unlock()
		return nil, nil, coordinator.ErrFrozen
	}
	s, ok := b.sessions[id]
	if ok && s.broken() {
		// The project's account was deleted, and possibly recreated, so all cached state is invalid.
		delete(b.sessions, id)
		b.closing.Go(s.close)
		ok = false
	}
	if !ok {
		if len(b.sessions) >= maxSessions && !b.evictOne() {
			b.mu.Unlock()
			return nil, nil, errcode.Errorf(errcode.Unavailable, "too many active projects on this node; retry later")
		}
		s = newSession(b, id)
		b.sessions[id] = s
	}
	s.users++
	s.writers += writers
	b.mu.Unlock()
	release := func() {
		b.mu.Lock()
		s.users--
		s.writers -= writers
		s.lastUse = time.Now()
		b.mu.Unlock()
	}
	if err := s.open(ctx); err != nil {
		release()
		b.discard(s)
		return nil, nil, err
	}
	return s, release, nil
}

// CoalesceWrites makes this node release its writes to a stream of an open project once per period, for two seconds; 0 ends that.
func (b *Broker) CoalesceWrites(id tenancy.ProjectID, stream string, period time.Duration) {
	if s := b.existingSession(id); s != nil && s.opened() {
		s.store.Account.Calls.CoalesceWrites(stream, period)
	}
}

// discard removes a session that failed to open, so that the next call retries with a new one.
func (b *Broker) discard(s *session) {
	b.mu.Lock()
	drop := s.users == 0 && b.sessions[s.store.ID] == s && !s.opened()
	if drop {
		delete(b.sessions, s.store.ID)
	}
	b.mu.Unlock()
}

// evictOne closes the project session that has been idle longest, and returns false if none is idle. The caller holds b.mu.
func (b *Broker) evictOne() bool {
	defer panics.Fatal() // the caller would keep b.mu
	var oldest *session
	for _, s := range b.sessions {
		if s.users == 0 && !s.busy() && (oldest == nil || s.lastUse.Before(oldest.lastUse)) {
			oldest = s
		}
	}
	if oldest == nil {
		return false
	}
	delete(b.sessions, oldest.store.ID)
	b.closing.Go(oldest.close)
	return true
}

// closeIdle periodically closes sessions that have been idle for idleClose, and those of deleted projects.
func (b *Broker) closeIdle() {
	for range tick.Every(b.base, 30*time.Second) {
		b.mu.Lock()
		for id, s := range b.sessions {
			if s.users == 0 && (s.broken() || time.Since(s.lastUse) > idleClose && !s.busy()) {
				delete(b.sessions, id)
				b.closing.Go(s.close)
			}
		}
		b.mu.Unlock()
	}
}
