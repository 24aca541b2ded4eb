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
	"dms/tenancy/base/stored"

	"github.com/nats-io/nats.go"
)

// Tenants provides access to each project's NATS account. It is the only path to a project's data.
type Tenants = store.Tenants

// Options configure a Broker. Tenants, SealingKeys and Log are required.
type Options struct {
	Tenants     store.Tenants
	SealingKeys []seal.Key // keys that encrypt receipt handles; newest first, the same on all nodes
	// Nodes is how many brokers serve the same projects; 0 means 1.
	Nodes int
	// CurrentNodes, if set, returns the current number of nodes. It overrides Nodes in a cluster whose nodes can change.
	// It must not block.
	CurrentNodes func() int
	Log          *slog.Logger
	// MaxSessions bounds the projects connected at one time; 0 means 2,000.
	MaxSessions int
	// IdleClose is the idle time after which a project's connection is closed; 0 means 10 minutes.
	IdleClose time.Duration
	// OnCorruption, if set, is called when a stream replica appears to be corrupt. It must not block.
	OnCorruption func()
	// Deprecated: Elsewhere is never called. The queue coordinator knows all deliveries.
	Elsewhere func(ctx context.Context, group domain.GroupRef, from, to uint64) ([]Run, error)
	// Deprecated: Tell is never called. The queue coordinator knows all acknowledgements.
	Notify func(ctx context.Context, group domain.GroupRef, gen uint32, sequences []uint64)
	// Unreadable, if set, collects reports of stored metadata records that this node cannot decode.
	Unreadable *stored.Unreadable
	// ReplicaFirstSeqs, if set, returns the first sequence of each node's replica of a queue, or 0 for an empty replica. Nodes
	// that do not respond are omitted.
	ReplicaFirstSeqs func(ctx context.Context, queue domain.QueueRef) ([]uint64, error)
	// Held, if set, returns a project's quota usage on this node, in bytes. JetStream reports only the total of all
	// running nodes. An error means that the result may be too low.
	Held func(tenancy.ProjectID) (int64, error)
	// MaxUsage, if set, returns the highest storage quota usage, in bytes, that any node reports for a project. It returns
	// once a majority has responded, because a majority includes an up-to-date node. It fails if too few respond.
	MaxUsage func(context.Context, tenancy.ProjectID) (int64, error)
	// ConsumerPresence holds the calls through which nodes exchange their active consumers. A single node does not need
	// it.
	ConsumerPresence ConsumerPresence
	// Later, if true, defers serving consumer groups until ServeGroups is called.
	Later bool
	// PeerConn is the inter-node connection, or nil for a single node. The Broker does not close it.
	PeerConn *nats.Conn
	// Full, if set, reports whether this node has reached its limit on replicated streams and consumers.
	Full func() bool
	// EvictStream, if set, replaces Full. It is called when the cluster has rejected a new stream, and returns nil once another
	// attempt may succeed. Its error says why no stream can be freed.
	EvictStream func(context.Context, tenancy.ProjectID) error
	// Overloaded, if set, reports whether the node is overloaded, and must therefore create fewer streams concurrently. It
	// must not block.
	Overloaded func() bool
	// HasSpace, if set, reports whether the disks can take size more bytes of messages or dead letters. It must not block.
	HasSpace func(size int64) bool
	// MemoryPressure, if set, reports whether the node is short of memory, so that forwarding to target queues has to slow
	// down in all projects. It must not block.
	MemoryPressure func() bool
	// Memory, if set, limits the memory that each project holds on this node.
	Memory *tenancy.MemoryLedger
	// NearStreamLimit, if set, reports whether the node is so close to its stream limit that the remaining capacity is reserved
	// for resuming hibernated queues.
	NearStreamLimit func() bool
	// Node is the name of this node. It is stable across restarts.
	Node string
	// CheckIdle calls Broker.CheckIdle on all nodes to check whether a queue is idle and can hibernate. A hibernating queue has no
	// stream until its next use. If this field is nil, no queue hibernates.
	CheckIdle func(context.Context, IdleCheckRequest) ([]IdleCheckResponse, error)
	// CreatesHibernated, if set, reports whether new queues are created in hibernation, without a stream until their first
	// use. All nodes must support hibernation.
	CreatesHibernated func() bool
	// AllowCopies, if set, is called before a project first copies unacknowledged messages out of their queue's stream. An
	// error prevents the copying.
	AllowCopies func(context.Context, tenancy.ProjectID) error
	// AllowTargets, if set, is called before a project stores a topic, or a consumer group's filter or forwarding target. An
	// error rejects the change.
	AllowTargets func(context.Context, tenancy.ProjectID) error
	// AllowDelivery, if set, is called before a project stores a consumer group's delivery policy or HTTP target. An error
	// rejects the change. Success also permits everything that AllowTargets guards.
	AllowDelivery func(context.Context, tenancy.ProjectID) error
	// AllowAuthorization, if set, is called before a project stores an HTTP target with an Authorization header value. An
	// error rejects the change.
	AllowAuthorization func(context.Context, tenancy.ProjectID) error
	// BatchIDs reports whether a project may store a bulk send under a single batch ID. The message IDs then derive from
	// the batch ID. If BatchIDs is nil, all projects may do so.
	BatchIDs func(tenancy.ProjectID) bool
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
	// Suspended, if set, reports whether a project is frozen or held; see tenancy.Project. It must not block.
	Suspended func(tenancy.ProjectID) (frozen, held bool)
}

