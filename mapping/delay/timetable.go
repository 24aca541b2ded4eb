package delay

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sort"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// timetable holds a queue's delayed messages that are due soon, and tracks which slots were read. One goroutine owns it.
type timetable struct {
	config   *Config
	from     time.Time // all earlier slots are empty
	waiting  []*schema.DueMessage
	size     int                  // bytes of the headers and payloads in waiting
	purged   uint64               // all slots are empty up to this sequence
	slots    map[time.Time]uint64 // the last sequence read from each slot that has not ended, by its start
	hours    map[time.Time]uint64 // the same for hours that were read at once
	knownDue time.Time            // when some stored message is due; until then the queue has delayed messages
	failing  bool                 // batches are small, so that a FIFO queue of an almost full project takes them

	budget    budget
	decisions decisions
}

func newTimetable(c *Config, from time.Time) timetable {
	return timetable{config: c, from: from, slots: make(map[time.Time]uint64), hours: make(map[time.Time]uint64)}
}

func (t *timetable) queue() domain.QueueID { return t.config.Queue.Ref.Queue }

// move moves the messages that are due. It returns when to call it again, or the zero time if no messages are left.
func (t *timetable) move(ctx context.Context) (next time.Time, err error) {
	now := time.Now()
	ahead := now.Truncate(schema.SlotLength).Add(2 * schema.SlotLength)
	if err := t.load(ctx, now, ahead); err != nil {
		return next, err
	}
	due := sort.Search(len(t.waiting), func(i int) bool { return t.waiting[i].Due.After(now) })
	for t.arrange(due); due > 0; {
		n := t.batchOf(t.waiting[:due])
		if err := t.config.transfer(ctx, func() error { return t.store(ctx, t.waiting[:n]) }); err != nil {
			t.failing = true
			t.waiting = slices.DeleteFunc(t.waiting, func(d *schema.DueMessage) bool { return d.Removed })
			return next, err
		}
		clear(t.waiting[:n])
		t.waiting, due = t.waiting[n:], due-n
		if due > 0 && t.waiting[0].Due.Unix() == now.Unix() && time.Now().Unix() > now.Unix() {
			break // the rest of this second has fallen due, and completes the buckets
		}
	}
	if t.failing = false; t.budget.overflow == nil {
		t.from = now.Truncate(schema.SlotLength)
	} else if len(t.waiting) == 0 {
		t.rewind()
		return now, nil
	}
	next = ahead.Add(-schema.SlotLength) // when the slot after the next is read
	if len(t.waiting) > 0 {
		if t.waiting[0].Due.Before(next) {
			next = t.waiting[0].Due
		}
		return next, nil
	}
	// Check for further messages in this hour, and then for any.
	s := t.config.Storage
	if m, err := s.Next(ctx, schema.DelayStream, schema.DelayHour(t.queue(), now), 1); err != nil || m != nil {
		return next, err
	}
	if t.knownDue.Before(ahead) {
		m, err := s.Next(ctx, schema.DelayStream, schema.DelayFilter(t.queue()), 1)
		if err != nil || m == nil {
			return time.Time{}, err
		}
		if d, err := schema.NewDueMessage(*m); err == nil {
			t.knownDue = d.Due
		}
	}
	return slices.MaxFunc([]time.Time{next, now.Truncate(schema.SlotHour).Add(schema.SlotHour - schema.SlotLength)}, time.Time.Compare), nil
}

// batchOf returns how many of the messages to move at once. It avoids splitting a bucket.
func (t *timetable) batchOf(due []*schema.DueMessage) (n int) {
	latest := slices.MaxFunc(due[:min(len(due), batchSize)], compareDue).Due
	isLater := func(d *schema.DueMessage) bool { return d.Due.After(latest) }
	for size, deletes := int32(0), 0; n < min(len(due), batchSize) && size < batchBytes && deletes < maxDeletes; n++ {
		if size += due[n].Size; t.failing || due[n].Whole == nil || slices.ContainsFunc(*due[n].Whole, isLater) {
			deletes++
		}
	}
	for n > schema.BucketSize && n < len(due) && firstSeq(due[n]) == firstSeq(due[n-1]) {
		n--
	}
	return n
}

