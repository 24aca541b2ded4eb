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
	n     *Node

	confirmer deliveryConfirmer
	restarts  panics.Backoff // by queue ID; see checkRestart
	orphaned  atomic.Bool    // a coordinator has failed since the last scan for orphans
	transfers atomic.Int64   // those that are running; see Transfer

	slots         *forward.Slots
	creating      *pull.Throttle      // a share of Node.creating
	deadLettering *semaphore.Weighted // see deadLetterBytes
	pushShare     push.Share          // of Node.pushSlots
	rendering     *semaphore.Weighted // see renderRequest
	shedPlan      shedPlan            // for the project's quota
	// ensureCoordinator is startIfNeeded, which both calls a method and is reached from its handler. A direct call would be an initialization cycle.
	ensureCoordinator func(domain.QueueID, uint64)
	reportTargets     func(context.Context, *store.Queue) RouteReport // ReportTargets, for the same reason

	// mu guards the three maps, but not their values. No other lock is taken under it; see Coordinator.mu for the order.
	mu      sync.Mutex
	all     map[domain.QueueID]*Coordinator
	lookups map[domain.QueueID]*coordinatorLookup
	ending  map[domain.QueueID]*Coordinator // coordinators that are writing their last page
}

func New(n *Node, p *store.Project) *Manager {
	s := &Manager{Store: p, n: n, all: make(map[domain.QueueID]*Coordinator), lookups: make(map[domain.QueueID]*coordinatorLookup)}
	s.ending = make(map[domain.QueueID]*Coordinator)
	s.Store.Dropped = s.queueDropped
	s.confirmer.s = s
	s.ensureCoordinator, s.reportTargets = s.startIfNeeded, s.ReportTargets
	s.slots = forward.NewSlots(n.forwarding, p.Memory)
	s.creating = n.creating.Share()
	s.deadLettering = semaphore.NewWeighted(deadLetterBytes)
	s.rendering = semaphore.NewWeighted(cores.Share(2))
	return s
}

// Open accepts requests from other nodes. The project must be connected.
func (s *Manager) Open() {
	if previous := s.n.managerOfProject(s.Store.ID); previous != nil && previous != s {
		previous.awaitAllEnded(s.Store.Base) // an evicted session may still be closing
	}
	s.n.mu.Lock()
	defer s.n.mu.Unlock()
	s.n.projects[s.Store.ID] = s
}

// Close stops accepting them, and sends the pending delivery confirmations. The coordinators end with the project, and Close
// waits for their last writes, so that no other node takes over before those.
func (s *Manager) Close() {
	if s.Store.Base.Err() != nil {
		s.awaitAllEnded(context.Background())
	}
	s.n.mu.Lock()
	if s.n.projects[s.Store.ID] == s {
		delete(s.n.projects, s.Store.ID)
	}
	s.n.mu.Unlock()
	soon, cancel := context.WithTimeout(context.WithoutCancel(s.Store.Base), drainFor)
	defer cancel()
	s.confirmer.confirmAll(soon)
}

// drainFor limits how long Close sends confirmations.
const drainFor = 2 * time.Second

// queueDropped stops the coordinator of a deleted queue, if it is on this node.
func (s *Manager) queueDropped(id domain.QueueID) {
	s.mu.Lock()
	h := s.all[id]
	delete(s.lookups, id)
	s.mu.Unlock()
	if h != nil {
		h.spawn(func() { h.end(errQueueDeleted) })
	}
}

// WakeCoordinator makes a queue's coordinator read new messages, if it is on this node. key is the queue's token in subjects.
func (s *Manager) WakeCoordinator(key string) {
	if len(key) != 32 {
		return
	}
	if h := s.CoordinatorOf(domain.QueueID(schema.Hyphenate(key))); h != nil {
		h.newMessages()
	}
}

// WakeGroup makes a group at a local coordinator read new dead letters or redriven messages. queue and group are subject tokens.
func (s *Manager) WakeGroup(queue, group string, kind domain.Kind) {
	if len(queue) != 32 || len(group) != 32 {
		return
	}
	h := s.CoordinatorOf(domain.QueueID(schema.Hyphenate(queue)))
	if h == nil {
		return
	}
	defer h.contain()
	h.mu.Lock()
	defer h.unlock()
	if g := h.groups[domain.GroupID("g-"+schema.Hyphenate(group))]; g != nil {
		g.newMessages(kind)
	}
}

func (h *Coordinator) StreamName() string { return h.s.Store.PresentStream(h.Q.Ref.Queue) }

// Busy reports whether a coordinator has work even without requests, such as in-flight or delayed messages.
func (s *Manager) Busy() bool {
	return slices.ContainsFunc(s.coordinators(), (*Coordinator).hasPendingWork)
}
