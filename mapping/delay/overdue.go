package delay

import (
	"context"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

// An OverdueScanner finds a project's delayed messages that should be in their queues by now.
//
// A Mover reads a slot again only after a Notice. There is none if the sending node fails after it has stored the message,
// or does not serve groups yet.
type OverdueScanner struct {
	Storage Storage
	Warn    Logger
	// Notify delivers a notice to the queue's Mover, on any node.
	Notify func(context.Context, domain.QueueID, Notice) error

	from          time.Time // earlier slots have been scanned; zero before the first scan
	lastScheduled uint64    // the last scanned sequence among the messages that JetStream has made due
}

// Scan reports the messages that have become overdue since the last successful call.
func (o *OverdueScanner) Scan(ctx context.Context) error {
	until := time.Now().Add(-arrivalWindow).Truncate(schema.SlotLength) // later slots may still get messages
	info, err := o.Storage.Info(ctx, schema.DelayStream, nil)
	if err != nil {
		return err
	}
	if info.State.Msgs == 0 {
		o.from = until
		return nil
	}
	last, err := o.report(ctx, schema.AllDue, o.lastScheduled, time.Time{})
	if err != nil {
		return err
	}
	o.lastScheduled = last
	if o.from.IsZero() && info.State.Msgs <= maxBulkRead && info.State.Bytes <= readBytes { // cheaper than hundreds of slots
		if _, err = o.report(ctx, schema.AllDelayed, 0, until); err == nil {
			o.from = until
		}
		return err
	}
	if o.from.IsZero() {
		o.from = earliestDue(info.State.FirstTime)
	}
	for o.from.Before(until) {
		length, filter := schema.SlotLength, schema.AllOfSlot(o.from)
		if o.from.Equal(o.from.Truncate(schema.SlotHour)) && until.Sub(o.from) >= schema.SlotHour {
			length, filter = schema.SlotHour, schema.AllOfHour(o.from)
		}
		if _, err := o.report(ctx, filter, 0, time.Time{}); err != nil {
			return err
		}
		o.from = o.from.Add(length)
	}
	return nil
}

// report notifies the queues of the matching messages after a sequence, and returns the last sequence. Unless dueBefore is
// zero, it ignores messages that are due then or later.
func (o *OverdueScanner) report(ctx context.Context, filter string, after uint64, dueBefore time.Time) (uint64, error) {
	first := make(map[domain.QueueID]time.Time)
	last, err := scan(ctx, o.Storage, o.Warn, filter, after+1, func(d *schema.DueMessage) {
		if !dueBefore.IsZero() && !d.Due.Before(dueBefore) {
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
		err := o.Notify(ctx, id, Notice{Due: due.UnixMilli(), Scheduled: filter == schema.AllDue})
		if err != nil && !store.Has(err, errcode.QueueNotFound) && !store.Unreadable(err) {
			return 0, err
		}
	}
	return last, nil
}
