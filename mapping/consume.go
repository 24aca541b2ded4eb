package mapping

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"dms/mapping/browse"
	"dms/mapping/coordinator"
	"dms/mapping/coordinator/idle"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// Receive waits for messages of the group, or for its dead letters. An empty batch means that none arrived in time.
func (b *Broker) Receive(ctx context.Context, ref domain.GroupRef, req domain.Receive) (domain.Batch, error) {
	by, known := domain.CallerOf(ctx)
	if !known || req.Kind != domain.Live {
		return b.receive(ctx, ref, req)
	}
	poll := b.consumers.Polls(ref, by)
	batch, err := b.receive(ctx, ref, req)
	if store.Has(err, errcode.GroupNotFound) || store.Has(err, errcode.QueueNotFound) {
		poll.Rejected()
		return batch, err
	}
	poll.Gets(batch.ID, len(batch.Deliveries), time.Now().Add(req.AckWait))
	if requeue := batch.Return; requeue != nil {
		batch.Return = func() {
			b.recordReturned(batch.ID, len(batch.Deliveries))
			requeue()
		}
	}
	return batch, err
}

// receive implements Receive, but does not record the caller as an active consumer of the group.
func (b *Broker) receive(ctx context.Context, ref domain.GroupRef, req domain.Receive) (domain.Batch, error) {
	return inSession(ctx, b.session, ref.Project, func(s *session) (domain.Batch, error) {
		q, _, err := s.store.QueueAndRecord(ctx, ref.Queue)
		if err != nil {
			return domain.Batch{}, err
		}
		req.MessageTags = slices.Compact(slices.Sorted(slices.Values(req.MessageTags)))
		if req.Kind == domain.Dead {
			// Reread the queue's record, because no later step would detect that another node deleted the group or the queue.
			q.Invalidate()
			if _, err := s.store.Group(ctx, q, ref.Group); err != nil {
				return domain.Batch{}, err
			}
			if !q.DeadLetters() {
				// The queue cannot have dead letters. Wait anyway, or an idle client would poll in a busy loop.
				return domain.Batch{}, s.idle(ctx, req)
			}
		}
		return s.consume(ctx, q, ref, req)
	})
}

func (s *session) idle(ctx context.Context, req domain.Receive) error {
	select {
	case <-time.After(req.Wait):
	case <-req.Until:
	case <-s.store.Base.Done():
	case <-ctx.Done():
		return errcode.Wrap(errcode.Unavailable, context.Cause(ctx))
	}
	return nil
}

func (s *session) consume(ctx context.Context, q *store.Queue, ref domain.GroupRef, req domain.Receive) (domain.Batch, error) {
	end := time.Now().Add(req.Wait)
	batch := coordinator.RandomBatch()
	want := coordinator.ConsumeRequest{Group: ref.Group, Kind: req.Kind, Batch: batch[:], Limit: min(req.Max, domain.MaxBatch), Bulk: req.Max, AckWait: req.AckWait}
	want.ReleaseOnTimeout = req.ReleaseOnTimeout
	if req.Attempt != "" {
		caller, _ := tenancy.FromContext(ctx) // its issuer and subject outlast its credentials
		sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %s", caller.Issuer, caller.Subject, req.Attempt))
		want.Attempt = binary.BigEndian.Uint64(sum[:])
	}
	for {
		if req.Kind == domain.Dead {
			if _, err := s.store.Group(ctx, q, ref.Group); err != nil { // it may have been deleted while the poll waited
				return domain.Batch{}, err
			}
		} else {
			g, err := s.lockTagFilter(ctx, q, ref.Group, req.MessageTags, req.Match)
			if err != nil {
				return domain.Batch{}, err
			}
			if want.MessageTags = (groupstate.MessageTags{Chosen: 2 * g.Freed}); g.Used {
				want.MessageTags = groupstate.MessageTags{Chosen: 2*g.Freed + 1, MessageTags: g.MessageTags, All: g.Match == domain.AllTags}
			}
			want.Redriven, want.Start, want.Since, want.SQS = g.Redriven, g.Start, g.Since, g.SQS
			want.Filter, want.Delivery, want.Revision, want.IgnorePolicy = g.Filter, g.Routing().Delivery, g.Revision, req.IgnorePolicy
		}
		want.Wait = max(time.Until(end), 0)
		got, err := s.await(ctx, q, want, req)
		if errors.Is(err, idle.ErrHibernated) {
			if retry, err := s.awaitResume(ctx, q, ref, req, end); err != nil || !retry {
				return domain.Batch{}, err
			}
			continue
		}
		if errors.Is(err, coordinator.ErrMoved) {
			q.Invalidate()
			if tick.Sleep(ctx, jsclient.FirstPause/4) {
				continue
			}
		}
		if err == nil && got.Late { // the visibility timeout has already expired, so the receipt handles would be rejected
			late := want
			late.Batch = slices.Clone(want.Batch) // the next attempt overwrites the batch ID
			s.cancelPoll(q, late)
			if time.Now().After(end) {
				return domain.Batch{}, nil
			}
			batch = coordinator.RandomBatch()
			continue
		}
		if err != nil || len(got.Messages) == 0 {
			return domain.Batch{}, err
		}
		return s.makeBatch(q, ref, got, batch, req), nil
	}
}

var errEmptyPoll = errors.New("the poll ended without messages")

