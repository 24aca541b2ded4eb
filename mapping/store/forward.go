package store

import (
	"context"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// FindDestination returns the queue that d identifies, or nil. It bypasses the cache, and does not resume a hibernating queue.
func (s *Project) FindDestination(ctx context.Context, d domain.Destination) (q *Queue, err error) {
	if d.ByName && d.Project == "" {
		d.ID, err = s.Catalog.FindByName(ctx, d.Name)
	}
	if err == nil && d.ID != "" {
		q, err = s.ExistingQueue(ctx, domain.QueueRef{Project: s.ID, Queue: d.ID})
	}
	if Has(err, errcode.QueueNotFound) {
		return nil, nil
	}
	return q, err
}
