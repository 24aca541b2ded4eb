package browse

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/filter"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// A source can have parts in different streams. A queue or a backlog is its redriven messages, then the queue's own. Dead letters
// are those that the groups store, then those in each dead-letter queue.

// The high bits of a cursor's sequence identify its part.
const (
	partShift      = 48
	redrivenCursor = uint64(1) << 63
)

// Peek returns one page of a source, including the redriven messages of a queue or a backlog. wanted is the compiled p.Search.
func (s *Reader) Peek(ctx context.Context, q *store.Queue, p domain.Peek, wanted *filter.Filter) (page domain.Page, err error) {
	v, err := s.view(ctx, q, p.Source, p.Group)
	if err != nil {
		return domain.Page{}, err
	}
	page.Last = v.last
	if p.OmitSettled {
		if err := v.omitSettled(ctx); err != nil {
			return domain.Page{}, err
		}
	}
	if p.Source == domain.InQueue {
		if err := v.addSQSFailures(ctx); err != nil {
			return domain.Page{}, err
		}
	}
	parts, err := s.remainingParts(ctx, v, p)
	if err != nil {
		return domain.Page{}, err
	}
	size := 0
	for _, part := range parts {
		rest := p
		if rest.Limit -= len(page.Messages); rest.Limit > 0 && size < peekResponseBytes/2 {
			more, err := part.page(ctx, q.Ref.Queue, rest, wanted)
			if err != nil {
				return domain.Page{}, err
			}
			page.Messages, page.Scanned = append(page.Messages, more.Messages...), page.Scanned+more.Scanned
			page.FilterErrors.Add(more.FilterErrors)
			for _, m := range more.Messages {
				size += len(m.Payload)
			}
		}
		if part.low > part.high {
			continue
		}
		next := part.low
		if p.Newest {
			next = part.high
		}
		page.Next = peekCursor(p, next|part.part)
		break
	}
	return page, nil
}

// remainingParts returns the views left from the cursor on, in scan order. They cover v, redriven messages and dead-letter queues.
func (s *Reader) remainingParts(ctx context.Context, v *view, p domain.Peek) ([]*view, error) {
	redriven, err := s.redrivenPart(ctx, v, p)
	if err != nil {
		return nil, err
	}
	held, err := s.holderViews(ctx, p.Holders)
	if err != nil {
		return nil, err
	}
	parts := append([]*view{redriven, v}, held...)
	for _, part := range parts[1:] {
		if err := part.begin(ctx, p); err != nil {
			return nil, err
		}
	}
	if p.Newest {
		slices.Reverse(parts)
	}
	if p.Cursor == "" {
		return parts, nil
	}
	next, err := parsePeekCursor(p)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(parts, func(part *view) bool { return part.part>>partShift == next>>partShift })
	if i < 0 {
		return nil, errcode.Errorf(errcode.BadParameters, "the cursor points into a dead-letter queue that was deleted: start again")
	}
	parts[i].limit(p.Newest, next&^parts[i].part)
	return parts[i:], nil
}

// redrivenPart returns the redriven messages that belong to the source of p. own views the rest of that source.
func (s *Reader) redrivenPart(ctx context.Context, own *view, p domain.Peek) (*view, error) {
	switch {
	case p.Source.NeedsGroup():
		return s.redrivenBacklog(ctx, own.q, p)
	case p.Source == domain.InQueue:
		return s.redrivenOfQueue(ctx, *own, p)
	}
	v, _, err := s.redrivenView(ctx, own.q, nil)
	return v, err
}

// redrivenView returns the range of the unsettled redriven messages of some groups, and their progress. The caller sets describe.
func (s *Reader) redrivenView(ctx context.Context, q *store.Queue, groups []schema.Group) (*view, map[domain.GroupID]progress, error) {
	v := &view{s: s, q: q, stream: schema.DeadStream, filter: schema.RedrivenQueueFilter(q.Ref.Queue), low: 1, part: redrivenCursor}
	byGroup := make(map[domain.GroupID]progress)
	floor := uint64(math.MaxUint64)
	for _, g := range groups {
		if !g.Redriven {
			continue
		}
		p, err := s.Coordinators.ProgressOf(ctx, q, domain.GroupRef{QueueRef: q.Ref, Group: g.ID}, domain.Redriven)
		if err != nil {
			return nil, nil, err
		}
		byGroup[g.ID] = progress{Progress: p}
		floor = min(floor, p.Floor)
	}
	if len(byGroup) == 0 {
		return v, nil, nil
	}
	info, err := s.Store.Account.Info(ctx, v.stream, nil)
	if jsclient.NoStream(err) {
		return v, nil, nil
	}
	v.low, v.high = max(info.State.FirstSeq, floor+1), info.State.LastSeq
	return v, byGroup, err
}

