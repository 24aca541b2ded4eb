package mapping

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

// ackEntry is one delivery in a request that acknowledges or extends messages.
type ackEntry struct {
	schema.Receipt
	domain.Ack
	index   int       // position in the request
	expires time.Time // when the receipt handle expires
	err     error     // why the entry was rejected, or nil
}

// Acknowledge acknowledges deliveries in order, on a quorum's disks, and returns how many. It stops at the first one that is out of order
// or marked as failed, and requeues it and all later ones. Only those marked as failed count as failed attempts. An invalid receipt handle
// fails the whole call without effect.
func (b *Broker) Acknowledge(ctx context.Context, ref domain.GroupRef, kind domain.Kind, acks []domain.Ack) (settled int, err error) {
	var repeated int
	defer b.reportSettlement(ctx, ref, kind, time.Now(), &repeated, func(s *domain.Settlement) { s.CountPrefix(acks, settled, err) })
	err = b.withGroup(ctx, ref, func(s *session, q *store.Queue) error {
		if len(acks) == 0 {
			return s.store.Streams.CheckExists(ctx, ref.Queue)
		}
		rest := b.openHandles(ref, kind, acks, time.Now())
		if err := firstRejection(rest); err != nil {
			return err
		}
		stopped := false
		for len(rest) > 0 {
			// Redriven and live messages are tracked separately, so each run of one kind needs its own request.
			run := rest[:sameKind(rest)]
			rest = rest[len(run):]
			did, err := s.settle(ctx, q, ref, run, stopped, false, &repeated)
			settled += did
			if err == nil {
				b.recordAcknowledged(ctx, run, did < len(run) && endsWholeBatch(q, run[0]))
			}
			switch {
			case err != nil && settled == 0 && !stopped:
				return err
			case err != nil && !stopped:
				return nil // partial success: the caller can retry the remaining entries
			case err != nil:
				s.store.LimitedLog.Warn(ctx, "failed to requeue messages; they will be redelivered when ack_wait expires", slog.Any("err", err))
			}
			stopped = stopped || did < len(run)
		}
		return nil
	})
	return settled, err
}

// AcknowledgeEach applies each acknowledgement independently, and returns an error or nil for each. err fails the whole request.
func (b *Broker) AcknowledgeEach(ctx context.Context, ref domain.GroupRef, kind domain.Kind, acks []domain.Ack) (rejected []error, err error) {
	var repeated int
	defer b.reportSettlement(ctx, ref, kind, time.Now(), &repeated, func(s *domain.Settlement) { s.CountEach(acks, rejected, err) })
	err = b.withGroup(ctx, ref, func(s *session, q *store.Queue) error {
		if len(acks) == 0 {
			return s.store.Streams.CheckExists(ctx, ref.Queue)
		}
		all := b.openHandles(ref, kind, acks, time.Now())
		for _, kind := range []domain.Kind{kind, domain.Redriven} {
			run := validEntries(all, func(e *ackEntry) bool { return e.Kind == kind })
			if len(run) == 0 {
				continue
			}
			if _, err := s.settle(ctx, q, ref, run, false, true, &repeated); err != nil {
				for _, e := range validEntries(run, nil) {
					e.err = store.ToError(err)
				}
			}
			b.recordAcknowledged(ctx, validEntries(run, nil), false)
		}
		rejected = make([]error, len(all))
		for i, e := range all {
			rejected[i] = e.err
		}
		if !slices.ContainsFunc(rejected, func(err error) bool { return !errors.Is(err, &errcode.Error{Code: errcode.Unavailable}) }) {
			return rejected[0]
		}
		return nil
	})
	return rejected, err
}

// withGroup checks that a consumer group exists, and calls f with its project's session and its queue.
func (b *Broker) withGroup(ctx context.Context, ref domain.GroupRef, f func(*session, *store.Queue) error) error {
	return b.withQueue(ctx, ref.QueueRef, (*store.Project).CachedQueue, func(s *session, q *store.Queue) error {
		if _, err := s.store.Group(ctx, q, ref.Group); err != nil {
			return err
		}
		return f(s, q)
	})
}

// openHandles decrypts all receipt handles, and sets an error on each entry that is invalid for this request.
func (b *Broker) openHandles(ref domain.GroupRef, kind domain.Kind, acks []domain.Ack, now time.Time) []*ackEntry {
	all, entries, handles := make([]*ackEntry, len(acks)), make([]ackEntry, len(acks)), b.sealer.For(ref.Project)
	for i, a := range acks {
		r, err := handles.Open(a.Handle)
		e := &entries[i]
		*e = ackEntry{Receipt: r, Ack: a, index: i, expires: r.Deadline}
		switch {
		case err != nil:
			e.err = errcode.Wrap(errcode.HandleInvalid, err)
		case r.Ref != ref:
			e.err = errcode.Errorf(errcode.HandleOfOther, "the receipt handle (handler) belongs to another queue or consumer group")
		case r.Kind != kind && !(kind == domain.Live && r.Kind == domain.Redriven):
			e.err = errcode.Errorf(errcode.HandleOfOtherKind, "message handlers and dead-letter handlers are not interchangeable")
		case now.After(r.Deadline.Add(coordinator.ClocksApart)): // allow for clock skew; the coordinator checks the exact deadline
			e.err = coordinator.ErrHandleExpired
		case slices.ContainsFunc(all[:i], func(o *ackEntry) bool { return o.Index == r.Index && o.Batch == r.Batch }):
			e.err = errcode.Errorf(errcode.HandleInvalid, "the handler appears twice in the request")
		}
		all[i] = e
	}
	return all
}

