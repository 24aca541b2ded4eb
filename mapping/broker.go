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
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/seal"

	"github.com/nats-io/nats.go"
)

// Options configure a Broker. Environment, SealingKeys and Log are required.
type Options struct {
	store.Environment
	SealingKeys []seal.Key // keys that encrypt receipt handles; newest first, the same on all nodes
	Log         *slog.Logger
	// PeerConn is the inter-node connection, or nil for a single node. The Broker does not close it.
	PeerConn *nats.Conn
	// CompileSubscription compiles the settings of an SNS subscription for delivery. If it is nil, subscriptions cannot be
	// created, and existing ones deliver nothing.
	CompileSubscription domain.SubscriptionCompiler
	// Pusher, if set, sends messages to the HTTP endpoints (targets) of consumer groups. It requires TargetKeys, the keys
	// that encrypt the endpoints' secrets, listed newest first and identical on all nodes.
	Pusher     domain.Pusher
	TargetKeys []seal.Key
	// CompileEndpoint, if set, compiles the settings of an SNS subscription to an HTTP endpoint. If it is nil, such
	// subscriptions are rejected.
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
		sealer: schema.Sealer{Sealer: boxes}, log: o.Log.With("component", "mapping"), consumers: consumers.New(),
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

// Close ends all waiting polls, requeues undelivered messages, and closes every connection. Later calls return
// Unavailable.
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

// session returns this node's connection and cached state for a project, opening it at first use. The caller calls the
// returned function when it is done. It fails for a frozen project.
func (b *Broker) session(ctx context.Context, id tenancy.ProjectID) (*session, func(), error) {
	return b.useSession(ctx, id, 1)
}

// openQueue is session, and also looks up a queue with find: CachedQueue, ExistingQueue or ActiveQueue.
func (b *Broker) openQueue(ctx context.Context, ref domain.QueueRef, find func(*store.Project, context.Context, domain.QueueRef) (*store.Queue, error)) (*session, *store.Queue, func(), error) {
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

// CoalesceWrites makes this node release its writes to one of a project's streams only once per period, for two seconds.
// A period of 0 ends that. It does nothing if the project is not in use on this node.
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
	tick := time.NewTicker(30 * time.Second)
	defer tick.Stop()
	for {
		select {
		case <-b.base.Done():
			return
		case <-tick.C:
		}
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
