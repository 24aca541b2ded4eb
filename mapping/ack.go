package mapping

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"dms/mapping/dms"
	"dms/mapping/home"
	"dms/mapping/layout"
	"dms/mapping/project"
)

// entry is one of the deliveries that a request is about.
type entry struct {
	layout.Receipt
	dms.Ack
	index int       // in the request
	good  time.Time // until when the handle is
	err   error     // why it has no effect
}

// Acknowledge settles deliveries in their order, up to the first that is failed or
// out of order; that one and all after it go back to the group, those charged with a
// failure that the caller failed. A handle that is not good makes the whole call fail,
// without any effect. The settled ones are on disk on a quorum.
func (b *Broker) Acknowledge(ctx context.Context, ref dms.GroupRef, kind dms.Kind, acks []dms.Ack) (settled int, err error) {
	defer b.reportSettlement(ctx, ref, kind, time.Now(), func(s *dms.Settlement) { s.CountPrefix(acks, settled, err) })
	err = b.withGroup(ctx, ref, func(s *session, q *project.Queue) error {
		if len(acks) == 0 {
			return s.CheckExists(ctx, ref.Queue)
		}
		rest := b.openAll(ref, kind, acks, time.Now())
		if err := refusal(rest); err != nil {
			return err
		}
		stopped := false
		for len(rest) > 0 {
			// Redriven messages are in another line than those of the queue, so each run of one kind is settled by itself.
			run := rest[:sameKind(rest)]
			rest = rest[len(run):]
			did, err := s.settle(ctx, q, ref, run, stopped, false)
			settled += did
			if err == nil {
				b.noteAcknowledged(ctx, run, did < len(run) && endsWholeBatch(q, run[0]))
			}
			switch {
			case err != nil && settled == 0 && !stopped:
				return err
			case err != nil && !stopped:
				return nil // the caller can repeat the rest
			case err != nil:
				s.LimitedLog.Warn(ctx, "failed to requeue messages; they will be redelivered when ack_wait expires", slog.Any("err", err))
			}
			stopped = stopped || did < len(run)
		}
		return nil
	})
	return settled, err
}

// AcknowledgeEach settles or fails each delivery by itself, in any order. It returns for
// each why that had no effect, nil if it had, and an error when nothing had any.
func (b *Broker) AcknowledgeEach(ctx context.Context, ref dms.GroupRef, kind dms.Kind, acks []dms.Ack) (refused []error, err error) {
	defer b.reportSettlement(ctx, ref, kind, time.Now(), func(s *dms.Settlement) { s.CountEach(acks, refused, err) })
	err = b.withGroup(ctx, ref, func(s *session, q *project.Queue) error {
		if len(acks) == 0 {
			return s.CheckExists(ctx, ref.Queue)
		}
		all := b.openAll(ref, kind, acks, time.Now())
		for _, kind := range []dms.Kind{kind, dms.Redriven} {
			run := good(all, func(e *entry) bool { return e.Kind == kind })
			if len(run) == 0 {
				continue
			}
			if _, err := s.settle(ctx, q, ref, run, false, true); err != nil {
				for _, e := range good(run, nil) {
					e.err = project.ToError(err)
				}
			}
			b.noteAcknowledged(ctx, good(run, nil), false)
		}
		refused = make([]error, len(all))
		for i, e := range all {
			refused[i] = e.err
		}
		if !slices.ContainsFunc(refused, func(err error) bool { return !errors.Is(err, &dms.Error{Code: dms.Unavailable}) }) {
			return refused[0]
		}
		return nil
	})
	return refused, err
}

// withGroup calls f with the session, queue and record of a group.
func (b *Broker) withGroup(ctx context.Context, ref dms.GroupRef, f func(*session, *project.Queue) error) error {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return err
	}
	defer release()
	q, err := s.Queue(ctx, ref.Queue)
	if err != nil {
		return err
	}
	if _, err := s.Group(ctx, q, ref.Group); err != nil {
		return err
	}
	return f(s, q)
}

// openAll opens all handles and finds out which are not good for this call.
func (b *Broker) openAll(ref dms.GroupRef, kind dms.Kind, acks []dms.Ack, now time.Time) []*entry {
	all := make([]*entry, len(acks))
	for i, a := range acks {
		r, err := b.sealer.Open(ref.Project, a.Handle)
		e := &entry{Receipt: r, Ack: a, index: i, good: r.Deadline}
		switch {
		case err != nil:
			e.err = dms.Wrap(dms.HandleInvalid, err)
		case r.Ref != ref:
			e.err = dms.Errorf(dms.HandleOfOther, "the receipt handle (handler) belongs to another queue or consumer group")
		case r.Kind != kind && !(kind == dms.Live && r.Kind == dms.Redriven):
			e.err = dms.Errorf(dms.HandleOfOtherKind, "message handlers and dead-letter handlers are not interchangeable")
		case now.After(r.Deadline.Add(home.ClocksApart)): // the home looks closer
			e.err = home.ErrHandleExpired
		case slices.ContainsFunc(all[:i], func(o *entry) bool { return o.Batch == r.Batch && o.Place == r.Place }):
			e.err = dms.Errorf(dms.HandleInvalid, "the handler appears twice in the request")
		}
		all[i] = e
	}
	return all
}

// refusal is the first reason for which an entry has no effect, and names its message.
func refusal(all []*entry) error {
	for _, e := range all {
		if own, ok := errors.AsType[*dms.Error](e.err); ok {
			named := *own
			named.At = dms.MessageAt(e.index)
			return &named
		}
		if e.err != nil {
			return e.err
		}
	}
	return nil
}

// good are the entries that nothing speaks against, and that have what is asked for.
func good(all []*entry, has func(*entry) bool) (some []*entry) {
	for _, e := range all {
		if e.err == nil && (has == nil || has(e)) {
			some = append(some, e)
		}
	}
	return some
}

// sameKind is how many entries from the front are of one kind.
func sameKind(all []*entry) int {
	for i, e := range all {
		if e.Kind != all[0].Kind {
			return i
		}
	}
	return len(all)
}

// settle has the home of the queue settle deliveries from one store up to a failure. Behind one,
// which stopped tells, all go back. With each, every delivery counts by itself.
func (s *session) settle(ctx context.Context, q *project.Queue, ref dms.GroupRef, run []*entry, stopped, each bool) (int, error) {
	w := home.SettleRequest{Group: ref.Group, Kind: run[0].Kind, Each: each, Stopped: stopped, All: settlementOf(run)}
	out, err := home.Ask(ctx, s.Homes, q, home.ToSettle, w)
	if err != nil {
		return 0, err
	}
	for i, e := range run {
		e.err = out.Refused[i].Error()
	}
	if each {
		return 0, nil
	}
	return out.Settled, refusal(run)
}

func settlementOf(run []*entry) []home.Delivery {
	all := make([]home.Delivery, len(run))
	for i, e := range run {
		all[i] = home.Delivery{Batch: e.Batch[:], Place: int(e.Place), Seq: e.Seq, Count: e.Deliveries, Gen: e.Gen, Until: e.good.UnixMilli(), Success: e.Success, Release: e.Released, Delay: e.Delay, Reason: e.Reason}
	}
	return all
}
