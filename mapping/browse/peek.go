package browse

import (
	"context"
	"slices"
	"strconv"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/filter"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"
)

// Cost limits for one peek. A peek that reaches a limit returns a cursor, so that the next request can continue the scan.
const (
	MaxScanned        = 20_000                // limit on messages scanned
	peekBytes         = 64 << 20              // limit on bytes scanned
	peekResponseBytes = 4 << 20               // limit on payload bytes returned
	peekTime          = 2 * time.Second       // limit on scan time
	BatchMessages     = 250                   // messages per stream read
	BatchBytes        = 2 << 20               // bytes per stream read
	maxScanWindow     = uint64(1) << 20       // most sequences that one step of a newest-first scan covers
	initialScanWindow = uint64(BatchMessages) // most sequences that the first step of a newest-first scan covers
)

type view struct {
	s         *Reader
	q         *store.Queue
	stream    string
	filter    string
	low       uint64               // the first sequence of the range
	high      uint64               // the last sequence of the range; less than low if the range is empty
	last      uint64               // the stream's last sequence when the view was taken
	contents  coordinator.Contents // which messages users can see; set only when viewing the queue's own stream
	describe  func(jsclient.Message) (domain.Peeked, bool)
	cursors   map[domain.GroupID]*coordinator.Progress // each group's cached progress through its dead letters
	held      *holding                                 // nil unless it views the dead letters in a dead-letter queue
	settledBy []coordinator.Progress                   // of every group, if the view omits the messages that all of them have settled
	part      uint64                                   // the bits that identify the view in a cursor
}

// view returns the current sequence range of a source, such as the queue or its dead letters.
func (s *Reader) view(ctx context.Context, q *store.Queue, source domain.Source, group domain.GroupID) (*view, error) {
	v := &view{s: s, q: q, stream: schema.StreamName(q.Ref.Queue), filter: ">", describe: inQueue, cursors: make(map[domain.GroupID]*coordinator.Progress)}
	switch source {
	case domain.InDead:
		v.stream, v.filter, v.describe = schema.DeadStream, schema.DeadQueueFilter(q.Ref.Queue), InDead
		if group != "" {
			v.filter = schema.DeadFilter(domain.GroupRef{QueueRef: q.Ref, Group: group})
		}
	case domain.InDelay:
		v.stream, v.filter, v.describe = schema.DelayStream, schema.DelayFilter(q.Ref.Queue), inDelay
	}
	if v.stream != schema.StreamName(q.Ref.Queue) {
		// Shared streams outlive the queue, so check that no other node has deleted it.
		if _, err := s.Store.ExistingQueue(ctx, q.Ref); err != nil {
			return nil, err
		}
	}
	var g schema.Group
	if group != "" {
		var err error
		if g, err = s.Store.Group(ctx, q, group); err != nil {
			return nil, err
		}
	}
	info, err := s.Store.Account.Info(ctx, v.stream, nil)
	if jsclient.NoStream(err) && v.stream != schema.StreamName(q.Ref.Queue) {
		v.low, v.high = 1, 0 // the stream was never created, so the view is empty
		return v, nil
	}
	if jsclient.NoStream(err) { // an idle, empty queue has no stream while it hibernates
		info, err = s.Store.Streams.PresentInfo(ctx, q.Ref.Queue)
	}
	if err != nil {
		return nil, err
	}
	if v.stream == schema.StreamName(q.Ref.Queue) {
		if v.contents, err = s.Coordinators.ContentsOf(ctx, q); err != nil {
			return nil, err
		}
		info.State = v.contents.Visible(info.State)
	}
	v.low, v.high, v.last = max(info.State.FirstSeq, 1), info.State.LastSeq, info.State.LastSeq
	switch {
	case source.NeedsGroup():
		return v, s.narrow(ctx, v, q, g, source)
	case group != "": // the dead letters of one group
		c, err := v.cursor(ctx, group)
		v.low = max(v.low, c.Floor+1)
		return v, err
	}
	return v, nil
}

// cursor returns a group's progress through its dead letters. Peek needs it because acknowledged dead letters remain stored.
func (v *view) cursor(ctx context.Context, group domain.GroupID) (*coordinator.Progress, error) {
	if c, ok := v.cursors[group]; ok {
		return c, nil
	}
	c, err := v.s.Coordinators.ProgressOf(ctx, v.q, domain.GroupRef{QueueRef: v.q.Ref, Group: group}, domain.Dead)
	if err == nil {
		v.cursors[group] = &c
	}
	return &c, err
}

