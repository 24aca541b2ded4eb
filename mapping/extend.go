package mapping

import (
	"context"
	"time"

	"dms/mapping/dms"
	"dms/mapping/home"
	"dms/mapping/project"
)

// Extend gives deliveries more time, counted from now, and returns a handle for each that
// is good until then. The earlier handles stay good for as long as they were. Nothing is
// extended when one of the handles is not good, or when it would be outstanding for longer
// than dms.MaxHold in all.
func (b *Broker) Extend(ctx context.Context, ref dms.GroupRef, kind dms.Kind, wanted []dms.Extend) ([]dms.Handle, error) {
	handles := make([]dms.Handle, len(wanted))
	err := b.withGroup(ctx, ref, func(s *session, q *project.Queue) error {
		if len(wanted) == 0 {
			return s.CheckExists(ctx, ref.Queue)
		}
		now := time.Now()
		all, err := b.extended(ref, kind, wanted, now)
		if err != nil {
			return err
		}
		if err := s.extend(ctx, q, ref, all); err != nil {
			return project.ToError(err)
		}
		b.noteExtended(all)
		for i, e := range all {
			handles[i] = b.sealer.Seal(e.Receipt)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return handles, nil
}

// extended opens the handles and gives each its new deadline.
func (b *Broker) extended(ref dms.GroupRef, kind dms.Kind, wanted []dms.Extend, now time.Time) ([]*entry, error) {
	acks := make([]dms.Ack, len(wanted))
	for i, w := range wanted {
		if w.AckWait < 0 || w.AckWait > dms.MaxHold {
			return nil, &dms.Error{Code: dms.BadAckWait, At: dms.MessageAt(i)}
		}
		acks[i].Handle = w.Handle
	}
	all := b.openAll(ref, kind, acks, now)
	for _, e := range good(all, nil) {
		if e.Kind != all[0].Kind {
			e.err = dms.Errorf(dms.HandleOfOtherKind, "handlers of redriven messages must be extended in a separate request")
		}
		e.Deadline = now.Add(wanted[e.index].AckWait).Truncate(time.Millisecond)
	}
	return all, refusal(all)
}

// extend gives deliveries the times in their receipts.
func (s *session) extend(ctx context.Context, q *project.Queue, ref dms.GroupRef, all []*entry) error {
	x := home.ExtendRequest{Group: ref.Group, Kind: all[0].Kind, All: settlementOf(all)}
	for i, e := range all {
		x.Until = append(x.Until, e.Deadline.UnixMilli())
		x.All[i].Success = true
	}
	out, err := home.Ask(ctx, s.Homes, q, home.ToExtend, x)
	if err != nil {
		return err
	}
	for i, e := range all {
		e.err = out.Refused[i].Error()
	}
	return refusal(all)
}
