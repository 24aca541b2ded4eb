package delay

import (
	"context"
	"errors"
	"slices"
	"time"
	"uuid"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// The order of the delay stream decides between a cancellation and a move, so neither depends on a coordinator. A mover stores the seal
// of a message's due second, and then reads the tombstones before it. JetStream accepts a tombstone only while that seal is absent.
// Seals expire, so a message that is due gets no tombstone either.

const (
	// sendSkew is how much earlier than the time in its ID a message is looked for first.
	sendSkew = 250 * time.Millisecond
	// nearMessages and nearBytes limit a read of the messages that follow one of a run.
	nearMessages, nearBytes = 128, 128 << 10
	// conflictPause is about one write: JetStream checks one tombstone for each seal at a time.
	conflictPause = 2 * time.Millisecond
)

var (
	errTooLate    = errcode.Errorf(errcode.TooLate, "too late to cancel: the message is due, and is being delivered")
	errNotDelayed = errcode.Errorf(errcode.TooLate, "too late to cancel: the message is already due, or was purged, or is not a delayed message of this queue")
	errSealUnread = jsclient.MarkTransient(errors.New("the responding leader lacks a committed seal"))
)

// decisions holds what is known of a queue's seals and tombstones in one period.
type decisions struct {
	filter    string
	read      uint64          // all entries up to this sequence are known
	sealed    map[int64]bool  // by Unix second; the tombstones of these are final
	cancelled map[string]bool // by schema.CancelKey
}

// decide seals the due times of the messages, which are in order, and sets Cancelled for those that have a tombstone.
func (c *decisions) decide(ctx context.Context, s Storage, all []*schema.DueMessage) error {
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].Due.Truncate(schema.Period).Equal(all[0].Due.Truncate(schema.Period)) {
			n++
		}
		if filter := schema.Decisions(all[0].Queue, all[0].Due); filter != c.filter {
			*c = decisions{filter: filter, sealed: make(map[int64]bool), cancelled: make(map[string]bool)}
		}
		if err := c.seal(ctx, s, all[:n]); err != nil {
			return err
		}
		for _, d := range all[:n] {
			d.Cancelled = c.cancelled[schema.CancelKey(d.Message)]
		}
		all = all[n:]
	}
	return nil
}

// seal stores the missing seals of messages of the period. It reads until it has seen them, so a stale replica cannot hide a tombstone.
func (c *decisions) seal(ctx context.Context, s Storage, all []*schema.DueMessage) error {
	var writes panics.Group
	seqs := make([]uint64, len(all))
	for i, d := range all {
		if !c.sealed[d.Due.Unix()] && (i == 0 || d.Due.Unix() != all[i-1].Due.Unix()) {
			writes.Go(func() (err error) {
				seqs[i], err = s.Append(ctx, schema.Seal(d.Queue, d.Due), uuid.New().String())
				return err
			})
		}
	}
	if err := writes.Wait(); err != nil {
		return err
	}
	for i, seq := range seqs {
		for c.read < seq {
			got, err := s.ScanToEnd(ctx, schema.DelayStream, c.filter, c.read+1, readSize, readBytes)
			if err != nil {
				return err
			} else if len(got) == 0 {
				return errSealUnread
			}
			for _, m := range got {
				if c.read = m.Seq; schema.CancelKey(m) != "" {
					c.cancelled[schema.CancelKey(m)] = true
				}
			}
		}
		c.sealed[all[i].Due.Unix()] = true
	}
	return nil
}

// A Canceller cancels the delayed messages of a node's projects.
type Canceller struct {
	// tombstones lets one request at a time store a tombstone for a seal. JetStream would reject the others.
	tombstones jsclient.Turns[sealKey]
	hints      *hints
}

type sealKey struct {
	queue domain.QueueRef
	due   int64 // Unix second
}

func NewCanceller() *Canceller { return &Canceller{hints: newHints()} }

// Cancel removes a delayed message. If it returns nil, the message is never delivered. After errcode.TooLate it is not cancelled.
func (c *Canceller) Cancel(ctx context.Context, p *store.Project, queue domain.QueueID, id domain.MessageID) error {
	return c.CancelFrom(ctx, p, queue, id, "")
}

// CancelFrom is Cancel. Unless sender is "", it treats a message with another domain.Message.Sender as missing.
func (c *Canceller) CancelFrom(ctx context.Context, p *store.Project, queue domain.QueueID, id domain.MessageID, sender string) error {
	for confirmed := false; ; confirmed = true {
		found, err := findDelayed(ctx, p.Account, queue, id, c.hints)
		found = slices.DeleteFunc(found, func(m jsclient.Message) bool { return sender != "" && schema.LineageOf(m).Sender != sender })
		for _, m := range found {
			if err == nil {
				err = c.cancel(ctx, p, m)
			}
		}
		if err != nil || len(found) > 0 {
			return err
		}
		if cancelled, err := WasCancelled(ctx, p.Account, queue, id); err != nil || cancelled {
			return err
		}
		if confirmed {
			break
		}
		if err := p.Account.ConfirmLeader(ctx, schema.DelayStream); err != nil && !jsclient.NoStream(err) {
			return err
		}
	}
	if run, ok := schema.RunOf(id); ok && time.Until(run.Period) > 0 {
		return errcode.Errorf(errcode.MessageNotFound, "the queue has no delayed message %s: it was purged, cancelled over 24h ago, or sent to another queue", id)
	}
	return errNotDelayed
}