// redrivenBacklog returns the redriven messages in the backlog of p.Group, or those in flight.
func (s *Reader) redrivenBacklog(ctx context.Context, q *store.Queue, p domain.Peek) (*view, error) {
	g, err := s.Store.Group(ctx, q, p.Group)
	if err != nil {
		return nil, err
	}
	v, byGroup, err := s.redrivenView(ctx, q, []schema.Group{g})
	if err != nil {
		return nil, err
	}
	v.filter = schema.RedrivenFilter(domain.GroupRef{QueueRef: q.Ref, Group: g.ID})
	v.describe = func(f jsclient.Message) (domain.Peeked, bool) {
		m := inRedriven(f)
		m.State, m.Until = byGroup[g.ID].state(f.Seq, nil)
		m.Failures = byGroup[g.ID].View(f.Seq).Failures
		inSource := m.State != domain.Settled && (p.Source != domain.InFlight || m.State != domain.Waiting)
		return m, inSource && inPeekRange(p, m.Sequence, m.Sent)
	}
	return v, nil
}

// redrivenOfQueue returns the unsettled redriven messages of all groups whose originals are no longer in the view of the queue. It
// lists a message that was redriven to several groups once in a page.
func (s *Reader) redrivenOfQueue(ctx context.Context, queue view, p domain.Peek) (*view, error) {
	r, err := s.Store.FreshRecord(ctx, queue.q)
	if err != nil {
		return nil, err
	}
	v, byGroup, err := s.redrivenView(ctx, queue.q, r.Groups)
	if err != nil {
		return nil, err
	}
	type original struct {
		id  domain.MessageID
		seq uint64
	}
	listed := make(map[original]bool)
	v.describe = func(f jsclient.Message) (domain.Peeked, bool) {
		m := inRedriven(f)
		group, exists := byGroup[schema.RedrivenGroup(f.Subject)]
		key := original{m.ID, m.Sequence}
		if !exists || group.Settled(f.Seq) || listed[key] || queue.hasOriginal(m) {
			return m, false
		}
		listed[key] = true
		if g := r.SQSGroup(); g != nil && g.ID == schema.RedrivenGroup(f.Subject) {
			m.Failures = group.View(f.Seq).Failures
		}
		return m, inPeekRange(p, m.Sequence, m.Sent)
	}
	return v, nil
}

// hasOriginal reports whether a view of the queue lists the message from which m was redriven.
func (v *view) hasOriginal(m domain.Peeked) bool {
	seq := m.Sequence
	retained := seq > v.contents.Removed || v.contents.Copies.Has(seq)
	// A dead-letter queue returns messages by the name of their queue, which may have been recreated.
	ofEarlierQueue := m.Sent.Before(v.q.Created.Add(-coordinator.ClocksApart))
	return v.low <= seq && seq <= v.high && retained && !ofEarlierQueue && !v.settledByAll(seq)
}

func inRedriven(f jsclient.Message) domain.Peeked {
	return domain.Peeked{
		Sequence: SourceOfRedriven(f), ID: domain.MessageID(f.Header.Get(schema.HeaderID)), Sent: schema.OriginOf(f),
		Payload: f.Payload, MessageTags: schema.TagsOf(f.Payload),
	}
}

// inPeekRange reports whether a message is at or beyond the request's starting point.
func inPeekRange(p domain.Peek, seq uint64, sent time.Time) bool {
	order := 0
	if !p.FromTime.IsZero() {
		order = sent.Compare(p.FromTime)
	} else if p.FromSequence > 0 {
		order = cmp.Compare(seq, p.FromSequence)
	}
	return order == 0 || (order < 0) == p.Newest
}

// FindRedriven returns the sequence in the dead-letter stream of a group's unsettled, redriven copy of message seq, or 0 if it has none.
func (s *Reader) FindRedriven(ctx context.Context, q *store.Queue, group domain.GroupID, seq uint64) (uint64, error) {
	v, err := s.redrivenBacklog(ctx, q, domain.Peek{Source: domain.InBacklog, Group: group})
	if err != nil {
		return 0, err
	}
	for f, err := range v.all(ctx) {
		if err != nil {
			return 0, err
		}
		if m, unsettled := v.describe(f); unsettled && m.Sequence == seq {
			return f.Seq, nil
		}
	}
	return 0, nil
}
