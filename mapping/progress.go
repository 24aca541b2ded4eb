package mapping

import (
	"context"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"

	"github.com/nats-io/nats.go/jetstream"
)

// counters computes a group's counters from the stream state and its progress. They are exact if no message is in flight.
func (s *session) counters(ctx context.Context, q *store.Queue, g schema.Group, state jetstream.StreamState, view domain.GroupView) (c domain.Counters, err error) {
	ref := domain.GroupRef{QueueRef: q.Ref, Group: g.ID}
	if view.Counters {
		c.Produced = int64(state.Msgs)
		meant := state.Msgs // retained messages that match the group's tag filter
		if len(g.MessageTags) > 0 {
			if meant, err = s.coordinators.CountTagged(ctx, q, g, 1); err != nil {
				return c, store.ToError(err)
			}
		}
		var available, outstanding, delayed uint64
		if state.Msgs > 0 { // asking the coordinator of an empty queue would keep the queue from hibernating
			if available, outstanding, delayed, err = s.coordinators.Backlog(ctx, q, g, state); err != nil {
				return c, store.ToError(err)
			}
		}
		available = min(available, meant)
		c.Available, c.OutstandingNow, c.Delayed = int64(available), int64(outstanding), int64(delayed)
		c.Consumed = int64(meant - available)
		if g.Redriven {
			left, out, err := s.coordinators.Left(ctx, q, ref, domain.Redriven)
			if err != nil {
				return c, store.ToError(err)
			}
			c.Available += left
			c.OutstandingNow += out
		}
	}
	if view.DeadLetters && q.DeadLetters() {
		produced, err := s.store.Account.CountToEnd(ctx, schema.DeadStream, schema.DeadFilter(ref), 1)
		if err != nil {
			return c, store.ToError(err)
		}
		if produced > 0 {
			left, _, err := s.coordinators.Left(ctx, q, ref, domain.Dead)
			if err != nil {
				return c, store.ToError(err)
			}
			c.DeadProduced, c.DeadAvailable = int64(produced), left
		}
	}
	return c, nil
}