// Broker implements the queue operations of all projects on one node.
type Broker struct {
	*store.Host
	*coordinator.Node
	sealer            schema.Sealer
	log               *slog.Logger
	maxSessions       int
	idleClose         time.Duration
	consumerPeers     ConsumerPresence
	consumers         *consumers.Memory
	checkIdle         func(context.Context, IdleCheckRequest) ([]IdleCheckResponse, error)
	nearStreamLimit   func() bool
	createsHibernated func() bool

	allowTargets       func(context.Context, tenancy.ProjectID) error
	allowDelivery      func(context.Context, tenancy.ProjectID) error
	allowAuthorization func(context.Context, tenancy.ProjectID) error
	batchIDs           func(tenancy.ProjectID) bool
	drainFor           time.Duration

	stop       context.CancelCauseFunc // cancels the background work of all sessions
	base       context.Context
	background sync.WaitGroup

	failedSamples      panics.Backoff // by queue ID
	settlementObserver atomic.Pointer[func(context.Context, domain.Settlement)]

	mu       sync.Mutex
	closed   bool
	closing  sync.WaitGroup
	sessions map[tenancy.ProjectID]*session
}

// New returns a Broker that is ready to serve. It must be closed.
func New(o Options) (*Broker, error) {
	switch {
	case o.Tenants == nil:
		return nil, errors.New("mapping: Tenants is required")
	case o.Log == nil:
		return nil, errors.New("mapping: Log is required")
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
		Host: store.NewHost(store.Host{
			Tenants: o.Tenants, Nodes: max(o.Nodes, 1), CurrentNodes: o.CurrentNodes, OnCorruption: o.OnCorruption, Unreadable: o.Unreadable,
			ReplicaFirstSeqs: o.ReplicaFirstSeqs, Held: o.Held, MaxUsage: o.MaxUsage, Full: o.Full, HasSpace: o.HasSpace, AllowCopies: o.AllowCopies,
			Overloaded: o.Overloaded, Memory: o.Memory,
		}),
		sealer:             schema.Sealer{Sealer: boxes},
		log:                o.Log.With("component", "mapping"),
		maxSessions:        o.MaxSessions,
		idleClose:          o.IdleClose,
		consumerPeers:      o.ConsumerPresence,
		consumers:          consumers.New(),
		checkIdle:          o.CheckIdle,
		nearStreamLimit:    o.NearStreamLimit,
		createsHibernated:  o.CreatesHibernated,
		allowDelivery:      o.AllowDelivery,
		allowAuthorization: o.AllowAuthorization,
		batchIDs:           o.BatchIDs,
		sessions:           make(map[tenancy.ProjectID]*session),
	}
	if b.maxSessions <= 0 {
		b.maxSessions = 2000
	}
	if b.idleClose <= 0 {
		b.idleClose = 10 * time.Minute
	}
	b.base, b.stop = context.WithCancelCause(context.Background())
	if b.Node, err = coordinator.NewNode(b.base, o.PeerConn); err != nil {
		return nil, err
	}
	b.ReclaimSpace = func(ctx context.Context, id tenancy.ProjectID) bool { return b.ReclaimOnAll(ctx, id, b.NodeCount()) }
	b.OnMeasured = b.AnnounceUsage
	if o.EvictStream != nil { // a queue counts as empty only after its consumed messages are removed
		b.EvictStream = func(ctx context.Context, id tenancy.ProjectID) error {
			return b.Freeing.AwaitRoom(ctx, id, func() error { return o.EvictStream(ctx, id) })
		}
	}
	b.Host.Node, b.Host.Process = cmp.Or(o.Node, b.Node.Name()), b.Node.Name()
	b.allowTargets, b.CompileSubscription, b.drainFor = o.AllowTargets, o.CompileSubscription, defaultDrain
	b.Forwarded, b.MemoryPressure, b.Pushing = b.reportForwarded, o.MemoryPressure, pushing
	if o.Suspended != nil {
		b.Suspended = o.Suspended
	}
	if !o.Later {
		b.ServeGroups()
	}
	b.background.Go(b.closeIdle)
	b.background.Go(b.shareConsumers)
	b.background.Go(b.Balance)
	b.background.Go(b.Reclaim)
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
		b.StopAnswering()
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

// openQueue is session, and also looks up a queue with find: cachedQueue, ExistingQueue or ActiveQueue.
func (b *Broker) openQueue(ctx context.Context, ref domain.QueueRef, find func(*session, context.Context, domain.QueueRef) (*store.Queue, error)) (*session, *store.Queue, func(), error) {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return nil, nil, nil, err
	}
	q, err := find(s, ctx, ref)
	if err != nil {
		release()
		return nil, nil, nil, err
	}
	return s, q, release, nil
}

