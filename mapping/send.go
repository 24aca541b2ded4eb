package mapping

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

// Send stores messages in a queue. A FIFO queue stores the undelayed messages atomically. If the result for any message
// is unknown and no message was rejected, the whole call fails. A retry with the same Idempotency-Key is safe.
func (b *Broker) Send(ctx context.Context, ref domain.QueueRef, req domain.Send) ([]domain.Sent, error) {
	return inQueue(ctx, b, ref, (*store.Project).CachedQueue, func(s *session, q *store.Queue) ([]domain.Sent, error) {
		if len(req.Messages) > domain.MaxBatch {
			done, err := q.AdmitBulk(ctx)
			if err != nil {
				return nil, err
			}
			defer done()
		}
		delay, done, err := s.store.Publisher.SendDelay(ctx, q, req)
		if err != nil {
			return nil, err
		}
		defer done()
		return s.sendAndRetry(ctx, q, req, delay)
	})
}

// A retryReason says why a send is attempted again. Package store retries the failures of JetStream itself; these are the cases in which
// the whole send must be prepared again. Each is used at most once, and only in this order.
type retryReason int

const (
	noRetry retryReason = iota
	// tagsMayBeFreed means that the limit of tag combinations was reached, but consumed messages may have been deleted since the count.
	tagsMayBeFreed
	// keyInOtherStream means that an earlier request has used the Idempotency-Key while the queue's delay was different. An attempt with
	// the other delay reaches that request's stream, and compares the two requests.
	keyInOtherStream
)

func retryReasonOf(q *store.Queue, req domain.Send, err error) retryReason {
	switch {
	case req.Rejection == nil && store.Has(err, errcode.BadMessageTag):
		return tagsMayBeFreed
	case errors.Is(err, store.ErrOtherStream) && startsWithQueueDelay(q, req):
		return keyInOtherStream
	}
	return noRetry
}

// startsWithQueueDelay reports whether the queue's delay decides which stream stores the first message, and so the request's key.
func startsWithQueueDelay(q *store.Queue, req domain.Send) bool {
	return q.Mode != domain.FIFO && store.TakesQueueDelay(req.Messages[0])
}

// sendAndRetry stores a request, with the given delay for the messages that name none.
func (s *session) sendAndRetry(ctx context.Context, q *store.Queue, req domain.Send, delay time.Duration) ([]domain.Sent, error) {
	for previous := noRetry; ; {
		sent, err := s.send(ctx, q, req, delay)
		reason := retryReasonOf(q, req, err)
		if reason <= previous {
			return sent, err
		}
		previous = reason
		switch reason {
		case tagsMayBeFreed:
			if err := s.checkNoneConsumed(ctx, q); err != nil {
				return nil, err
			}
		case keyInOtherStream:
			delay = store.OtherDelay(delay)
		}
	}
}

// send makes one attempt: it prepares the messages, checks the limits, and publishes.
func (s *session) send(ctx context.Context, q *store.Queue, given domain.Send, delay time.Duration) ([]domain.Sent, error) {
	req := given
	req.Messages = withDelay(req.Messages, delay)
	if req.Series != nil && len(req.Series.Parts) > 1 {
		return s.sendPart(ctx, q, req)
	}
	batch := store.NewBatch(q, req, store.RequestOf(given)) // the queue's delay can change before a retry
	settle, rejection := s.admitSend(ctx, q, req, batch.Messages)
	if rejection == nil {
		defer settle()
		return s.publish(ctx, q, batch)
	}

	// A rejection tells the client that nothing is stored. That would be wrong if the request repeats one that was admitted.
	if !mayBeRetry(req, rejection) {
		return nil, rejection
	}
	if req.Key == "" {
		return s.resolveDuplicates(ctx, q, batch.Messages, rejection)
	}
	seq, err := s.store.Publisher.FindDuplicate(ctx, q, batch.Messages[0])
	if err == nil && seq > 0 {
		return s.publish(ctx, q, batch)
	}
	if err == nil && startsWithQueueDelay(q, given) {
		err = s.store.Publisher.FindInOtherStream(ctx, q, req.Key, delay)
	}
	return nil, cmp.Or(err, rejection)
}

func withDelay(messages []domain.Message, delay time.Duration) []domain.Message {
	if delay == 0 {
		return messages
	}
	messages = slices.Clone(messages)
	for i, m := range messages {
		if store.TakesQueueDelay(m) {
			messages[i].Delay = delay
		}
	}
	return messages
}

// checkNoneConsumed returns an error that clients retry if the queue's stream may hold consumed messages that await deletion.
// Their tag combinations count towards the limit until then.
func (s *session) checkNoneConsumed(ctx context.Context, q *store.Queue) error {
	if q.Trims.Load() && time.Now().Before(s.b.Node.Freeing.Until(s.store.ID)) { // the retained range may lag behind an acknowledgement
		return store.ErrTagSetsUncertain
	}
	info, err := s.store.Streams.PresentInfo(ctx, q.Ref.Queue)
	if err != nil {
		return store.ToError(err)
	}
	visible, err := s.coordinators.VisibleState(ctx, q, info.State)
	if err == nil && visible.Msgs < info.State.Msgs {
		return store.ErrTagSetsUncertain
	}
	return err
}

// publish stores a batch that has passed the limit and quota checks, and notifies the coordinator.
func (s *session) publish(ctx context.Context, q *store.Queue, batch store.Batch) ([]domain.Sent, error) {
	delayed := batch.Delayed()
	if len(delayed) > 0 {
		if err := s.coordinators.PrepareDelay(ctx, q); err != nil {
			return nil, store.ToError(err)
		}
		defer s.coordinators.NotifyDelayed(q, delayed)
	}
	if len(delayed) < len(batch.Messages) {
		s.coordinators.NotifySending(q)
	}
	results, err := s.store.Publisher.Publish(ctx, q, batch)
	if err != nil {
		return nil, err
	}
	results.OncePerBatch(func() { s.coordinators.NotifyStored(q.Ref.Queue, results) })
	sent := make([]domain.Sent, len(results))
	for i, r := range results {
		sent[i] = domain.Sent{ID: r.ID, Err: r.Err, Sequence: r.Sequence}
	}
	return sent, nil
}
