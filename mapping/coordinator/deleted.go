package coordinator

import (
	"context"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

// ForgetDeleted removes the groups that the record lacks, after it has confirmed their deletion with the latest record.
func (h *Coordinator) ForgetDeleted(ctx context.Context, r *schema.Record) error {
	missing := h.GroupsNotIn(r)
	if len(missing) == 0 {
		return nil
	}
	r, err := h.s.Store.LatestRecord(ctx, h.Q)
	if err == nil {
		h.ForgetGroups(slices.DeleteFunc(missing, func(id domain.GroupID) bool { return r.Find(id) != nil }))
	}
	return err
}

// GroupsNotIn returns the groups served here that the record lacks. They were deleted, or created after it was read.
func (h *Coordinator) GroupsNotIn(r *schema.Record) (missing []domain.GroupID) {
	h.mu.Lock()
	defer h.unlock()
	for id := range h.groups {
		if r.Find(id) == nil {
			missing = append(missing, id)
		}
	}
	return missing
}

func (h *Coordinator) ForgetGroups(deleted []domain.GroupID) {
	h.mu.Lock()
	defer h.unlock()
	for _, id := range deleted {
		h.recordDeleted(id)
		if g := h.groups[id]; g != nil {
			if g.feed != nil { // it may have recreated the consumer since the deletion
				h.s.DeleteDurable(g.ref)
			}
			g.endPolls(errcode.Errorf(errcode.GroupNotFound, "the consumer group does not exist"))
			g.route.Load().stop()
			delete(h.groups, id)
		}
	}
	h.wakeWriter() // which removes messages that only they had not settled
}

// EndCoordinator stops a deleted queue's coordinator on another node. After a lost request, its next write stops it.
func (s *Manager) EndCoordinator(ctx context.Context, q *store.Queue) {
	last, _, err := s.lastPage(ctx, q.Ref.Queue)
	node := last.Node()
	if err != nil || !s.n.isPeer(node) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, _ = callNode(ctx, s, q, node, methodEnd, struct{}{}, "")
}

var errQueueDeleted = errcode.Errorf(errcode.QueueNotFound, "the queue does not exist")

func (h *Coordinator) deleted(_ struct{}, respond func(struct{}, error)) {
	h.end(errQueueDeleted)
	respond(struct{}{}, nil)
}