// firstRejection returns the first error among the entries, annotated with the message's index in the request.
func firstRejection(all []*ackEntry) error {
	for _, e := range all {
		if own, ok := errors.AsType[*errcode.Error](e.err); ok {
			named := *own
			named.At = errcode.MessageAt(e.index)
			return &named
		}
		if e.err != nil {
			return e.err
		}
	}
	return nil
}

// validEntries returns the entries without an error that satisfy the optional predicate.
func validEntries(all []*ackEntry, has func(*ackEntry) bool) (some []*ackEntry) {
	for _, e := range all {
		if e.err == nil && (has == nil || has(e)) {
			some = append(some, e)
		}
	}
	return some
}

func sameKind(all []*ackEntry) int {
	for i, e := range all {
		if e.Kind != all[0].Kind {
			return i
		}
	}
	return len(all)
}

// settle sends entries of one Kind to the coordinator, and returns how many were applied before the first failure. With stopped, an earlier
// entry has failed, and all are requeued. With each, the results go to the entries' err fields, and settle returns 0. It adds the messages
// that were already settled to repeated.
func (s *session) settle(ctx context.Context, q *store.Queue, ref domain.GroupRef, run []*ackEntry, stopped, each bool, repeated *int) (int, error) {
	w := coordinator.SettleRequest{Group: ref.Group, Kind: run[0].Kind, Each: each, Stopped: stopped, All: settlementOf(run)}
	out, err := coordinator.Call(ctx, s.coordinators, q, coordinator.MethodSettle, w)
	if err != nil {
		return 0, err
	}
	*repeated += out.Repeated
	for i, e := range run {
		e.err = out.Err(i)
	}
	if each {
		return 0, nil
	}
	return out.Settled, firstRejection(run)
}

func settlementOf(run []*ackEntry) []coordinator.Delivery {
	all := make([]coordinator.Delivery, len(run))
	for i, e := range run {
		all[i] = coordinator.Delivery{
			Batch: coordinator.BatchIDOf(e.Batch), Index: int(e.Index), Seq: e.Seq, Count: e.Deliveries, Gen: e.Gen, Until: e.expires.UnixMilli(),
			Success: e.Success, Release: e.Released, Delay: e.Delay, Reason: e.Reason,
		}
	}
	return all
}

// ObserveSettlements registers a callback, which must not block. This node calls it after every request that acknowledges or fails
// deliveries, through any API, a move task or a target.
func (b *Broker) ObserveSettlements(observe func(context.Context, domain.Settlement)) {
	b.settlementObserver.Store(&observe)
}

// reportSettlement calls the function of ObserveSettlements. count adds the results, of which the repeated ones settle nothing.
func (b *Broker) reportSettlement(ctx context.Context, ref domain.GroupRef, kind domain.Kind, begin time.Time, repeated *int, count func(*domain.Settlement)) {
	if observe := b.settlementObserver.Load(); observe != nil {
		s := domain.Settlement{Group: ref, Kind: kind, Begin: begin}
		count(&s)
		s.Settled -= *repeated
		(*observe)(ctx, s)
	}
}

func (b *Broker) reportForwarded(s domain.Settlement) {
	if observe := b.settlementObserver.Load(); observe != nil {
		(*observe)(b.base, s)
	}
}

// Extend sets visibility timeouts from now, and returns new receipt handles; the old ones keep their expiry. It extends nothing if a handle
// is invalid, or if a message would be in flight for longer than domain.MaxHold in total.
func (b *Broker) Extend(ctx context.Context, ref domain.GroupRef, kind domain.Kind, wanted []domain.Extend) ([]domain.Handle, error) {
	handles := make([]domain.Handle, len(wanted))
	err := b.withGroup(ctx, ref, func(s *session, q *store.Queue) error {
		if len(wanted) == 0 {
			return s.store.Streams.CheckExists(ctx, ref.Queue)
		}
		now := time.Now()
		all, err := b.prepareExtensions(ref, kind, wanted, now)
		if err != nil {
			return err
		}
		if err := s.extend(ctx, q, ref, all); err != nil {
			return store.ToError(err)
		}
		b.recordExtended(all)
		sealer := b.sealer.For(ref.Project)
		for i, e := range all {
			handles[i] = sealer.Seal(e.Receipt)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return handles, nil
}

func (b *Broker) prepareExtensions(ref domain.GroupRef, kind domain.Kind, wanted []domain.Extend, now time.Time) ([]*ackEntry, error) {
	acks := make([]domain.Ack, len(wanted))
	for i, w := range wanted {
		if w.AckWait < 0 || w.AckWait > domain.MaxHold {
			return nil, &errcode.Error{Code: errcode.BadAckWait, At: errcode.MessageAt(i)}
		}
		acks[i].Handle = w.Handle
	}
	all := b.openHandles(ref, kind, acks, now)
	for _, e := range validEntries(all, nil) {
		if e.Kind != all[0].Kind {
			e.err = errcode.Errorf(errcode.HandleOfOtherKind, "handlers of redriven messages must be extended in a separate request")
		}
		e.Deadline = now.Add(wanted[e.index].AckWait).Truncate(time.Millisecond)
	}
	return all, firstRejection(all)
}

func (s *session) extend(ctx context.Context, q *store.Queue, ref domain.GroupRef, all []*ackEntry) error {
	x := coordinator.ExtendRequest{Group: ref.Group, Kind: all[0].Kind, All: settlementOf(all)}
	for i, e := range all {
		x.Until = append(x.Until, e.Deadline.UnixMilli())
		x.All[i].Success = true
	}
	out, err := coordinator.Call(ctx, s.coordinators, q, coordinator.MethodExtend, x)
	if err != nil {
		return err
	}
	for i, e := range all {
		e.err = out.Err(i)
	}
	return firstRejection(all)
}