// settled reports whether m is a dead letter that was acknowledged, or has left its dead-letter queue.
func (v *view) settled(ctx context.Context, m domain.Peeked) (bool, error) {
	switch {
	case v.held != nil:
		return v.leftHolder(ctx, m.Sequence)
	case len(v.settledBy) > 0:
		return v.settledByAll(m.Sequence), nil
	case v.stream != schema.DeadStream || m.Dead == nil:
		return false, nil
	}
	c, err := v.cursor(ctx, m.Dead.Group)
	return err == nil && c.Settled(m.Sequence), err
}

// omitSettled makes a view of the queue omit the messages that every group has settled.
func (v *view) omitSettled(ctx context.Context) error {
	r, err := v.s.Store.FreshRecord(ctx, v.q)
	if err != nil {
		return err
	}
	for _, g := range r.Groups {
		p, err := v.s.Coordinators.ProgressOf(ctx, v.q, domain.GroupRef{QueueRef: v.q.Ref, Group: g.ID}, domain.Live)
		if err != nil {
			return err
		}
		v.settledBy = append(v.settledBy, p)
	}
	return nil
}

// addSQSFailures adds the failed attempts to a view of the queue, if SQS clients receive from it.
func (v *view) addSQSFailures(ctx context.Context) error {
	r, err := v.s.Store.RecordOf(ctx, v.q)
	if err != nil || r.SQSGroup() == nil || v.low > v.high {
		return err
	}
	p, err := v.s.Coordinators.ProgressOf(ctx, v.q, domain.GroupRef{QueueRef: v.q.Ref, Group: r.SQSGroup().ID}, domain.Live)
	v.describe = func(f jsclient.Message) (domain.Peeked, bool) {
		m, ok := inQueue(f)
		m.Failures = p.View(f.Seq).Failures
		return m, ok
	}
	return err
}

// settledByAll also counts a message as settled if a group's truncated progress leaves that open.
func (v *view) settledByAll(seq uint64) bool {
	pending := func(p coordinator.Progress) bool { return !p.Settled(seq) && (p.Covers(seq) || seq > p.Read) }
	return len(v.settledBy) > 0 && !slices.ContainsFunc(v.settledBy, pending)
}

// includes reports whether a message belongs in the result of p on the named queue: it matches the search, and is not settled.
func (v *view) includes(ctx context.Context, named domain.QueueID, p domain.Peek, m domain.Peeked, wanted *filter.Filter, failures *domain.SearchFailures) (bool, error) {
	if settled, err := v.settled(ctx, m); settled || err != nil {
		return false, err
	}
	if p.Search.QueueSequences {
		m.Sequence = m.QueueSequence(named)
	}
	if startsAtQueueSequence(p) && !inPeekRange(p, m.Sequence, m.Sent) {
		return false, nil
	}
	return v.s.Matches(ctx, wanted, m, failures)
}

// startsAtQueueSequence reports whether the start of a peek is not a sequence of the stream that it reads.
func startsAtQueueSequence(p domain.Peek) bool {
	return p.FromSequence > 0 && p.Search.QueueSequences && (p.Source == domain.InDead || p.Source == domain.InDelay)
}

// narrow restricts a view of the queue to one group's backlog or, if source is domain.InFlight, to its in-flight messages.
func (s *Reader) narrow(ctx context.Context, v *view, q *store.Queue, g schema.Group, source domain.Source) error {
	p, err := s.Coordinators.ProgressOf(ctx, q, domain.GroupRef{QueueRef: q.Ref, Group: g.ID}, domain.Live)
	if err != nil {
		return err
	}
	v.low = max(v.low, p.Floor+1)
	if source == domain.InFlight && len(p.Views) < coordinator.MaxViews {
		last := uint64(0)
		if n := len(p.Views); n > 0 {
			last = p.Views[n-1].Seq
		}
		v.high = min(v.high, last)
	}
	v.describe = func(f jsclient.Message) (domain.Peeked, bool) {
		m, _ := inQueue(f)
		m.State, m.Until = progress{p, g}.state(f.Seq, m.MessageTags)
		m.Failures = p.View(f.Seq).Failures
		if source == domain.InFlight {
			return m, m.State == domain.Leased || m.State == domain.Delivered
		}
		return m, m.State == domain.Waiting || m.State == domain.Leased || m.State == domain.Delivered
	}
	return nil
}