// emptyPollError returns nil if a poll's wait has elapsed or the node is stopping, and Unavailable if the caller has cancelled it.
func emptyPollError(ctx context.Context) error {
	cause := context.Cause(ctx)
	if errors.Is(cause, errEmptyPoll) || errors.Is(cause, coordinator.ErrStopping) {
		return nil
	}
	return errcode.Wrap(errcode.Unavailable, cause)
}

// endPollAt cancels ctx with errEmptyPoll when until is closed.
func endPollAt(ctx context.Context, until <-chan struct{}, cancel context.CancelCauseFunc) {
	if until != nil {
		go func() { // exits when the caller cancels ctx
			select {
			case <-until:
				cancel(errEmptyPoll)
			case <-ctx.Done():
			}
		}()
	}
}

// await polls the coordinator, and requeues the messages if the caller cancels. Without a known stream it returns idle.ErrHibernated.
func (s *session) await(ctx context.Context, q *store.Queue, want coordinator.ConsumeRequest, req domain.Receive) (coordinator.LeasedBatch, error) {
	if r := q.CachedRecord(); r == nil || r.Stream.Hibernated() {
		return coordinator.LeasedBatch{}, idle.ErrHibernated
	}
	ctx, cancel := context.WithCancelCause(idle.Passive(ctx))
	defer cancel(nil)
	defer context.AfterFunc(s.store.Base, func() { cancel(coordinator.ErrStopping) })()
	endPollAt(ctx, req.Until, cancel)
	got, err := coordinator.Call(ctx, s.coordinators, q, coordinator.MethodReceive, want)
	if ctx.Err() == nil {
		return got, err
	}
	s.cancelPoll(q, want)
	return coordinator.LeasedBatch{}, emptyPollError(ctx)
}

// cancelPoll makes the coordinator cancel a poll or requeue its messages, in the background.
func (s *session) cancelPoll(q *store.Queue, want coordinator.ConsumeRequest) {
	s.store.Spawn(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(s.store.Base), jsclient.FailoverTimeout)
		defer cancel()
		_, err := coordinator.Call(idle.Passive(ctx), s.coordinators, q, coordinator.MethodCancel, coordinator.Batch{Group: want.Group, Kind: want.Kind, Batch: want.Batch})
		if err != nil && !errors.Is(err, idle.ErrHibernated) {
			s.store.LimitedLog.Warn(ctx, "failed to requeue an undelivered batch; it will be redelivered when ack_wait expires", store.ErrAttr(err))
		}
	})
}

// makeBatch converts the coordinator's response to a batch with a receipt handle for each message.
func (s *session) makeBatch(q *store.Queue, ref domain.GroupRef, got coordinator.LeasedBatch, batch [16]byte, req domain.Receive) domain.Batch {
	r := schema.Receipt{
		Ref: ref, Kind: got.Kind, Batch: batch, Size: byte(len(got.Messages)), Node: s.b.Node.Key, Gen: got.Gen, Deadline: time.UnixMilli(got.Deadline),
	}
	seal := s.b.sealer.Seal
	if got.Origin.Batch != 0 {
		// Every response to the attempt has the same handles. A retry moves the deadline, so only the coordinator checks it.
		r.Batch, r.Node, r.Deadline, seal = [16]byte{}, [8]byte{}, time.UnixMilli(got.Origin.At).Add(domain.MaxHold), s.b.sealer.SealRepeatably
		binary.BigEndian.PutUint64(r.Batch[:], got.Origin.Batch)
	}
	q.Restored.Load().Stamp(&r)
	out := domain.Batch{ID: r.BatchKey(), Deliveries: make([]domain.Delivery, len(got.Messages))}
	for i, m := range got.Messages {
		r.Index, r.Seq, r.Deliveries = byte(i), m.Seq, uint32(m.Failures+1)
		out.Deliveries[i] = domain.Delivery{Payload: m.Found.Payload, Handle: seal(r), Trace: schema.TraceOf(m.Found)}
		if req.Meta {
			meta := &domain.Meta{ID: schema.IDOf(m.Found), Sequence: m.Seq, Sent: schema.OriginOf(m.Found), Deliveries: m.Failures + 1, First: time.UnixMilli(m.First)}
			past := schema.LineageOf(m.Found)
			meta.Accepted, meta.FormerIDs, meta.Sender = past.Accepted, past.FormerIDs, past.Sender
			if got.Kind == domain.Live {
				var before int
				meta.DeadFrom, before = schema.FailedElsewhere(m.Found)
				if meta.Deliveries += before; meta.DeadFrom != "" {
					meta.First = cmp.Or(schema.FirstReceived(m.Found), meta.First)
				}
			}
			if got.Kind == domain.Redriven { // report the original queue sequence, which the peek and skip APIs expect
				meta.Sequence = cmp.Or(browse.SourceOfRedriven(m.Found), m.Seq)
			}
			if got.Kind == domain.Dead {
				meta.MessageTags = schema.TagsOf(m.Found.Payload)
			}
			out.Deliveries[i].Meta = meta
		}
	}
	back := coordinator.Batch{Group: ref.Group, Kind: req.Kind, Batch: batch[:]}
	forget := s.coordinators.ConfirmDeliveryLater(q, back, req.AckWait)
	out.Return = func() {
		forget()
		s.cancelPoll(q, coordinator.ConsumeRequest{Group: back.Group, Kind: back.Kind, Batch: back.Batch})
	}
	return out
}
