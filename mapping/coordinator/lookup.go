package coordinator

import (
	"context"
	"sync/atomic"
	"time"

	"dms/mapping/coordinator/idle"
	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/mapping/journal"
	"dms/mapping/quota"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/storage/jsclient"
)

// coordinatorLookup caches the location of one queue's coordinator.
type coordinatorLookup struct {
	usage quota.Queue

	turn        jsclient.Turn             // held during a lookup, and while a coordinator opens on this node
	node        atomic.Value              // a string: the name of the coordinator's node; empty if unknown
	binaryNode  atomic.Value              // a string: the name of the last node that offered to accept binary requests
	takingOver  atomic.Bool               // this node is taking the queue over
	yieldsUntil atomic.Pointer[time.Time] // after a handover, this node leaves the queue to the others until then
	lastSend    atomic.Int64              // when this node last began a send, Unix milliseconds
	startChecks startChecks
}

func (l *coordinatorLookup) cachedNode() string {
	node, _ := l.node.Load().(string)
	return node
}

// locate returns the queue's coordinator if it is on this node, and otherwise the name of its node. If there is none, this
// node takes over, unless ctx is idle.Passive and the queue is hibernated.
func (m *Manager) locate(ctx context.Context, q *store.Queue) (*Coordinator, string, error) {
	if c := m.CoordinatorOf(q.Ref.Queue); c != nil {
		return c, "", nil
	}
	l := m.lookupOf(q.Ref.Queue)
	if err := l.turn.Take(ctx); err != nil {
		return nil, "", err
	}
	defer l.turn.End()
	if c := m.CoordinatorOf(q.Ref.Queue); c != nil {
		return c, "", nil
	}
	if err := m.awaitHandover(ctx, q.Ref.Queue); err != nil {
		return nil, "", err
	}
	if node := l.cachedNode(); m.node.peers != nil && node != "" {
		return nil, node, nil
	}
	last, seq, err := m.lastPage(ctx, q.Ref.Queue)
	if err != nil {
		return nil, "", err
	}
	if node := last.Node(); m.node.isPeer(node) && m.node.peers.Coordinates(ctx, node, q.Ref) {
		l.node.Store(node)
		return nil, node, nil
	}
	if m.frozen() {
		return nil, "", ErrFrozen
	}
	if m.Store.Base.Err() != nil {
		return nil, "", ErrStopping
	}
	if m.node.clockWrong.Load() {
		return nil, "", errClockWrong
	}
	if until := l.yieldsUntil.Load(); until != nil && time.Now().Before(*until) {
		return nil, "", peer.ErrElsewhere
	}
	if err := m.checkRestart(q.Ref.Queue); err != nil {
		return nil, "", err
	}
	if idle.IsPassive(ctx) {
		if err := m.checkActive(ctx, q); err != nil {
			return nil, "", err
		}
	}
	l.takingOver.Store(true)
	defer l.takingOver.Store(false)
	c, err := m.openCoordinator(ctx, q, last, seq)
	if err == nil {
		err = m.register(c)
	}
	if err != nil {
		return nil, "", err
	}
	return c, "", nil
}

func (m *Manager) lastPage(ctx context.Context, queue domain.QueueID) (journal.Page, uint64, error) {
	return journal.LastPage(ctx, m.Store, queue)
}

// register makes a coordinator visible to requests. It rejects one that has ended, because nothing would unregister it.
func (m *Manager) register(c *Coordinator) error {
	c.mu.Lock()
	defer c.unlock()
	if c.endedBy != nil {
		return c.endedBy
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all[c.Queue.Ref.Queue] = c
	return nil
}

func (m *Manager) lookupOf(id domain.QueueID) *coordinatorLookup {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.lookups[id]
	if l == nil {
		l = &coordinatorLookup{}
		m.lookups[id] = l
	}
	return l
}

// CoordinatorOf returns the queue's coordinator, or nil if it is not on this node.
func (m *Manager) CoordinatorOf(id domain.QueueID) *Coordinator {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.all[id]
}

func (n *Node) coordinatorOf(project tenancy.ProjectID, queue domain.QueueID) *Coordinator {
	if m := n.managerOfProject(project); m != nil {
		return m.CoordinatorOf(queue)
	}
	return nil
}

func (n *Node) isOpening(project tenancy.ProjectID, queue domain.QueueID) bool {
	m := n.managerOfProject(project)
	if m == nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.lookups[queue]
	return l != nil && l.takingOver.Load()
}

func (n *Node) managerOfProject(project tenancy.ProjectID) *Manager {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.projects[project]
}
