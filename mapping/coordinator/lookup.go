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
	takingOver  atomic.Bool               // this node is taking the queue over
	yieldsUntil atomic.Pointer[time.Time] // see yieldFor
	lastSend    atomic.Int64              // when this node last began a send, Unix milliseconds; see NotifySending
	startChecks startChecks
}

func (l *coordinatorLookup) cachedNode() string {
	node, _ := l.node.Load().(string)
	return node
}

// locate returns the queue's coordinator if it is on this node, and otherwise the name of its node. If there is none, this
// node takes over, unless ctx is idle.Passive and the queue is hibernated.
func (s *Manager) locate(ctx context.Context, q *store.Queue) (*Coordinator, string, error) {
	if h := s.CoordinatorOf(q.Ref.Queue); h != nil {
		return h, "", nil
	}
	l := s.lookupOf(q.Ref.Queue)
	if err := l.turn.Take(ctx); err != nil {
		return nil, "", err
	}
	defer l.turn.End()
	if h := s.CoordinatorOf(q.Ref.Queue); h != nil {
		return h, "", nil
	}
	if err := s.awaitHandover(ctx, q.Ref.Queue); err != nil {
		return nil, "", err
	}
	if node := l.cachedNode(); s.n.peers != nil && node != "" {
		return nil, node, nil
	}
	last, seq, err := s.lastPage(ctx, q.Ref.Queue)
	if err != nil {
		return nil, "", err
	}
	if node := last.Node(); s.n.isPeer(node) && s.n.peers.Coordinates(ctx, node, q.Ref) {
		l.node.Store(node)
		return nil, node, nil
	}
	if s.frozen() {
		return nil, "", ErrFrozen
	}
	if s.Store.Base.Err() != nil {
		return nil, "", ErrStopping
	}
	if s.n.clockWrong.Load() {
		return nil, "", errClockWrong
	}
	if until := l.yieldsUntil.Load(); until != nil && time.Now().Before(*until) {
		return nil, "", peer.ErrElsewhere
	}
	if err := s.checkRestart(q.Ref.Queue); err != nil {
		return nil, "", err
	}
	if idle.IsPassive(ctx) {
		if err := s.checkActive(ctx, q); err != nil {
			return nil, "", err
		}
	}
	l.takingOver.Store(true)
	defer l.takingOver.Store(false)
	h, err := s.openCoordinator(ctx, q, last, seq)
	if err == nil {
		err = s.register(h)
	}
	if err != nil {
		return nil, "", err
	}
	return h, "", nil
}

func (s *Manager) lastPage(ctx context.Context, queue domain.QueueID) (journal.Page, uint64, error) {
	return journal.LastPage(ctx, s.Store, queue)
}

// register makes a coordinator visible to requests. It rejects one that has ended, because nothing would unregister it.
func (s *Manager) register(h *Coordinator) error {
	h.mu.Lock()
	defer h.unlock()
	if h.endedBy != nil {
		return h.endedBy
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all[h.Q.Ref.Queue] = h
	return nil
}

func (s *Manager) lookupOf(id domain.QueueID) *coordinatorLookup {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lookups[id]
	if l == nil {
		l = &coordinatorLookup{}
		s.lookups[id] = l
	}
	return l
}

// CoordinatorOf returns the queue's coordinator, or nil if it is not on this node.
func (s *Manager) CoordinatorOf(id domain.QueueID) *Coordinator {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all[id]
}

func (n *Node) coordinatorOf(project tenancy.ProjectID, queue domain.QueueID) *Coordinator {
	if s := n.managerOfProject(project); s != nil {
		return s.CoordinatorOf(queue)
	}
	return nil
}

func (n *Node) isOpening(project tenancy.ProjectID, queue domain.QueueID) bool {
	s := n.managerOfProject(project)
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lookups[queue]
	return l != nil && l.takingOver.Load()
}

func (n *Node) managerOfProject(project tenancy.ProjectID) *Manager {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.projects[project]
}