func (s *session) cachedQueue(ctx context.Context, ref domain.QueueRef) (*store.Queue, error) {
	return s.Queue(ctx, ref.Queue)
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
	if frozen, _ := b.Suspended(id); frozen && writers > 0 && ctx.Value(endsTransfer{}) == nil { // under b.mu, so that CloseProject misses no writer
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
		if len(b.sessions) >= b.maxSessions && !b.evictOne() {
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
		s.Calls.CoalesceWrites(stream, period)
	}
}

// discard removes a session that failed to open, so that the next call retries with a new one.
func (b *Broker) discard(s *session) {
	b.mu.Lock()
	drop := s.users == 0 && b.sessions[s.ID] == s && !s.opened()
	if drop {
		delete(b.sessions, s.ID)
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
	delete(b.sessions, oldest.ID)
	b.closing.Go(oldest.close)
	return true
}

// closeIdle periodically closes sessions that have been idle for IdleClose, and those of deleted projects.
func (b *Broker) closeIdle() {
	tick := time.NewTicker(min(b.idleClose/2, 30*time.Second))
	defer tick.Stop()
	for {
		select {
		case <-b.base.Done():
			return
		case <-tick.C:
		}
		b.mu.Lock()
		for id, s := range b.sessions {
			if s.users == 0 && (s.broken() || time.Since(s.lastUse) > b.idleClose && !s.busy()) {
				delete(b.sessions, id)
				b.closing.Go(s.close)
			}
		}
		b.mu.Unlock()
	}
}
