package browse

import (
	"context"
	"slices"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/delay"
	"dms/mapping/domain"
	"dms/mapping/filter"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// locator finds one message. Lookups and filter tests share it, so that each can read whatever the other finds.
type locator struct {
	idSearch
	q      *store.Queue
	record *schema.Record
	req    domain.Locate
	trace  trace
}

func (s *Reader) newLocator(q *store.Queue, r *schema.Record, req domain.Locate, cursor LocateCursor) *locator {
	return &locator{
		idSearch: idSearch{s: s, id: req.ID, cursor: cursor}, q: q, record: r, req: req, trace: trace{id: req.ID, presence: domain.PresenceUnknown},
	}
}

func (l *locator) findID(ctx context.Context) error {
	if err := l.findMessage(ctx); err != nil {
		return err
	}
	return l.findLetters(ctx)
}

// findSequence finds a message in the queue, even if consumed, or else its dead letters and redriven copies.
func (l *locator) findSequence(ctx context.Context, seq uint64) error {
	t := &l.trace
	l.seq, t.seq = seq, seq
	err := l.readSource(ctx)
	if err == nil && !t.inQueue() {
		err = l.findLetters(ctx)
	}
	if err == nil && t.message.Payload == nil && l.unfinished { // the scan has not reached the oldest dead letters
		err = l.findFirstLetter(ctx)
	}
	if err == nil && t.message.Payload == nil {
		return errNoMessage(seq)
	}
	t.id = schema.IDOf(t.message)
	return err
}

// findFirstLetter reads a dead letter of the requested sequence by its NATS subject.
func (l *locator) findFirstLetter(ctx context.Context) error {
	for _, g := range l.record.Groups {
		at := schema.GroupGeneration{GroupRef: domain.GroupRef{QueueRef: l.q.Ref, Group: g.ID}}
		for _, at.Gen = range slices.Compact([]uint32{g.Freed, 0}) {
			m, err := l.s.Store.Account.Find(ctx, schema.DeadStream, map[string]any{"last_by_subj": schema.DeadSubject(at, l.seq)})
			if err == nil {
				l.trace.addLetter(m)
			} else if !jsclient.Absent(err) {
				return err
			}
		}
	}
	return nil
}

// Locate finds a message by its ID, which must be valid, and returns its outcome in each group of r.
func (s *Reader) Locate(ctx context.Context, q *store.Queue, r *schema.Record, req domain.Locate, cursor LocateCursor) (found domain.Location, err error) {
	l := s.newLocator(q, r, req, cursor)
	if err := l.findID(ctx); err != nil {
		return found, err
	}
	for _, g := range l.record.Groups {
		one, err := l.s.historyOf(ctx, l.q, g, l.trace)
		if err == nil && g.SQS && one.DeadLetterCopy != nil && !one.DeadLetterCopy.Confirmed {
			err = l.searchDeadQueue(ctx, &one)
		}
		if err != nil {
			return found, err
		}
		found.Groups = append(found.Groups, one)
	}
	found.Presence, found.Sequence, found.Message, found.Scanned = l.trace.presence, l.trace.seq, l.trace.describe(), l.scanned
	if found.Presence == domain.PresenceUnknown && l.unfinished {
		found.Next = l.cursor.encode(l.q.Ref.Queue, l.id)
	}
	return found, nil
}

// findMessage searches the delayed messages before the queue, because one may move into the queue during the search.
func (l *locator) findMessage(ctx context.Context) error {
	found, err := delay.Find(ctx, l.s.Store.Account, l.q.Ref.Queue, l.id)
	var delayed jsclient.Message
	isDelayed := len(found) > 0
	if err != nil {
		return err
	} else if isDelayed {
		delayed = found[len(found)-1]
	} else if cancelled, err := delay.WasCancelled(ctx, l.s.Store.Account, l.q.Ref.Queue, l.id); err != nil || cancelled {
		l.trace.presence = domain.PresenceCancelled
		return err
	}
	if m, _ := inDelay(delayed); !isDelayed || time.Until(m.Due) < coordinator.ClocksApart {
		if err := l.findInQueue(ctx); err != nil || l.trace.presence != domain.PresenceUnknown {
			return err
		}
	}
	if !isDelayed { // a forwarded delayed message is stored under a new ID, so scan for it
		v, err := l.s.view(ctx, l.q, domain.InDelay, "")
		if err != nil {
			return err
		}
		if delayed, isDelayed, err = l.newest(ctx, partDelayed, v); err != nil {
			return err
		}
	}
	if isDelayed {
		l.trace.presence, l.trace.message = domain.PresenceDelayed, delayed
	}
	return nil
}

func (l *locator) findInQueue(ctx context.Context) error {
	v, retained, err := l.s.readableView(ctx, l.q)
	if err != nil {
		return err
	}
	last := v.high
	m, found, err := l.newest(ctx, partQueue, v)
	if err == nil && !found && l.req.Cursor == "" {
		if l.trace.seq = sequenceOfID(l.q.Ref.Queue, l.id, last); l.trace.seq > 0 {
			l.trace.presence = domain.PresenceGone
			return l.readSource(ctx)
		}
		m, found, err = l.nearCreation(ctx, v)
	}
	if found {
		l.trace.setMessage(m, retained)
	}
	return err
}

// readSource reads the original message from the queue, at the sequence that was requested, or derived from its ID or dead letter.
func (l *locator) readSource(ctx context.Context) error {
	v, retained, err := l.s.readableView(ctx, l.q)
	if err != nil || l.trace.seq < v.low || l.trace.seq > v.high {
		return err
	}
	v.high = l.trace.seq
	got, err := (&walk{view: v}).read(ctx, l.trace.seq, 1)
	switch {
	case len(got) == 0:
	case l.id == "" || schema.HasID(got[0], l.id):
		l.trace.setMessage(got[0], retained)
	default: // a restored queue has reused the sequence for another message
		l.trace.seq = 0
	}
	return err
}

// findLetters searches the dead letters and redriven messages for the ID. If the message is still in the queue, it searches only after a
// redrive or a seek: otherwise the dead letter can be read by its NATS subject.
func (l *locator) findLetters(ctx context.Context) error {
	t := &l.trace
	moved := slices.ContainsFunc(l.record.Groups, func(g schema.Group) bool { return g.Redriven || g.Freed > 0 })
	if t.presence == domain.PresenceDelayed || t.presence == domain.PresenceCancelled || t.inQueue() && !moved {
		return nil
	}
	dead, err := l.s.view(ctx, l.q, domain.InDead, "")
	if err == nil && t.inQueue() && dead.low <= dead.high {
		l.cursor[partDead], l.cursor[partRedriven] = atNewest, atNewest
		err = dead.begin(ctx, domain.Peek{FromTime: schema.FirstStored(t.message).Add(-coordinator.ClocksApart)})
	}
	if err != nil {
		return err
	}
	redriven := *dead
	redriven.filter = schema.RedrivenQueueFilter(l.q.Ref.Queue)
	for part, v := range []*view{dead, &redriven} {
		if err := l.scan(ctx, partDead+part, v, t.addLetter); err != nil {
			return err
		}
	}
	if t.presence != domain.PresenceGone || t.seq == 0 {
		return nil
	}
	return l.readSource(ctx)
}

// searchDeadQueue searches the dead-letter queue for the message, to complete the SQS group's history when no outcome is recorded.
func (l *locator) searchDeadQueue(ctx context.Context, one *domain.GroupHistory) error {
	ref := one.DeadLetterCopy
	if l.req.MayRead == nil || !l.req.MayRead(ref.Queue) {
		return nil
	}
	q, err := l.s.Store.Queue(ctx, ref.Queue)
	if err != nil {
		return err
	}
	v, _, err := l.s.readableView(ctx, q)
	if err != nil {
		return err
	}
	if l.trace.presence != domain.PresenceUnknown {
		l.cursor[partDeadQueue] = atNewest
	}
	err = l.scan(ctx, partDeadQueue, v, func(m jsclient.Message) bool {
		from, failures := schema.FailedElsewhere(m)
		if from != l.q.Name || l.trace.inQueue() && schema.IDOf(m) != schema.IDOf(l.trace.message) {
			return true
		}
		one.Outcome, one.Failed, ref.ID, ref.Confirmed = domain.OutcomeDeadLettered, failures, schema.IDOf(m), true
		return false
	})
	switch {
	case ref.Confirmed && l.trace.presence == domain.PresenceUnknown:
		l.trace.presence = domain.PresenceGone
	case !ref.Confirmed && v.low > v.high:
		one.DeadLetterCopy = nil
	}
	return err
}

// readableView returns a view of all stored messages of a queue, and the RetainedRange that identifies the consumed ones.
func (s *Reader) readableView(ctx context.Context, q *store.Queue) (*view, coordinator.RetainedRange, error) {
	info, err := s.Store.Streams.PresentInfo(ctx, q.Ref.Queue)
	if err != nil {
		return nil, coordinator.RetainedRange{}, err
	}
	c, err := s.Coordinators.ContentsOf(ctx, q)
	if err != nil {
		return nil, coordinator.RetainedRange{}, err
	}
	retained, first := c.RetainedRange, max(info.State.FirstSeq, 1)
	v := &view{s: s, q: q, stream: schema.StreamName(q.Ref.Queue), filter: ">", low: first, high: max(info.State.LastSeq, c.Removed), contents: c}
	v.contents.Removed, v.contents.Copies = min(c.Removed, first-1), c.Copies.Within(1, first-1)
	if len(v.contents.Copies) > 0 {
		v.low = v.contents.Copies[0][0]
	}
	return v, retained, nil
}

// MessageToTest returns the message for a filter dry run: a stored one, or the caller's sample with the current time, no ID and sequence 0.
func (s *Reader) MessageToTest(ctx context.Context, q *store.Queue, r *schema.Record, test domain.FilterTest) (filter.Message, error) {
	if test.Sequence == 0 && test.ID == "" {
		return filter.Message{Sent: time.Now(), MessageTags: test.Message.MessageTags, Payload: test.Message.Payload}, nil
	}
	l := s.newLocator(q, r, domain.Locate{ID: test.ID}, firstCursor())
	if test.ID == "" {
		err := l.findSequence(ctx, test.Sequence)
		return l.trace.filterable(), err
	}
	err := l.findID(ctx)
	switch {
	case err != nil, l.trace.message.Payload != nil:
	case l.unfinished:
		err = errcode.Errorf(errcode.MessageNotFound, "message %s is not among the newest %d: look it up by its ID, and test its sequence", test.ID, MaxScanned)
	default:
		err = errcode.Errorf(errcode.MessageNotFound, "the queue does not store message %s: it has expired, was consumed or purged, or was sent to another queue", test.ID)
	}
	return l.trace.filterable(), err
}

func errNoMessage(seq uint64) error {
	return errcode.Errorf(errcode.MessageNotFound, "the queue has no message %d: it has expired, was consumed or purged, or was never sent", seq)
}
