package coordinator

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/mapping/coordinator/pull"
	"dms/mapping/domain"
	"dms/mapping/forward"
	"dms/mapping/push"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/semaphore"
)

// Node holds the state that all coordinators on a node share, and the connection to the other nodes.
type Node struct {
	Key  [8]byte // random for each start of the node
	base context.Context

	Freeing *peer.Freeing // the projects whose storage is being freed

	// These are nil if there are no other nodes.
	peers               *peer.Client
	server              *peer.Server
	requestSub, loadSub *nats.Subscription

	serve  sync.Once
	served chan struct{} // closed by ServeGroups

	writeThrough atomic.Int32 // calls of WriteThrough that have not ended
	clockWrong   atomic.Bool  // see SetClockWrong
	lostLeases   atomic.Int64 // see LostLeases
	cached       atomic.Int64 // bytes of messages read ahead; see cache.go

	creating                     *pull.Throttle
	readByConsumer, readDirectly atomic.Int64

	// CompileSubscription must be set before the first coordinator starts. Without it, subscriptions deliver nothing.
	CompileSubscription domain.SubscriptionCompiler
	// Forwarded, if set at the same time, is called with the outcome of each batch for a target. It must not block.
	Forwarded func(domain.Settlement)
	// MemoryPressure, if set at the same time, slows down delivery to all targets, because every copy adds a deduplication ID.
	MemoryPressure func() bool
	// Pushing, if set at the same time, enables HTTP targets.
	Pushing push.Config
	// Suspended may be replaced at the same time. It reports whether a project is frozen or held, and must not block.
	Suspended func(tenancy.ProjectID) (frozen, held bool)

	forwarding *semaphore.Weighted // see forward.Slots
	routed     forward.Totals

	pushSlots            *push.Slots
	pushed, pushFailures atomic.Int64                  // requests
	stoppingLimit        atomic.Pointer[time.Duration] // see drainRequests; nil until FinishPushRequests is called

	// mu guards the maps, but not the Managers in them. See Coordinator.mu for the lock order.
	mu         sync.Mutex
	projects   map[tenancy.ProjectID]*Manager // those that are open
	others     map[string]peerLoad            // by node name
	handedOver map[domain.QueueRef]bool       // see rebalance
}

// NewNode returns a node that accepts requests from other nodes on toNodes, which is nil if there are none.
func NewNode(base context.Context, toNodes *nats.Conn) (*Node, error) {
	freeing, err := peer.NewFreeing(base, toNodes)
	if err != nil {
		return nil, err
	}
	n := &Node{base: base, served: make(chan struct{}), projects: make(map[tenancy.ProjectID]*Manager), others: make(map[string]peerLoad)}
	n.creating, n.forwarding = pull.NewThrottle(), forward.NewNodeSlots()
	n.pushSlots, n.Freeing = push.NewSlots(push.NodeLimits), freeing
	n.Suspended = func(tenancy.ProjectID) (frozen, held bool) { return false, false }
	rand.Read(n.Key[:])
	return n, n.listen(toNodes)
}

// ErrStopping is the error of requests to a node that is shutting down.
var ErrStopping = peer.ErrStopping

// ServeGroups lets this node serve groups from now on.
func (n *Node) ServeGroups() { n.serve.Do(func() { close(n.served) }) }

// Served returns a channel that ServeGroups closes.
func (n *Node) Served() <-chan struct{} { return n.served }

// Serving reports whether ServeGroups has been called.
func (n *Node) Serving() bool {
	select {
	case <-n.served:
		return true
	default:
		return false
	}
}

var errNotServing = errcode.Errorf(errcode.Unavailable, "this node does not serve consumer groups yet; retry the request")

// awaitServing waits for ServeGroups, for at most jsclient.FailoverTimeout.
func (n *Node) awaitServing(ctx context.Context) error {
	timer := time.NewTimer(jsclient.FailoverTimeout)
	defer timer.Stop()
	select {
	case <-n.served:
		return nil
	case <-timer.C:
		return errNotServing
	case <-n.base.Done():
		return ErrStopping
	case <-ctx.Done():
		return errcode.Wrap(errcode.Unavailable, context.Cause(ctx))
	}
}

// MessagesRead returns how many queue messages this node's coordinators have received from durable consumers, and read directly.
func (n *Node) MessagesRead() (consumer, direct int64) {
	return n.readByConsumer.Load(), n.readDirectly.Load()
}

// Name identifies this run of the node among its peers.
func (n *Node) Name() string { return hex.EncodeToString(n.Key[:]) }

// RandomBatch returns a new batch ID.
func RandomBatch() (id [16]byte) {
	rand.Read(id[:])
	return id
}
