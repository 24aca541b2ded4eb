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

// idle waits as long as a poll that finds no messages.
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

// consume polls the queue's coordinator until it responds with a batch, or the request's wait has elapsed. It repeats the poll
// for the three reasons below; coordinator.Call hides failovers and lost responses.
func (s *session) consume(ctx context.Context, q *store.Queue, ref domain.GroupRef, req domain.Receive) (domain.Batch, error) {
	end := time.Now().Add(req.Wait)
	batch := coordinator.Batch{Group: ref.Group, Kind: req.Kind, Batch: coordinator.NewBatchID()}
	for {
		request, err := s.pollRequest(ctx, q, batch, req, end)
		if err != nil {
			return domain.Batch{}, err
		}
		got, err := s.pollOnce(ctx, q, request, req.Until)
		switch {
		case errors.Is(err, idle.ErrHibernated): // there is no coordinator to wait at, so the poll waits here
			retry, err := s.awaitResume(ctx, q, ref, req, end)
			if err != nil || !retry {
				return domain.Batch{}, err
			}
		case errors.Is(err, coordinator.ErrMoved): // a seek has outdated this node's copy of the group's record
			q.Invalidate()
			if !tick.Sleep(ctx, jsclient.FirstPause/4) {
				return domain.Batch{}, err
			}
		case err != nil:
			return domain.Batch{}, err
		case got.Late: // the visibility timeout has already expired, so the receipt handles would be rejected
			s.cancelPoll(q, batch)
			if time.Now().After(end) {
				return domain.Batch{}, nil
			}
			batch.Batch = coordinator.NewBatchID()
		case len(got.Messages) == 0:
			return domain.Batch{}, nil
		default:
			return s.makeBatch(q, ref, got, batch, req), nil
		}
	}
}

// pollRequest returns the request for one poll that waits until end. It has the group's current record, and may lock its tag filter.
func (s *session) pollRequest(ctx context.Context, q *store.Queue, batch coordinator.Batch, req domain.Receive, end time.Time) (coordinator.ConsumeRequest, error) {
	request := coordinator.ConsumeRequest{
		Group: batch.Group, Kind: batch.Kind, Batch: batch.Batch,
		Limit: req.Max, AckWait: req.AckWait, ReleaseOnTimeout: req.ReleaseOnTimeout, Attempt: attemptHash(ctx, req.Attempt),
		Binary: true, Bare: !req.Meta,
	}
	if req.Kind == domain.Dead {
		if _, err := s.store.Group(ctx, q, batch.Group); err != nil { // it may have been deleted while an earlier poll waited
			return coordinator.ConsumeRequest{}, err
		}
	} else {
		g, err := s.lockTagFilter(ctx, q, batch.Group, req.MessageTags, req.Match)
		if err != nil {
			return coordinator.ConsumeRequest{}, err
		}
		request.TagFilter = tagFilterOf(g)
		request.Redriven, request.SQS = g.Redriven, g.SQS
		request.Start, request.Since = g.Start, g.Since
		request.Filter, request.Delivery, request.Revision = g.Filter, g.Routing().Delivery, g.Revision
		request.IgnorePolicy = req.IgnorePolicy
	}
	request.Wait = max(time.Until(end), 0)
	return request, nil
}

// tagFilterOf returns a group's tag filter. It has no tags while it is open, although the record may still list the earlier ones.
func tagFilterOf(g schema.Group) groupstate.TagFilter {
	filter := groupstate.TagFilter{Revision: groupstate.TagRevisionOf(g.Freed, g.Used)}
	if g.Used {
		filter.Tags, filter.All = g.MessageTags, g.Match == domain.AllTags
	}
	return filter
}

