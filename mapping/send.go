package mapping

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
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
		delay, done, err := s.store.SendDelay(ctx, q, req)
		if err != nil {
			return nil, err
		}
		defer done()
		sent, err := s.send(ctx, q, req, delay)
		if req.Rejection == nil && store.Has(err, errcode.BadMessageTag) {
			if err := s.checkNoneConsumed(ctx, q); err != nil {
				return nil, err
			}
			sent, err = s.send(ctx, q, req, delay) // consumed messages may have been deleted since the first count
		}
		if errors.Is(err, store.ErrOtherStream) && q.Mode != domain.FIFO && store.TakesQueueDelay(req.Messages[0]) {
			return s.send(ctx, q, req, store.OtherDelay(delay)) // which compares the request with the stored one
		}
		return sent, err
	})
}

// send stores a request, with the given delay for the messages that name none.
func (s *session) send(ctx context.Context, q *store.Queue, given domain.Send, delay time.Duration) ([]domain.Sent, error) {
	req := given
	req.Messages = withDelay(req.Messages, delay)
	if req.Series != nil && len(req.Series.Parts) > 1 {
		return s.sendPart(ctx, q, req)
	}
	batch := store.NewBatch(q, req, store.RequestOf(given)) // the queue's delay can change before a retry
	switch settle, rejection := s.admitSend(ctx, q, req, batch.Messages); {
	case rejection == nil:
		defer settle()
	case !mayBeRetry(req, rejection):
		return nil, rejection
	case req.Key == "":
		return s.resolveDuplicates(ctx, q, batch.Messages, rejection)
	default: // continue only if the first message is already stored: this request then retries an admitted one
		if seq, err := s.store.FindDuplicate(ctx, q, batch.Messages[0]); err != nil || seq == 0 {
			if err == nil && q.Mode != domain.FIFO && store.TakesQueueDelay(given.Messages[0]) {
				err = s.store.FindInOtherStream(ctx, q, req.Key, delay)
			}
			return nil, cmp.Or(err, rejection)
		}
	}
	return s.publish(ctx, q, batch)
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
	info, err := s.store.PresentInfo(ctx, q.Ref.Queue)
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
	out := batch.Messages
	now, later := batch.Split()
	if len(later) > 0 {
		if err := s.coordinators.PrepareDelay(ctx, q); err != nil {
			return nil, store.ToError(err)
		}
		defer s.coordinators.NotifyDelayed(q, later)
	}
	if len(now) > 0 {
		s.coordinators.NotifySending(q)
	}
	if err := s.store.Publish(ctx, q, batch); err != nil {
		return nil, err
	}
	store.OncePerBatch(now, func() { s.coordinators.NotifyStored(q.Ref.Queue, now) })
	sent := make([]domain.Sent, len(out))
	for i, o := range out {
		sent[i] = domain.Sent{ID: o.ID, Err: o.Err, Sequence: o.Sequence}
	}
	return sent, nil
}

// admitSend checks a send against the limits of its queue and project, and reserves quota until the caller calls settle.
func (s *session) admitSend(ctx context.Context, q *store.Queue, req domain.Send, out []*store.Outgoing) (settle func(), err error) {
	if req.Rejection != nil {
		return nil, req.Rejection
	}
	check := s.store.CheckBatch(q)
	for i, m := range req.Messages {
		if err := check.Message(ctx, m); err != nil {
			if rejection, ok := errors.AsType[*errcode.Error](err); ok && (rejection.Code == errcode.MessageTooBig || rejection.Code == errcode.BadMessageTag) {
				rejection.At = errcode.MessageAt(i)
			}
			return nil, err
		}
	}
	size := store.StoredSize(out)
	settle, err = s.reserve(ctx, q, size, func() (func(), error) { return s.store.Quota.Reserve(ctx, size) })
	if err != nil {
		return nil, err
	}
	if err := check.RecordDelayed(ctx); err != nil {
		settle()
		return nil, err
	}
	return settle, nil
}

// reserve admits size bytes to the queue, and then calls inProject to reserve the project's quota.
func (s *session) reserve(ctx context.Context, q *store.Queue, size int64, inProject func() (func(), error)) (settle func(), _ error) {
	settleQueue, err := s.coordinators.AdmitBytes(ctx, q, size)
	if err != nil {
		return nil, err
	}
	var settleProject func()
	err = s.awaitQuota(ctx, func() (err error) {
		settleProject, err = inProject()
		return err
	})
	if err != nil {
		settleQueue()
		return nil, err
	}
	return func() { settleQueue(); settleProject() }, nil
}

// mayBeRetry reports whether a rejected send could repeat a stored one. The caller must check: a rejection means nothing is stored.
func mayBeRetry(req domain.Send, rejection error) bool {
	return req.Deduplicated() && (req.Rejection != nil || quota.NoSpace(rejection) || store.Has(rejection, errcode.BadMessageTag))
}

// resolveDuplicates lets the stored messages of a rejected send succeed, by their deduplication IDs. Without any, the send fails.
func (s *session) resolveDuplicates(ctx context.Context, q *store.Queue, out []*store.Outgoing, rejection error) ([]domain.Sent, error) {
	sent := make([]domain.Sent, len(out))
	lookups, ctx := panics.WithContext(ctx)
	lookups.SetLimit(store.ParallelReads)
	for i, o := range out {
		lookups.Go(func() error {
			seq, err := s.store.FindDuplicate(ctx, q, o)
			if sent[i].Err = rejection; seq > 0 {
				sent[i] = domain.Sent{ID: schema.SequenceID(q.Ref.Queue, seq), Sequence: seq}
			}
			return err
		})
	}
	if err := lookups.Wait(); err != nil || !slices.ContainsFunc(sent, func(m domain.Sent) bool { return m.Err == nil }) {
		return nil, cmp.Or(err, rejection)
	}
	return sent, nil
}

// awaitQuota retries reserve while the project's storage is being written or freed. It adds advice to a final quota error.
func (s *session) awaitQuota(ctx context.Context, reserve func() error) error {
	called := time.Now()
	err := s.b.Node.AwaitRoom(ctx, s.store.ID, reserve)
	full, ok := errors.AsType[*errcode.Error](err)
	if !ok || full.Code != errcode.QuotaExceeded || s.holder.lock.Take(ctx) != nil {
		return err
	}
	defer s.holder.lock.End()
	if found := s.holder.found; time.Since(found) > holderTTL || found.Before(called) && found.Before(s.b.Node.Freeing.Until(s.store.ID)) {
		search, cancel := context.WithTimeout(s.store.Base, holderTimeout)
		defer cancel()
		s.holder.found = time.Now()
		s.holder.spaceHolder, _ = s.findHolder(search) // the advice is empty after an error
	}
	return &errcode.Error{Code: errcode.QuotaExceeded, Message: full.Message, Private: s.quotaAdvice(ctx)}
}
