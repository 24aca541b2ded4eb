package mapping

import (
	"cmp"
	"context"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// Send stores messages in a queue. A FIFO queue stores the undelayed messages atomically. If the result for any message
// is unknown and no message was rejected, the whole call fails. A retry with the same Idempotency-Key is safe.
func (b *Broker) Send(ctx context.Context, ref domain.QueueRef, req domain.Send) (_ []domain.Sent, err error) {
	s, q, release, err := b.openQueue(ctx, ref, (*session).cachedQueue)
	if err != nil {
		return nil, err
	}
	defer release()
	defer func() {
		if err != nil && req.Rejection == nil && store.Has(err, errcode.BadMessageTag) {
			err = cmp.Or(s.checkNoneConsumed(ctx, q), err)
		}
	}()
	if len(req.Messages) > domain.MaxBatch {
		done, err := q.AdmitBulk(ctx)
		if err != nil {
			return nil, err
		}
		defer done()
	}
	if req.Series != nil && len(req.Series.Parts) > 1 {
		return b.sendPart(ctx, s, q, req)
	}
	p := b.prepare(q, req, store.RequestOf(req))
	switch settle, rejection := b.admitSend(ctx, s, q, req, p.all); {
	case rejection == nil:
		defer settle()
	case !mayBeRetry(req, rejection):
		return nil, rejection
	case req.Key == "":
		return s.resolveDuplicates(ctx, q, p.all, rejection)
	default: // continue only if the first message is already stored: this request then retries an admitted one
		if seq, err := s.FindDuplicate(ctx, q, p.all[0]); err != nil || seq == 0 {
			return nil, cmp.Or(err, rejection)
		}
	}
	return b.store(ctx, s, q, p)
}

// checkNoneConsumed returns an error that clients retry if the queue's stream still holds consumed messages that await deletion.
// Their tag combinations count towards the limit until then.
func (s *session) checkNoneConsumed(ctx context.Context, q *store.Queue) error {
	info, err := s.PresentInfo(ctx, q.Ref.Queue)
	if err != nil {
		return store.ToError(err)
	}
	visible, err := s.VisibleState(ctx, q, info.State)
	if err == nil && visible.Msgs < info.State.Msgs {
		return store.ErrTagSetsUncertain
	}
	return err
}

// preparedSend holds the messages of a send request, ready to be published to JetStream.
type preparedSend struct {
	all, now, later        []*store.Outgoing // all messages, and the same divided into immediate and delayed ones
	bulk                   *store.Bulk       // set for a bulk send whose message IDs derive from one batch ID; otherwise nil
	keyed, shared, inOrder bool
}

// prepare builds the messages of a send request. fingerprint identifies the request's content, and is empty without an
// idempotency key.
func (b *Broker) prepare(q *store.Queue, req domain.Send, fingerprint string) preparedSend {
	p := preparedSend{keyed: fingerprint != "", shared: store.CanShareID(req), inOrder: req.InOrder}
	if p.shared && len(req.Messages) > domain.MaxBatch && b.usesBatchIDs(q.Ref.Project) {
		p.bulk = store.NewBulk(q, req, fingerprint)
		p.all, p.now = p.bulk.Messages, p.bulk.Messages
	} else {
		p.all, p.now, p.later = prepareMessages(q, req, fingerprint)
	}
	return p
}

func (b *Broker) usesBatchIDs(id tenancy.ProjectID) bool {
	return b.batchIDs == nil || b.batchIDs(id)
}

// store publishes the messages of a send request that has passed the limit and quota checks, and returns the result for
// each.
func (b *Broker) store(ctx context.Context, s *session, q *store.Queue, p preparedSend) (_ []domain.Sent, err error) {
	out, now, later := p.all, p.now, p.later
	if len(later) > 0 {
		// If all messages are delayed, add a probe that checks whether the queue exists. The stream of delayed messages
		// would accept them even after another node has deleted the queue.
		if len(now) == 0 && !p.keyed {
			later = append(later, store.NewExistenceProbe(q))
		}
		if err := s.PrepareDelay(ctx, q); err != nil {
			return nil, store.ToError(err)
		}
		defer s.NotifyDelayed(q, later)
	}
	if len(now) > 0 {
		s.NotifySending(q)
	}
	switch {
	case p.bulk != nil:
		err = s.StoreBulk(ctx, q, p.bulk)
	case p.shared:
		err = s.StoreShared(ctx, q, out)
	case p.keyed:
		err = s.StoreOnce(ctx, q, out)
	case p.inOrder:
		err = s.StoreInOrder(ctx, q, now)
	default:
		err = s.Store(ctx, q, now, later)
	}
	if err != nil {
		return nil, err
	}
	store.OncePerBatch(now, func() { s.NotifyStored(q.Ref.Queue, now) })
	sent := make([]domain.Sent, len(out))
	for i, o := range out {
		sent[i] = domain.Sent{ID: o.ID, Err: o.Err, Sequence: o.Sequence}
	}
	return sent, nil
}

// prepareMessages builds the messages of a send request, each with an ID header. out holds all of them, now those without a
// delay, and later the delayed ones.
func prepareMessages(q *store.Queue, req domain.Send, request string) (out, now, later []*store.Outgoing) {
	out = make([]*store.Outgoing, len(req.Messages))
	for i, m := range req.Messages {
		id := store.MessageID(q.Ref, req.Key, i)
		if request == "" {
			out[i] = store.NewOutgoing(q, m, id)
		} else {
			out[i] = store.NewIdempotent(q, m, id, request, false)
		}
		if o := out[i]; o.Delayed {
			later = append(later, o)
		} else {
			now = append(now, o)
		}
	}
	return out, now, later
}