// attemptHash identifies the receives of one caller that have the same attempt ID, and so get the same batch. It is 0 without an ID.
func attemptHash(ctx context.Context, attempt string) uint64 {
	if attempt == "" {
		return 0
	}
	caller, _ := tenancy.FromContext(ctx) // its issuer and subject outlast its credentials
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %s", caller.Issuer, caller.Subject, attempt))
	return binary.BigEndian.Uint64(sum[:])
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

// pollOnce sends one poll to the coordinator. If ctx ends, until is closed or the node stops first, it cancels the poll, which requeues
// any messages that it has leased. It returns idle.ErrHibernated if the queue has no known stream.
func (s *session) pollOnce(ctx context.Context, q *store.Queue, request coordinator.ConsumeRequest, until <-chan struct{}) (coordinator.LeasedBatch, error) {
	if r := q.CachedRecord(); r == nil || r.Stream.Hibernated() {
		return coordinator.LeasedBatch{}, idle.ErrHibernated
	}
	ctx, cancel := context.WithCancelCause(idle.Passive(ctx))
	defer cancel(nil)
	stopWatching := context.AfterFunc(s.store.Base, func() { cancel(coordinator.ErrStopping) })
	defer stopWatching()
	endPollAt(ctx, until, cancel)
	got, err := coordinator.Call(ctx, s.coordinators, q, coordinator.MethodReceive, request)
	if ctx.Err() == nil {
		return got, err
	}
	s.cancelPoll(q, coordinator.Batch{Group: request.Group, Kind: request.Kind, Batch: request.Batch})
	return coordinator.LeasedBatch{}, emptyPollError(ctx)
}

// cancelPoll makes the coordinator cancel a poll or requeue its messages, in the background.
func (s *session) cancelPoll(q *store.Queue, batch coordinator.Batch) {
	s.store.Spawn(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(s.store.Base), jsclient.FailoverTimeout)
		defer cancel()
		_, err := coordinator.Call(idle.Passive(ctx), s.coordinators, q, coordinator.MethodCancel, batch)
		if err != nil && !errors.Is(err, idle.ErrHibernated) {
			s.store.LimitedLog.Warn(ctx, "failed to requeue an undelivered batch; it will be redelivered when ack_wait expires", store.ErrAttr(err))
		}
	})
}

// makeBatch converts the coordinator's response to a batch with a receipt handle for each message.
func (s *session) makeBatch(q *store.Queue, ref domain.GroupRef, got coordinator.LeasedBatch, batch coordinator.Batch, req domain.Receive) domain.Batch {
	r := schema.Receipt{
		Ref: ref, Kind: got.Kind, Batch: batch.Batch.Bytes(), Size: byte(len(got.Messages)),
		Node: s.b.Node.Key, Gen: got.Gen, Deadline: time.UnixMilli(got.Deadline),
	}
	handles := s.b.sealer.For(ref.Project)
	seal := handles.Seal
	if got.Origin.Batch != 0 {
		// Every response to the attempt has the same handles, so they hold nothing that differs between its polls.
		// A retry moves the deadline, so only the coordinator checks it.
		r.Batch, r.Node = [16]byte{}, [8]byte{}
		binary.BigEndian.PutUint64(r.Batch[:], got.Origin.Batch)
		r.Deadline = time.UnixMilli(got.Origin.At).Add(domain.MaxHold)
		seal = handles.SealRepeatably
	}
	q.Restored.Load().Stamp(&r)
	out := domain.Batch{ID: r.BatchKey(), Deliveries: make([]domain.Delivery, len(got.Messages))}
	for i, m := range got.Messages {
		r.Index, r.Seq, r.Deliveries = byte(i), m.Seq, uint32(m.Failures+1)
		out.Deliveries[i] = domain.Delivery{Payload: m.Found.Payload, Handle: seal(r), Trace: schema.TraceOf(m.Found)}
		if req.Meta {
			out.Deliveries[i].Meta = deliveryMeta(got.Kind, m.Delivery, m.Found)
		}
	}
	cancelConfirmation := s.coordinators.ConfirmDeliveryLater(q, batch, req.AckWait)
	out.Return = func() {
		cancelConfirmation()
		s.cancelPoll(q, batch)
	}
	return out
}

// deliveryMeta returns the system attributes of a delivered message.
func deliveryMeta(kind domain.Kind, d groupstate.Delivery, m jsclient.Message) *domain.Meta {
	past := schema.LineageOf(m)
	meta := &domain.Meta{
		ID: schema.IDOf(m), Sequence: d.Seq, Sent: schema.OriginOf(m), Deliveries: d.Failures + 1, First: time.UnixMilli(d.First),
		Accepted: past.Accepted, FormerIDs: past.FormerIDs, Sender: past.Sender,
	}
	switch kind {
	case domain.Live: // a message in a dead-letter queue continues the history that it had in its source queue
		var earlierDeliveries int
		meta.DeadFrom, earlierDeliveries = schema.FailedElsewhere(m)
		meta.Deliveries += earlierDeliveries
		if meta.DeadFrom != "" {
			meta.First = cmp.Or(schema.FirstReceived(m), meta.First)
		}
	case domain.Redriven: // report the original queue sequence, which the peek and skip APIs expect
		meta.Sequence = cmp.Or(browse.SourceOfRedriven(m), d.Seq)
	case domain.Dead:
		meta.MessageTags = schema.TagsOf(m.Payload)
	}
	return meta
}