// load reads the messages that are due before until. An hour that has ended, or has few messages, is read at once.
func (t *timetable) load(ctx context.Context, now, until time.Time) error {
	queue := t.queue()
	t.updateBudget()
	defer t.sort()
	maps.DeleteFunc(t.hours, func(hour time.Time, _ uint64) bool { return hour.Add(2 * schema.SlotHour).Before(now) })
	for at := t.from; at.Before(until); {
		hour := at.Truncate(schema.SlotHour)
		length, filter, read := schema.SlotLength, schema.DelaySlot(queue, at), t.slots
		if at.Equal(hour) {
			whole, err := t.readsWholeHour(ctx, hour, now)
			if err != nil {
				return err
			}
			if whole {
				length, filter, read = schema.SlotHour, schema.DelayHour(queue, at), t.hours
			}
		}
		seq, err := scan(ctx, t.config.Storage, t.config.Warn, filter, max(read[at], t.hours[hour], t.purged)+1, t.add)
		if err != nil {
			return err
		}
		if end := at.Add(length); end.After(now) || t.budget.overflow != nil {
			read[at] = seq
		} else {
			delete(read, at) // it will be empty if it is read again
		}
		at = at.Add(length)
	}
	return nil
}

func (t *timetable) readsWholeHour(ctx context.Context, hour, now time.Time) (bool, error) {
	if !hour.Add(schema.SlotHour).After(now) {
		return true, nil
	}
	n, err := t.config.Storage.Count(ctx, schema.DelayStream, schema.DelayHour(t.queue(), hour), 1)
	return n <= maxBulkRead, err
}

// store publishes messages, and then deletes them from the delay stream. They keep their IDs, so a crash in between duplicates none.
func (t *timetable) store(ctx context.Context, batch []*schema.DueMessage) error {
	c := t.config
	if err := t.fetch(ctx, batch); err != nil {
		return err
	}
	pending := slices.DeleteFunc(slices.Clone(batch), func(d *schema.DueMessage) bool { return d.Moved || d.Payload == nil })
	if err := t.decisions.decide(ctx, c.Storage, pending); err != nil {
		return err
	}
	pending = slices.DeleteFunc(pending, func(d *schema.DueMessage) bool { return d.Cancelled })
	out := make([]*store.Outgoing, len(pending))
	for i, d := range pending {
		out[i] = &store.Outgoing{Message: d.InQueue()}
	}
	results, err := c.Storage.Publish(ctx, c.Queue, store.Batch{Messages: out, Strategy: store.Together})
	for i, d := range pending {
		d.Moved = results[i].Stored
		err = cmp.Or(err, results[i].Err)
	}
	c.OnStored(t.queue(), results)
	failed := remove(ctx, c.Storage, batch)
	for _, d := range batch {
		if d.Removed = failed == nil && (!isNeeded(d) || d.Payload == nil); d.Removed { // without a payload, the leader lacks it
			d.Message, d.PackedHeader = jsclient.Message{Seq: d.Seq}, nil // its bucket refers to it
		}
	}
	return errors.Join(err, failed)
}

// fetch unpacks the headers, and reads the messages that were not kept in memory.
func (t *timetable) fetch(ctx context.Context, batch []*schema.DueMessage) (err error) {
	var missing []uint64
	for _, d := range batch {
		if time.Since(d.Due) > schema.TombstoneTTL/2 { // as after a freeze: it may be cancelled, and its tombstone gone
			d.Payload = nil
		}
		if d.Payload == nil {
			missing = append(missing, d.Seq)
		} else if d.Header == nil {
			if d.Header, err = nats.DecodeHeadersMsg(d.PackedHeader); err != nil {
				return err
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	got, err := t.config.ReadBySeq(ctx, schema.DelayStream, schema.DelayFilter(t.queue()), missing)
	if err != nil {
		return err
	}
	slices.SortFunc(got, func(a, b jsclient.Message) int { return cmp.Compare(a.Seq, b.Seq) })
	for _, d := range batch {
		if i := sort.Search(len(got), func(i int) bool { return got[i].Seq >= d.Seq }); d.Payload == nil && i < len(got) && got[i].Seq == d.Seq {
			d.Header, d.Subject = got[i].Header, got[i].Subject
			d.Payload = append([]byte{}, got[i].Payload...) // never nil, which means purged
		}
	}
	return nil
}