// storeTombstone sets d.Cancelled, unless the message is due or sealed.
func (c *Canceller) storeTombstone(ctx context.Context, p *store.Project, d *schema.DueMessage) error {
	end, err := c.tombstones.Take(ctx, sealKey{domain.QueueRef{Project: p.ID, Queue: d.Queue}, d.Due.Unix()})
	if err != nil {
		return err
	}
	defer end()
	for !d.Cancelled && time.Now().Before(d.Due) {
		_, err := StorageOf(p).Append(ctx, d.Tombstone(), "cancel-"+string(d.Queue)+schema.CancelKey(d.Message))
		if d.Cancelled = err == nil; jsclient.Code(err) == jsclient.CodeWrongSequence {
			break
		} else if err != nil && (!jsclient.WrongSequence(err) || !tick.Sleep(ctx, conflictPause)) {
			return errcode.Wrap(errcode.Unavailable, err)
		}
	}
	return nil
}

func (c *Canceller) cancel(ctx context.Context, p *store.Project, m jsclient.Message) error {
	d, err := schema.NewDueMessage(m)
	if err == nil {
		err = c.storeTombstone(ctx, p, d)
	}
	if err != nil {
		return err
	}
	s := StorageOf(p)
	if !d.Cancelled { // the seal also shuts out the tombstone of an earlier request that is still in flight
		if err := new(decisions).decide(ctx, s, []*schema.DueMessage{d}); err != nil {
			return err
		}
	}
	if !d.Cancelled {
		return errTooLate
	}
	return s.Remove(ctx, schema.DelayStream, []uint64{d.Seq})
}

// Find returns a queue's delayed messages with an ID. There are several only if a request was repeated after its Idempotency-Key expired.
func Find(ctx context.Context, a *jsclient.Account, queue domain.QueueID, id domain.MessageID) ([]jsclient.Message, error) {
	return findDelayed(ctx, a, queue, id, nil)
}

func findDelayed(ctx context.Context, a *jsclient.Account, queue domain.QueueID, id domain.MessageID, known *hints) ([]jsclient.Message, error) {
	return find(ctx, a, id, known, func(r schema.Run) string { return r.Filter(queue) }, schema.DelayedWithID(queue, id)...)
}

// WasCancelled reports whether a message has a tombstone. That is final only if the message is gone as well.
func WasCancelled(ctx context.Context, a *jsclient.Account, queue domain.QueueID, id domain.MessageID) (bool, error) {
	found, err := find(ctx, a, id, nil, func(r schema.Run) string { return r.Tombstones(queue) }, schema.TombstonesWithID(queue, id))
	return slices.ContainsFunc(found, func(m jsclient.Message) bool { return schema.Identifies(m, time.Now()) }), err
}

// find searches the subject of the ID's run, and then the ID's own. A run can span many storage blocks, so the search begins at the
// send time. That is only a hint: clocks differ, and the restore of a queue changes the times. If known is not nil, the search
// first tries the sequence from there, and adds those of the other messages that it reads.
func find(ctx context.Context, a *jsclient.Account, id domain.MessageID, known *hints, ofRun func(schema.Run) string, own ...string) (found []jsclient.Message, _ error) {
	search := func(filter string, from uint64, all bool) error {
		for all || len(found) == 0 {
			got, err := a.ScanToEnd(ctx, schema.DelayStream, filter, from, 1, 1) // for a filtered batch, JetStream would count the rest
			if jsclient.NoStream(err) {
				break
			} else if len(got) == 0 {
				return err
			}
			subject, queue := got[0].Subject, schema.QueueInSubject(got[0].Subject) // a tombstone has no queue
			if schema.IDOf(got[0]) != id {                                          // the rest of a run often follows closely
				more, _ := a.Scan(ctx, schema.DelayStream, ">", got[0].Seq+1, nearMessages, nearBytes) // only a shortcut
				got = append(got, more...)
			}
			for _, m := range got {
				if from = m.Seq + 1; schema.IDOf(m) == id && (m.Subject == subject || queue != "" && schema.QueueInSubject(m.Subject) == queue) {
					found = append(found, m)
				} else {
					known.add(m)
				}
			}
		}
		return nil
	}
	if run, ok := schema.RunOf(id); ok {
		if seq, ok := known.take(id); ok {
			if err := search(ofRun(run), seq, false); err != nil || len(found) > 0 {
				return found, err
			}
		}
		first, err := a.Find(ctx, schema.DelayStream, map[string]any{"start_time": run.Sent.Add(-sendSkew).UTC(), "next_by_subj": ofRun(run)})
		if err != nil && !jsclient.Absent(err) {
			return nil, err
		}
		for _, from := range []uint64{max(first.Seq, 1), 1} {
			if err := search(ofRun(run), from, false); err != nil || len(found) > 0 {
				return found, err
			}
		}
	}
	for _, filter := range own {
		if err := search(filter, 1, true); err != nil {
			return found, err
		}
	}
	return found, nil
}
