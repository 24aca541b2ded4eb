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
// A Mover reads a slot again only after a Notice. There is none if the sending node fails after it has stored the message.
type OverdueScanner struct {
	Storage Storage
	Warn    Logger
	// Notify delivers a notice to the queue's Mover, on any node.
	Notify func(context.Context, domain.QueueID, Notice) error

	from time.Time // earlier slots have been scanned; zero before the first scan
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
	if o.from.IsZero() && info.State.Msgs <= maxBulkRead && info.State.Bytes <= readBytes { // cheaper than hundreds of slots
		if err = o.report(ctx, schema.AllDelayed, until); err == nil {
			o.from = until
		}
		return err
	}
	if o.from.IsZero() {
		from, err := earliestDue(ctx, o.Storage, schema.AllDelayed, info.State.FirstTime)
		if err != nil {
			return err
		}
		o.from = from
	}
	for o.from.Before(until) {
		length, filter := schema.SlotLength, schema.AllOfSlot(o.from)
		if o.from.Equal(o.from.Truncate(schema.SlotHour)) && until.Sub(o.from) >= schema.SlotHour {
			length, filter = schema.SlotHour, schema.AllOfHour(o.from)
		}
		if err := o.report(ctx, filter, time.Time{}); err != nil {
			return err
		}
		o.from = o.from.Add(length)
	}
	return nil
}

// report notifies the queues of the matching messages. Unless dueBefore is zero, it ignores messages that are due then or later.
func (o *OverdueScanner) report(ctx context.Context, filter string, dueBefore time.Time) error {
	first := make(map[domain.QueueID]time.Time)
	_, err := scan(ctx, o.Storage, o.Warn, filter, 1, func(d *schema.DueMessage) {
		if !dueBefore.IsZero() && !d.Due.Before(dueBefore) {
			return
		}
		if due, ok := first[d.Queue]; !ok || d.Due.Before(due) {
			first[d.Queue] = d.Due
		}
	})
	if err != nil {
		return err
	}
	for id, due := range first {
		err := o.Notify(ctx, id, Notice{Due: due.UnixMilli()})
		if err != nil && !store.Has(err, errcode.QueueNotFound) && !store.Unreadable(err) {
			return err
		}
	}
	return nil
}
