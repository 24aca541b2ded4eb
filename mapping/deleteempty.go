package mapping

import (
	"cmp"
	"context"
	"errors"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
)

// idleTimeout is how long DeleteEmptyQueue waits for the nodes to stop using a queue.
const idleTimeout = 5 * time.Second

var errNotEmpty = errcode.Errorf(errcode.BadParameters, "it has got messages, is in use, or is on a node that does not respond, and was not deleted")

// DeleteEmptyQueue deletes a queue unless that loses a message. It hibernates the queue first, so that every later message changes
// the queue's record. It then counts, and clears the record only if that is unchanged.
func (b *Broker) DeleteEmptyQueue(ctx context.Context, ref domain.QueueRef) error {
	return b.deleteQueue(ctx, ref, func(s *session, _ *store.Queue) error {
		err := s.hibernateNow(ctx, ref)
		for end := time.Now().Add(idleTimeout); errors.Is(err, errQueueInUse) && time.Now().Before(end) && tick.Sleep(ctx, 100*time.Millisecond); {
			err = s.hibernateNow(ctx, ref)
		}
		if err == nil {
			err = s.store.Streams.EndHibernated(ctx, ref.Queue, func() error {
				n, err := b.CountLoss(ctx, domain.GroupRef{QueueRef: ref}, ref.Project)
				if n > 0 {
					return errQueueInUse
				}
				return err
			})
		}
		if errors.Is(err, errQueueInUse) || errors.Is(err, store.ErrConflict) {
			return errNotEmpty
		}
		return err
	})
}

// hibernateNow hibernates an empty queue at once. It purges the messages kept only for deduplication, so that a retry can succeed.
func (s *session) hibernateNow(ctx context.Context, ref domain.QueueRef) error {
	info, hibernated, err := s.store.Streams.FindStream(ctx, ref.Queue, nil)
	switch {
	case hibernated != nil || err != nil:
		return err
	case info.State.Msgs == 0:
		return s.hibernate(ctx, ref, info.Config, 0)
	}
	q, r, err := s.store.QueueAndRecord(ctx, ref.Queue)
	if err != nil {
		return err
	}
	e, err := s.coordinators.RetainedRangeOf(ctx, q.Queue, r)
	if err == nil && e.Removed > 0 && e.Count == 0 {
		if err = s.store.Account.Purge(ctx, schema.StreamName(ref.Queue), "", e.Removed+1); err == nil {
			err = s.skipPurged(ctx, q, domain.Purge{Source: domain.InQueue}, e.Removed)
		}
	}
	return cmp.Or(err, errQueueInUse)
}