func inQueue(f jsclient.Message) (domain.Peeked, bool) {
	m := domain.Peeked{Sequence: f.Seq, ID: schema.IDOf(f), Sent: schema.OriginOf(f), Payload: f.Payload, MessageTags: schema.SubjectTags(f.Subject)}
	if letter, ok := schema.DeadLetterOf(f); ok {
		m.Dead = new(letter)
	}
	return m, true
}

func inDelay(f jsclient.Message) (domain.Peeked, bool) {
	m, _ := inQueue(f)
	m.Sent = schema.AcceptedAt(f)
	m.MessageTags = schema.SubjectTags(f.Header.Get(schema.HeaderSubject))
	if at, err := strconv.ParseInt(f.Header.Get(schema.HeaderDue), 10, 64); err == nil {
		m.Due = time.UnixMilli(at)
	}
	return m, true
}

// InDead describes a message of the dead-letter stream, and reports whether it is a dead letter.
func InDead(f jsclient.Message) (domain.Peeked, bool) {
	m, _ := inQueue(f)
	m.ID, m.MessageTags = domain.MessageID(f.Header.Get(schema.HeaderID)), schema.TagsOf(f.Payload)
	return m, m.Dead != nil
}

// begin trims the view to the request's starting sequence or time.
func (v *view) begin(ctx context.Context, p domain.Peek) error {
	from := p.FromSequence
	if !p.FromTime.IsZero() {
		at := p.FromTime
		if p.Newest {
			at = at.Add(time.Nanosecond) // include messages stored at exactly this time
		}
		var err error
		if from, err = v.s.VisibleAt(ctx, v.contents, v.stream, at); err != nil {
			return err
		}
		if p.Newest {
			from-- // cannot underflow, because sequences start at 1
		}
		v.limit(p.Newest, from)
	} else if from > 0 && !startsAtQueueSequence(p) {
		v.limit(p.Newest, from)
	}
	return nil
}

func (v *view) limit(newest bool, place uint64) {
	if newest {
		v.high = min(v.high, place)
	} else {
		v.low = max(v.low, place)
	}
}

// page scans messages in the requested order until the page is full, the view ends, or a cost limit is reached.
func (v *view) page(ctx context.Context, named domain.QueueID, p domain.Peek, wanted *filter.Filter) (page domain.Page, err error) {
	w := &walk{view: v, deadline: time.Now().Add(peekTime)}
	response := 0
	takesAll := p.Search.Empty() && v.held == nil && len(v.settledBy) == 0 && !startsAtQueueSequence(p)
	for !w.over() {
		batch, err := w.next(ctx, p.Newest, p.Limit-len(page.Messages), takesAll)
		if err != nil {
			return domain.Page{}, err
		}
		for i, f := range batch {
			if i > 0 && wanted.HasExpression() && time.Now().After(w.deadline) {
				w.done = true
				break
			}
			m, ok := v.describe(f)
			if ok {
				ok, err = v.includes(ctx, named, p, m, wanted, &page.FilterErrors)
			}
			if err != nil {
				return domain.Page{}, err
			}
			w.advance(f, p.Newest)
			if !ok {
				continue
			}
			if v.held != nil && v.held.progress.View(m.Sequence).Until > 0 {
				m.State = domain.Leased
			}
			page.Messages = append(page.Messages, m)
			if response += len(m.Payload); len(page.Messages) == p.Limit || response > peekResponseBytes {
				w.done = true
				break
			}
		}
	}
	page.Scanned = w.messages
	return page, nil
}

// sequenceAt returns the sequence of the first message stored at or after the time, or else the last sequence plus one.
func (s *Reader) sequenceAt(ctx context.Context, stream string, at time.Time) (uint64, error) {
	m, err := s.Store.Account.Find(ctx, stream, map[string]any{"start_time": at.UTC().Format(time.RFC3339Nano), "next_by_subj": ">"})
	if err == nil {
		return m.Seq, nil
	}
	if !jsclient.Absent(err) {
		return 0, err
	}
	info, err := s.Store.Account.Info(ctx, stream, nil)
	if jsclient.NoStream(err) {
		return 1, nil
	}
	return info.State.LastSeq + 1, err
}

// VisibleAt returns the sequence of the first user-visible message stored at or after the time, including copies outside the stream.
func (s *Reader) VisibleAt(ctx context.Context, c coordinator.Contents, stream string, at time.Time) (uint64, error) {
	seq, err := c.CopyAt(ctx, at)
	if err != nil || seq > 0 {
		return seq, err
	}
	seq, err = s.sequenceAt(ctx, stream, at)
	return max(seq, c.Removed+1), err
}
