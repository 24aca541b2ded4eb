package coordinator

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/coordinator/pull"
	"dms/mapping/cores"
	"dms/mapping/domain"
	"dms/mapping/forward"
	"dms/mapping/push"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/panics"

	"golang.org/x/sync/semaphore"
)

// Manager holds the coordinators of one project's queues on this node.
type Manager struct {
	Store *store.Project
	node  *Node

	confirmer deliveryConfirmer
	restarts  panics.Backoff // delays the restart of a coordinator that has panicked, by queue ID
	orphaned  atomic.Bool    // a coordinator has failed since the last scan for orphans
	transfers atomic.Int64   // running moves of messages, which a freeze waits for

	slots         *forward.Slots
	creating      *pull.Throttle      // a share of Node.creating
	deadLettering *semaphore.Weighted // limits the bytes that are read at once to be dead-lettered
	pushShare     push.Share          // of Node.pushSlots
	rendering     *semaphore.Weighted // limits the cores that build and sign requests to HTTP targets
	shedPlan      shedPlan            // for the project's quota
	// These hold the methods startIfNeeded and ReportTargets. Each sends a request to a coordinator, and is also reached from the
	// handler of that request, so a direct call would be an initialization cycle.
	ensureCoordinator func(domain.QueueID, uint64)
	reportTargets     func(context.Context, *store.Queue) RouteReport

	// mu guards the three maps, but not their values. No other lock is taken under it; see Coordinator.mu for the order.
	mu      sync.Mutex
	all     map[domain.QueueID]*Coordinator
	lookups map[domain.QueueID]*coordinatorLookup
	ending  map[domain.QueueID]*Coordinator // coordinators that are writing their last page
}

func New(n *Node, p *store.Project) *Manager {
	m := &Manager{Store: p, node: n, all: make(map[domain.QueueID]*Coordinator), lookups: make(map[domain.QueueID]*coordinatorLookup)}
	m.ending = make(map[domain.QueueID]*Coordinator)
	m.Store.Dropped = m.queueDropped
	m.confirmer.manager = m
	m.ensureCoordinator, m.reportTargets = m.startIfNeeded, m.ReportTargets
	m.slots = forward.NewSlots(n.forwarding, p.Memory)
	m.creating = n.creating.Share()
	m.deadLettering = semaphore.NewWeighted(deadLetterBytes)
	m.rendering = semaphore.NewWeighted(cores.Share(2))
	return m
}

// Open accepts requests from other nodes. The project must be connected.
func (m *Manager) Open() {
	if previous := m.node.managerOfProject(m.Store.ID); previous != nil && previous != m {
		previous.awaitAllEnded(m.Store.Base) // an evicted session may still be closing
	}
	m.node.mu.Lock()
	defer m.node.mu.Unlock()
	m.node.projects[m.Store.ID] = m
}

// Close stops accepting them, and sends the pending delivery confirmations. The coordinators end with the project, and Close
// waits for their last writes, so that no other node takes over before those.
func (m *Manager) Close() {
	if m.Store.Base.Err() != nil {
		m.awaitAllEnded(context.Background())
	}
	m.node.mu.Lock()
	if m.node.projects[m.Store.ID] == m {
		delete(m.node.projects, m.Store.ID)
	}
	m.node.mu.Unlock()
	soon, cancel := context.WithTimeout(context.WithoutCancel(m.Store.Base), drainFor)
	defer cancel()
	m.confirmer.confirmAll(soon)
}

// drainFor limits how long Close sends confirmations.
const drainFor = 2 * time.Second

// queueDropped stops the coordinator of a deleted queue, if it is on this node.
func (m *Manager) queueDropped(id domain.QueueID) {
	m.mu.Lock()
	c := m.all[id]
	delete(m.lookups, id)
	m.mu.Unlock()
	if c != nil {
		c.spawn(func() { c.end(errQueueDeleted) })
	}
}

// WakeCoordinator makes a queue's coordinator read new messages, if it is on this node. key is the queue's token in subjects.
func (m *Manager) WakeCoordinator(key string) {
	if len(key) != 32 {
		return
	}
	if c := m.CoordinatorOf(domain.QueueID(schema.Hyphenate(key))); c != nil {
		c.newMessages()
	}
}

// WakeGroup makes a group at a local coordinator read new dead letters or redriven messages. queue and group are subject tokens.
func (m *Manager) WakeGroup(queue, group string, kind domain.Kind) {
	if len(queue) != 32 || len(group) != 32 {
		return
	}
	c := m.CoordinatorOf(domain.QueueID(schema.Hyphenate(queue)))
	if c == nil {
		return
	}
	defer c.contain()
	c.mu.Lock()
	defer c.unlock()
	if g := c.groups[domain.GroupID("g-"+schema.Hyphenate(group))]; g != nil {
		g.newMessages(kind)
	}
}

func (c *Coordinator) StreamName() string { return c.store.Streams.PresentStream(c.Queue.Ref.Queue) }

// Busy reports whether a coordinator has work even without requests, such as in-flight or delayed messages.
func (m *Manager) Busy() bool {
	return slices.ContainsFunc(m.coordinators(), (*Coordinator).hasPendingWork)
}
