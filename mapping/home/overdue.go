package home

import (
	"context"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/project"
)

// A home reads each slot of delayed messages once, and again only if it is told to. It is not told by a node that dies after
// it has stored a message, nor by one that has not noticed yet that homes have taken over from an earlier version.

// overdueSearch finds a project's delayed messages that should be in their queues by now, and tells their homes.
type overdueSearch struct {
	s       *Homes
	from    time.Time // slots before it were searched; zero is that none was
	lastDue uint64    // up to which sequence those were searched that JetStream has made due
}

// advance searches what has become overdue since the last call that succeeded.
func (o *overdueSearch) advance(ctx context.Context) error {
	if !o.s.Delays.Load() {
		return nil
	}
	until := time.Now().Add(-dueLonger).Truncate(layout.SlotLength) // later slots may still get messages
	info, err := o.s.Info(ctx, layout.DelayStream, nil)
	if err != nil {
		return err
	}
	if info.State.Msgs == 0 {
		o.from = until
		return nil
	}
	last, err := o.tellHomes(ctx, layout.AllDue, o.lastDue, time.Time{})
	if err != nil {
		return err
	}
	o.lastDue = last
	if o.from.IsZero() && info.State.Msgs <= dueWhole && info.State.Bytes <= dueRead { // less work than hundreds of slots
		if _, err = o.tellHomes(ctx, layout.AllDelayed, 0, until); err == nil {
			o.from = until
		}
		return err
	}
	if o.from.IsZero() {
		o.from = info.State.FirstTime.Add(-clockSkew).Truncate(layout.SlotHour) // nothing is due long before it was stored
	}
	for o.from.Before(until) {
		length, filter := layout.SlotLength, layout.AllOfSlot(o.from)
		if o.from.Equal(o.from.Truncate(layout.SlotHour)) && until.Sub(o.from) >= layout.SlotHour {
			length, filter = layout.SlotHour, layout.AllOfHour(o.from)
		}
		if _, err := o.tellHomes(ctx, filter, 0, time.Time{}); err != nil {
			return err
		}
		o.from = o.from.Add(length)
	}
	return nil
}

// tellHomes tells of the messages that match, after a sequence, and returns the last sequence. Unless before is zero, they
// have to be due before it.
func (o *overdueSearch) tellHomes(ctx context.Context, filter string, after uint64, before time.Time) (uint64, error) {
	first := make(map[dms.QueueID]time.Time)
	last, err := o.s.readDelayed(ctx, filter, after+1, func(d *layout.DueMessage) {
		if !before.IsZero() && !d.Due.Before(before) {
			return
		}
		if due, ok := first[d.Queue]; !ok || d.Due.Before(due) {
			first[d.Queue] = d.Due
		}
	})
	if err != nil {
		return 0, err
	}
	for id, due := range first {
		q, err := o.s.Queue(ctx, id)
		if err == nil {
			_, err = Ask(ctx, o.s, q, ToDelay, DelayRequest{Due: due.UnixMilli(), Scheduled: filter == layout.AllDue})
		}
		if err != nil && !project.Has(err, dms.QueueNotFound) && !project.Unreadable(err) {
			return 0, err
		}
	}
	return last, nil
}
