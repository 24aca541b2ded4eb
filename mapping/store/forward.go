package store

import (
	"context"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// FindDestination returns the queue that d identifies by name or ID, or nil and no error if there is no such queue. It
// checks with JetStream instead of trusting the cache. It does not create a stream for a hibernating queue.
func (s *Project) FindDestination(ctx context.Context, d domain.Destination) (q *Queue, err error) {
	if d.ByName && d.Project == "" {
		d.ID, err = s.FindByName(ctx, d.Name)
	}
	if err == nil && d.ID != "" {
		q, err = s.ExistingQueue(ctx, domain.QueueRef{Project: s.ID, Queue: d.ID})
	}
	if Has(err, errcode.QueueNotFound) {
		return nil, nil
	}
	return q, err
}

// ReserveForwarded reserves storage quota for messages that are forwarded to another queue. They may use the first eighth of
// the headroom that a project has above its quota. A topic in a full project can therefore still be emptied, and space
// remains for the dead letters that unblock a receiving FIFO queue. The caller must call settle when the write has ended.
func (q *quota) ReserveForwarded(ctx context.Context, out []*Outgoing) (settle func(), err error) {
	var size int64
	for _, o := range out {
		size += int64(len(o.Message.Data)) + RecordOverhead
	}
	return q.reserveGrowth(ctx, size, forwardEighths)
}
