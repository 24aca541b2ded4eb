package coordinator

import (
	"cmp"
	"context"
	"errors"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// retainedRequest requests the list of copies. It also wakes the journal writer, and so starts a round of removal.
type retainedRequest struct {
	PurgedTo    uint64 `json:"purged_to,omitempty"` // the stream was purged up to this sequence, and copies must go too
	Reread      bool   `json:"reread,omitempty"`    // the queue's record has changed, and its notification may be late
	WantSettled bool   `json:"want_settled,omitempty"`
	PurgeDead   bool   `json:"purge_dead,omitempty"` // the queue is near its max_bytes, so acknowledged dead letters must go
}

type retainedResponse struct {
	RetainedRange
	// Settled has the messages that all groups have settled, if the request wants them. The retained range keeps those
	// that follow an unsettled message, until copying that one is worthwhile.
	Settled groupstate.SeqRanges `json:"settled,omitempty"`
}

func (c *Coordinator) getRetained(r retainedRequest, respond func(retainedResponse, error)) {
	if r.PurgedTo > 0 {
		c.recordPurged(r.PurgedTo)
		c.mustWrite = true // a replaced coordinator must not confirm the purge
	}
	if r.Reread {
		c.spawn(func() {
			_, _ = c.store.FreshRecord(c.base, c.Queue) // after a failure, the next write starts the removal
			c.startRemoving()
		})
	}
	if r.PurgeDead && !c.space.purgesDead {
		c.space.purgesDead = true
		c.spawn(c.startRemoving)
	}
	c.stopIfFenced()
	if !r.WantSettled {
		c.respondRetained(nil, respond)
	} else if record := c.Queue.CachedRecord(); record != nil {
		c.respondRetained(record, respond)
	} else { // without the groups, nothing would seem settled, and a send would be rejected
		c.spawn(func() {
			record, err := c.store.FreshRecord(c.base, c.Queue)
			c.locked(func() {
				if err = cmp.Or(c.endedBy, err); err != nil {
					respond(retainedResponse{}, err)
				} else {
					c.respondRetained(record, respond)
				}
			})
		})
	}
}

// respondRetained responds with the retained range, and with the messages that all groups of record have settled, unless that is nil.
// The caller holds Coordinator.mu.
func (c *Coordinator) respondRetained(record *schema.Record, respond func(retainedResponse, error)) {
	response := retainedResponse{RetainedRange: c.space.retained}
	if record != nil && c.allStarted(record) {
		response.Settled = c.settledByAllLocked()
	}
	c.whenJournaled(func(err error) { respond(response, err) })
}

// RetainedRangeOf reads a queue's retained range from its journal, without the list of copies. It starts no coordinator.
func (m *Manager) RetainedRangeOf(ctx context.Context, q domain.Queue, r *schema.Record) (RetainedRange, error) {
	if !mayHaveRetained(q, r) || r.Stream.Hibernated() {
		return RetainedRange{}, nil
	}
	last, _, err := m.lastPage(ctx, q.Ref.Queue)
	if store.Unreadable(err) {
		return RetainedRange{}, nil // the queue can still be listed and deleted
	}
	return RetainedRange(last.RetainedRange).summary(), store.ToError(err)
}

// VisibleState converts the state of a queue's stream to that of the queue.
func (m *Manager) VisibleState(ctx context.Context, q *store.Queue, state jetstream.StreamState) (jetstream.StreamState, error) {
	retained, err := m.retainedRangeOf(ctx, q)
	return retained.Visible(state), err
}

func (m *Manager) retainedRangeOf(ctx context.Context, q *store.Queue) (RetainedRange, error) {
	r, err := m.Store.RecordOf(ctx, q)
	if err == nil && r.Stream.Hibernated() && mayHaveRetained(q.Queue, r) { // it may have resumed since the record was cached
		r, err = m.Store.FreshRecord(ctx, q)
	}
	if store.Unreadable(err) {
		return RetainedRange{}, nil
	}
	if err != nil {
		return RetainedRange{}, err
	}
	return m.RetainedRangeOf(ctx, q.Queue, r)
}

// PurgeCopies removes the copies of messages up to last, after the queue's stream was purged that far.
func (m *Manager) PurgeCopies(ctx context.Context, q *store.Queue, last uint64) error {
	retained, err := m.retainedRangeOf(ctx, q)
	if err == nil && retained.Count > 0 {
		_, err = Call(ctx, m, q, methodRetainedRange, retainedRequest{PurgedTo: last})
	}
	return err
}

// Contents is a snapshot of a queue's retained range, with access to its copies. The zero value hides and adds nothing.
type Contents struct {
	RetainedRange
	s *Manager
	q *store.Queue
}

func (m *Manager) ContentsOf(ctx context.Context, q *store.Queue) (Contents, error) {
	retained, err := m.retainedRangeOf(ctx, q)
	if err == nil && retained.Count > 0 {
		var withCopies retainedResponse
		withCopies, err = Call(ctx, m, q, methodRetainedRange, retainedRequest{})
		retained = withCopies.RetainedRange
	}
	return Contents{retained, m, q}, err
}

func (c Contents) read(ctx context.Context, seq uint64) (jsclient.Message, bool, error) {
	m, err := c.s.Store.ReadCopy(ctx, c.q.Ref.Queue, seq)
	if errors.Is(err, store.ErrNoCopy) { // settled since the snapshot
		return m, false, nil
	}
	return m, err == nil, err
}

// ScanCopies reads up to maxCount of the copies from first to last. It returns none only if there are none.
func (c Contents) ScanCopies(ctx context.Context, first, last uint64, maxCount int) ([]jsclient.Message, error) {
	return copyReader(c.read).scan(ctx, c.Copies.Within(first, last), maxCount)
}

// CopyAt returns the first copy whose original was stored at the time or later, or 0.
func (c Contents) CopyAt(ctx context.Context, at time.Time) (uint64, error) {
	_, from, err := copyReader(c.read).search(ctx, c.Copies, at)
	return from, err
}

// CountBetween counts the messages from first to last, which must be within the queue's visible range.
func (c Contents) CountBetween(first, last uint64) uint64 {
	return c.Copies.Within(first, last).Count(0) + last + 1 - min(last+1, max(first, c.Removed+1))
}

// CountTagged counts the queue's messages from a sequence on that the group's tags select.
func (m *Manager) CountTagged(ctx context.Context, q *store.Queue, g schema.Group, from uint64) (uint64, error) {
	c, err := m.ContentsOf(ctx, q)
	if err != nil {
		return 0, err
	}
	n, err := m.Store.Tags.CountTagged(ctx, q, g, max(from, c.Removed+1))
	if err != nil || c.Copies.Count(from) == 0 {
		return n, err
	}
	stored, err := m.Store.ListCopies(ctx, q.Ref.Queue)
	for seq, subject := range stored.Subjects {
		_, original, _ := schema.ParseCopySubject(subject)
		if seq >= from && c.Copies.Has(seq) && schema.MatchesTags(g.MessageTags, g.Match, schema.SubjectTags(original)) {
			n++
		}
	}
	return n, err
}

// GroupSummary is a group's progress with its live messages, dead letters and redriven messages.
type GroupSummary struct {
	ID       domain.GroupID `json:"i"`
	Live     StateSummary   `json:"l,omitzero"`
	Dead     StateSummary   `json:"d,omitzero"`
	Redriven StateSummary   `json:"a,omitzero"`
	Waiting  int            `json:"w,omitempty"` // polls
	Activity Activity       `json:"y,omitzero"`
	Totals   *Totals        `json:"t,omitempty"`
}

// StateSummary is a group's progress with one kind of message.
type StateSummary struct {
	Started bool   `json:"b,omitempty"`
	Floor   uint64 `json:"f,omitempty"` // all messages up to here are settled
	Done    uint64 `json:"d,omitempty"` // number of settled sequences above the floor
	Out     int    `json:"o,omitempty"` // messages in flight
}

// SummariesOf returns the progress of all groups. It ignores messages that are not retained, and counts the expired redriven ones.
func (c *Coordinator) SummariesOf(at Retained) (all []GroupSummary) {
	first := at.First
	c.mu.Lock()
	defer c.unlock()
	c.stopIfFenced()
	if !c.space.countsExpired && c.needsExpiryCount(c.space.retained.firstSeq(first)) {
		c.space.countsExpired = true
		c.countExpired(func() { c.space.countsExpired = false })
	}
	for id, g := range c.groups {
		one := GroupSummary{ID: id, Waiting: g.waitingConsumers(), Activity: g.activity(c.space.retained.firstSeq(first)), Totals: g.totals(at)}
		for kind, to := range map[domain.Kind]*StateSummary{domain.Live: &one.Live, domain.Dead: &one.Dead, domain.Redriven: &one.Redriven} {
			buf := g.buffers[kind]
			if buf == nil || !buf.Started() {
				continue
			}
			from := uint64(0)
			if kind == domain.Live {
				from = c.space.retained.firstSeq(first)
			}
			_, out := buf.KnownFrom(from)
			*to = StateSummary{Started: true, Floor: buf.Floor(), Done: buf.DoneFrom(from), Out: out}
		}
		all = append(all, one)
	}
	return all
}
