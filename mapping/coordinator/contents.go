package coordinator

import (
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

func (h *Coordinator) getRetained(r retainedRequest, respond func(retainedResponse, error)) {
	if r.PurgedTo > 0 {
		h.recordPurged(r.PurgedTo)
		h.mustWrite = true // a replaced coordinator must not confirm the purge
	}
	if r.Reread {
		h.spawn(func() {
			_, _ = h.s.Store.FreshRecord(h.base, h.Q) // after a failure, the next write starts the removal
			h.startRemoving()
		})
	}
	if r.PurgeDead && !h.space.purgesDead {
		h.space.purgesDead = true
		h.spawn(h.startRemoving)
	}
	h.stopIfFenced()
	response := retainedResponse{RetainedRange: h.space.retained}
	if r.WantSettled {
		response.Settled = h.settledByAllGroups()
	}
	h.whenJournaled(func(err error) { respond(response, err) })
}

// settledByAllGroups returns the messages that every group of the queue has settled. If the queue's record is not cached, it returns none
// and reads the record for the next call. The caller holds h.mu.
func (h *Coordinator) settledByAllGroups() groupstate.SeqRanges {
	record := h.Q.CachedRecord()
	if record == nil {
		h.spawn(func() { _, _ = h.s.Store.FreshRecord(h.base, h.Q) }) // after a failure, the next call tries again
	}
	if record == nil || !h.allStarted(record) {
		return nil
	}
	return h.settledByAllLocked()
}

// RetainedRangeOf reads a queue's retained range from its journal, without the list of copies. It starts no coordinator.
func (s *Manager) RetainedRangeOf(ctx context.Context, q domain.Queue, r *schema.Record) (RetainedRange, error) {
	if !mayHaveRetained(q, r) || r.Stream.Hibernated() {
		return RetainedRange{}, nil
	}
	last, _, err := s.lastPage(ctx, q.Ref.Queue)
	if store.Unreadable(err) {
		return RetainedRange{}, nil // the queue can still be listed and deleted
	}
	return RetainedRange(last.RetainedRange).summary(), store.ToError(err)
}

// VisibleState converts the state of a queue's stream to that of the queue.
func (s *Manager) VisibleState(ctx context.Context, q *store.Queue, state jetstream.StreamState) (jetstream.StreamState, error) {
	e, err := s.retainedRangeOf(ctx, q)
	return e.Visible(state), err
}

func (s *Manager) retainedRangeOf(ctx context.Context, q *store.Queue) (RetainedRange, error) {
	r, err := s.Store.RecordOf(ctx, q)
	if err == nil && r.Stream.Hibernated() && mayHaveRetained(q.Queue, r) { // it may have resumed since the record was cached
		r, err = s.Store.FreshRecord(ctx, q)
	}
	if store.Unreadable(err) {
		return RetainedRange{}, nil
	}
	if err != nil {
		return RetainedRange{}, err
	}
	return s.RetainedRangeOf(ctx, q.Queue, r)
}

// PurgeCopies removes the copies of messages up to last, after the queue's stream was purged that far.
func (s *Manager) PurgeCopies(ctx context.Context, q *store.Queue, last uint64) error {
	e, err := s.retainedRangeOf(ctx, q)
	if err == nil && e.Count > 0 {
		_, err = Call(ctx, s, q, methodRetainedRange, retainedRequest{PurgedTo: last})
	}
	return err
}

// Contents is a snapshot of a queue's retained range, with access to its copies. The zero value hides and adds nothing.
type Contents struct {
	RetainedRange
	s *Manager
	q *store.Queue
}

func (s *Manager) ContentsOf(ctx context.Context, q *store.Queue) (Contents, error) {
	e, err := s.retainedRangeOf(ctx, q)
	if err == nil && e.Count > 0 {
		var withCopies retainedResponse
		withCopies, err = Call(ctx, s, q, methodRetainedRange, retainedRequest{})
		e = withCopies.RetainedRange
	}
	return Contents{e, s, q}, err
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
func (s *Manager) CountTagged(ctx context.Context, q *store.Queue, g schema.Group, from uint64) (uint64, error) {
	c, err := s.ContentsOf(ctx, q)
	if err != nil {
		return 0, err
	}
	n, err := s.Store.CountTagged(ctx, q, g, max(from, c.Removed+1))
	if err != nil || c.Copies.Count(from) == 0 {
		return n, err
	}
	stored, err := s.Store.ListCopies(ctx, q.Ref.Queue)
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
func (h *Coordinator) SummariesOf(at Retained) (all []GroupSummary) {
	first := at.First
	h.mu.Lock()
	defer h.unlock()
	h.stopIfFenced()
	if !h.space.countsExpired && h.needsExpiryCount(h.space.retained.firstSeq(first)) {
		h.space.countsExpired = true
		h.countExpired(func() { h.space.countsExpired = false })
	}
	for id, g := range h.groups {
		one := GroupSummary{ID: id, Waiting: g.waitingConsumers(), Activity: g.activity(h.space.retained.firstSeq(first)), Totals: g.totals(at)}
		for kind, to := range map[domain.Kind]*StateSummary{domain.Live: &one.Live, domain.Dead: &one.Dead, domain.Redriven: &one.Redriven} {
			v := g.buffers[kind]
			if v == nil || !v.Started() {
				continue
			}
			from := uint64(0)
			if kind == domain.Live {
				from = h.space.retained.firstSeq(first)
			}
			_, out := v.KnownFrom(from)
			*to = StateSummary{Started: true, Floor: v.Floor(), Done: v.DoneFrom(from), Out: out}
		}
		all = append(all, one)
	}
	return all
}
