package browse

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/filter"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// A source can have parts in different streams. A group's backlog is its redriven messages, then the queue's. Dead letters are those
// that the groups store, then those in each dead-letter queue.

// The high bits of a cursor's sequence identify its part.
const (
	partShift      = 48
	redrivenCursor = uint64(1) << 63
)

// Peek returns one page of a source, including the redriven messages of a group's backlog. wanted is the compiled p.Search.
func (s *Reader) Peek(ctx context.Context, q *store.Queue, p domain.Peek, wanted *filter.Filter) (page domain.Page, err error) {
	v, err := s.view(ctx, q, p.Source, p.Group)
	if err != nil {
		return domain.Page{}, err
	}
	page.Last = v.last
	parts, err := s.remainingParts(ctx, v, p)
	if err != nil {
		return domain.Page{}, err
	}
	size := 0
	for _, part := range parts {
		rest := p
		if rest.Limit -= len(page.Messages); rest.Limit > 0 && size < peekResponseBytes/2 {
			more, err := part.page(ctx, rest, wanted)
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
	redriven, err := s.redrivenView(ctx, v.q, p)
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

// redrivenView returns p.Group's unconsumed redriven messages. It is empty unless p requests a group's backlog or in-flight messages.
func (s *Reader) redrivenView(ctx context.Context, q *store.Queue, p domain.Peek) (*view, error) {
	v := &view{s: s, q: q, stream: schema.DeadStream, low: 1, part: redrivenCursor}
	if !p.Source.NeedsGroup() {
		return v, nil
	}
	if g, err := s.Store.Group(ctx, v.q, p.Group); err != nil || !g.Redriven {
		return v, err
	}
	ref := domain.GroupRef{QueueRef: v.q.Ref, Group: p.Group}
	info, err := s.Store.Account.Info(ctx, v.stream, nil)
	if jsclient.NoStream(err) {
		return v, nil
	}
	if err != nil {
		return nil, err
	}
	line, err := s.Coordinators.ProgressOf(ctx, v.q, ref, domain.Redriven)
	if err != nil {
		return nil, err
	}
	v.filter, v.low, v.high = schema.RedrivenFilter(ref), max(info.State.FirstSeq, line.Floor+1), info.State.LastSeq
	v.describe = func(f jsclient.Message) (domain.Peeked, bool) {
		m := domain.Peeked{ID: domain.MessageID(f.Header.Get(schema.HeaderID)), Sent: schema.OriginOf(f), Payload: f.Payload, MessageTags: schema.TagsOf(f.Payload)}
		m.Sequence = SourceOfRedriven(f)
		m.State, m.Until = progress{Progress: line}.state(f.Seq, nil)
		return m, m.State != domain.Settled && (p.Source != domain.InFlight || m.State != domain.Waiting) && inPeekRange(p, m.Sequence, m.Sent)
	}
	return v, nil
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
	v, err := s.redrivenView(ctx, q, domain.Peek{Source: domain.InBacklog, Group: group})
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
