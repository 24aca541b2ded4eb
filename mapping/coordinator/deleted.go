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
func (c *Coordinator) ForgetDeleted(ctx context.Context, r *schema.Record) error {
	missing := c.GroupsNotIn(r)
	if len(missing) == 0 {
		return nil
	}
	r, err := c.store.LatestRecord(ctx, c.Queue)
	if err == nil {
		c.ForgetGroups(slices.DeleteFunc(missing, func(id domain.GroupID) bool { return r.Find(id) != nil }))
	}
	return err
}

// GroupsNotIn returns the groups served here that the record lacks. They were deleted, or created after it was read.
func (c *Coordinator) GroupsNotIn(r *schema.Record) (missing []domain.GroupID) {
	c.mu.Lock()
	defer c.unlock()
	for id := range c.groups {
		if r.Find(id) == nil {
			missing = append(missing, id)
		}
	}
	return missing
}

func (c *Coordinator) ForgetGroups(deleted []domain.GroupID) {
	c.mu.Lock()
	defer c.unlock()
	for _, id := range deleted {
		c.recordDeleted(id)
		if g := c.groups[id]; g != nil {
			if g.feed != nil { // it may have recreated the consumer since the deletion
				c.manager.DeleteDurable(g.ref)
			}
			g.endPolls(errcode.Errorf(errcode.GroupNotFound, "the consumer group does not exist"))
			g.route.Load().stop()
			delete(c.groups, id)
		}
	}
	c.wakeWriter() // which removes messages that only they had not settled
}

// EndCoordinator stops a deleted queue's coordinator on another node. After a lost request, its next write stops it.
func (m *Manager) EndCoordinator(ctx context.Context, q *store.Queue) {
	last, _, err := m.lastPage(ctx, q.Ref.Queue)
	node := last.Node()
	if err != nil || !m.node.isPeer(node) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, _ = callNode(ctx, m, q, node, methodEnd, struct{}{}, "")
}

var errQueueDeleted = errcode.Errorf(errcode.QueueNotFound, "the queue does not exist")

func (c *Coordinator) deleted(_ struct{}, respond func(struct{}, error)) {
	c.end(errQueueDeleted)
	respond(struct{}{}, nil)
}
