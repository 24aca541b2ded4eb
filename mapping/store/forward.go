package store

import (
	"context"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// FindDestination returns the queue that d identifies, or nil. It bypasses the cache, and does not resume a hibernating queue.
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

// ReserveForwarded reserves quota for forwarded messages until the caller calls settle. They may use an eighth of the reserve, so a topic
// in a full project can still be emptied, and space remains for the dead letters that unblock a receiving FIFO queue.
func (q *quota) ReserveForwarded(ctx context.Context, out []*Outgoing) (settle func(), err error) {
	var size int64
	for _, o := range out {
		size += int64(len(o.Message.Data)) + RecordOverhead
	}
	return q.reserveGrowth(ctx, size, forwardEighths)
}
