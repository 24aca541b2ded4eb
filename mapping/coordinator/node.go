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

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/semaphore"
)

// Node holds the state that all coordinators on a node share, and the connection to the other nodes.
type Node struct {
	Key  [8]byte // random for each start of the node
	base context.Context

	*peer.Freeing // the projects whose storage is being freed

	// These are nil if there are no other nodes.
	peers               *peer.Client
	server              *peer.Server
	requestSub, loadSub *nats.Subscription

	writeThrough atomic.Int32 // calls of WriteThrough that have not ended
	clockWrong   atomic.Bool  // this node's clock differs from the others', so it coordinates nothing
	lostLeases   atomic.Int64 // in-flight messages that coordinators had not journaled when they were replaced
	cached       atomic.Int64 // bytes of the messages that all groups have read ahead

	creating                     *pull.Throttle
	readByConsumer, readDirectly atomic.Int64

	Targets Targets

	forwarding *semaphore.Weighted // limits the batches that all projects forward at once
	routed     forward.Totals
	refusals   refusals

	pushSlots            *push.Slots
	pushed, pushFailures atomic.Int64                  // requests
	stoppingLimit        atomic.Pointer[time.Duration] // during a graceful stop, only endpoints with a lower latency get requests

	// mu guards the maps, but not the Managers in them. See Coordinator.mu for the lock order.
	mu         sync.Mutex
	projects   map[tenancy.ProjectID]*Manager // those that are open
	others     map[string]peerLoad            // by node name
	handedOver map[domain.QueueRef]bool       // queues that were handed over for balance; one that returns stays here
}

// Targets holds the dependencies of delivery to queues and HTTP endpoints.
type Targets struct {
	// CompileSubscription compiles the settings of an SNS subscription. Without it, subscriptions deliver nothing.
	CompileSubscription domain.SubscriptionCompiler
	// Partners opens the target queues in other projects.
	Partners forward.Partners
	// Pushing enables HTTP targets.
	Pushing push.Config
	// Forwarded is called with the outcome of each batch for a target. It is required, and must not block.
	Forwarded func(domain.Settlement)
}

// NewNode returns a node that accepts requests from other nodes on toNodes, which is nil if there are none.
func NewNode(base context.Context, toNodes *nats.Conn, targets Targets) (*Node, error) {
	freeing, err := peer.NewFreeing(base, toNodes)
	if err != nil {
		return nil, err
	}
	n := &Node{base: base, Targets: targets, projects: make(map[tenancy.ProjectID]*Manager), others: make(map[string]peerLoad)}
	n.creating, n.forwarding = pull.NewThrottle(), forward.NewNodeSlots()
	n.pushSlots, n.Freeing = push.NewSlots(push.NodeLimits), freeing
	rand.Read(n.Key[:])
	return n, n.listen(toNodes)
}

// ErrStopping is the error of requests to a node that is shutting down.
var ErrStopping = peer.ErrStopping

// MessagesRead returns how many queue messages this node's coordinators have received from durable consumers, and read directly.
func (n *Node) MessagesRead() (consumer, direct int64) {
	return n.readByConsumer.Load(), n.readDirectly.Load()
}

// Name identifies this run of the node among its peers.
func (n *Node) Name() string { return hex.EncodeToString(n.Key[:]) }
