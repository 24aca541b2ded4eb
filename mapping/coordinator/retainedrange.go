package coordinator

import (
	"context"
	"maps"
	"slices"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
	"dms/mapping/schema"

	"github.com/nats-io/nats.go/jetstream"
)

// RetainedRange says which messages remain in a queue that deletes consumed messages: those above Removed in its stream, and those
// that were copied to schema.SpillStream. The stream keeps removed messages for its deduplication window.
//
// A retained range only shrinks, and is journaled before any data is deleted. So deleting what is outside a journaled retained range is
// safe at any time, even for a coordinator that has been replaced.
type RetainedRange journal.RetainedRange

func (e RetainedRange) withCopies(copies groupstate.SeqRanges) RetainedRange {
	e.Copies, e.Count, e.First = copies, copies.Count(0), 0
	if len(copies) > 0 {
		e.First = copies[0][0]
	}
	return e
}

func (e RetainedRange) summary() RetainedRange {
	e.Copies = nil
	return e
}

// followedBy returns the retained range after a journal page.
func (e RetainedRange) followedBy(p journal.Page) RetainedRange {
	next := RetainedRange(p.RetainedRange)
	if next.Count > 0 && next.Copies == nil {
		return next.withCopies(e.Copies)
	}
	return next
}

func (e RetainedRange) equal(other RetainedRange) bool {
	return e.Removed == other.Removed && e.Epoch == other.Epoch && slices.Equal(e.Copies, other.Copies)
}

// excludes reports whether the message has been removed from the queue.
func (e RetainedRange) excludes(seq uint64) bool { return seq <= e.Removed && !e.Copies.Has(seq) }

// advance raises Removed for as long as messages are settled or copied, and drops the settled copies.
func (e RetainedRange) advance(settled, copied groupstate.SeqRanges) RetainedRange {
	before := e.Removed
	covered := settled.Union(copied)
	if covered.Add(1, before); covered.Has(1) {
		e.Removed = covered[0][1]
	}
	return e.withCopies(e.Copies.Union(copied.Within(before+1, e.Removed)).Intersect(settled.Gaps(1, e.Removed)))
}

// firstSeq returns the queue's first sequence, given that of its stream.
func (e RetainedRange) firstSeq(inStream uint64) uint64 {
	switch {
	case e.Count > 0:
		return e.First
	case e.Removed > 0:
		return max(inStream, e.Removed+1)
	}
	return inStream
}

// Visible converts the sequences and the message count of a queue's stream to those of the queue.
func (e RetainedRange) Visible(state jetstream.StreamState) jetstream.StreamState {
	state.LastSeq = max(state.LastSeq, e.Removed)
	state.Msgs = min(state.Msgs, state.LastSeq-e.Removed) + e.Count
	state.FirstSeq = e.firstSeq(state.FirstSeq)
	return state
}

// mayHaveRetained reports whether a queue deletes consumed messages, or may have done so.
func mayHaveRetained(q domain.Queue, r *schema.Record) bool {
	return q.Keep == domain.KeepUnread || r.Attributes.Keep != nil
}

// RetainedRange returns the queue's retained range without the list of copies.
func (h *Coordinator) RetainedRange() RetainedRange { return h.currentRetained().summary() }

func (h *Coordinator) currentRetained() RetainedRange {
	h.mu.Lock()
	defer h.unlock()
	return h.space.retained
}

// setRetained changes the retained range, and schedules a journal write for it. The caller holds h.mu.
func (h *Coordinator) setRetained(e RetainedRange) {
	s := &h.space
	if e.equal(s.retained) {
		return
	}
	changed := !slices.Equal(e.Copies, s.retained.Copies)
	s.retained, s.listUnsaved, s.sweepDue = e, s.listUnsaved || changed, s.sweepDue || changed || s.unlisted
	h.mustWrite = true
	h.wakeWriterSoon()
}

// retainedToStore returns the retained range for the next journal write. The caller holds h.mu.
func (h *Coordinator) retainedToStore(snapshot bool) RetainedRange {
	if !snapshot && !h.space.listUnsaved {
		return h.space.retained.summary()
	}
	h.space.listUnsaved = false
	return h.space.retained
}

// journaledRetained returns the current retained range once the journal has it. With forceWrite it writes even without changes, which
// fails if this coordinator has been replaced.
func (h *Coordinator) journaledRetained(ctx context.Context, forceWrite bool) (RetainedRange, error) {
	written := make(chan error, 1)
	var e RetainedRange
	h.locked(func() {
		e = h.space.retained
		if h.endedBy != nil {
			written <- h.endedBy
		} else {
			h.mustWrite = h.mustWrite || forceWrite
			h.whenJournaled(func(err error) { written <- err })
		}
	})
	select {
	case err := <-written:
		return e, err
	case <-ctx.Done():
		return e, context.Cause(ctx)
	}
}

// skipRemoved settles the removed messages in a group state that has just begun or changed its position. The caller holds h.mu.
func (h *Coordinator) skipRemoved(v *readBuffer, o groupstate.Outcome) {
	if e := h.space.retained; v.kind == domain.Live && v.Floor() < e.Removed {
		v.FinishAs(e.Copies.Gaps(v.Floor()+1, e.Removed), o)
		h.recordChange(v)
	}
}

// removeThrough removes all messages up to last, and gives the unsettled ones an outcome. The caller holds h.mu.
func (h *Coordinator) removeThrough(last uint64, o groupstate.Outcome) {
	e := h.space.retained
	next := e.advance(groupstate.SeqRanges{{1, last}}, nil)
	if next.equal(e) {
		return
	}
	for _, g := range h.groups {
		g.buffer(domain.Live).countRemoved(last, o) // while the retained range shows which messages a group that has not begun would get
	}
	h.setRetained(next)
	for g, v := range h.liveBuffers {
		v.Purged(last)
		v.dropCache()
		h.recordChange(v)
		g.serve()
	}
}

// removeIfServing is removeThrough for a caller that does not hold h.mu. An ended coordinator removes nothing.
func (h *Coordinator) removeIfServing(last uint64, o groupstate.Outcome) {
	h.mu.Lock()
	defer h.unlock()
	if h.endedBy == nil {
		h.removeThrough(last, o)
	}
}

// recordPurged records that the queue's stream was purged up to last. The caller holds h.mu.
func (h *Coordinator) recordPurged(last uint64) {
	if h.Q.Trims.Load() || h.space.retained.Removed > 0 {
		h.space.purged = max(h.space.purged, last)
		h.removeThrough(last, groupstate.Skipped)
	}
}

// liveBuffers yields the groups that have begun to read the queue. The caller holds h.mu.
func (h *Coordinator) liveBuffers(yield func(*servedGroup, *readBuffer) bool) {
	for _, g := range h.groups {
		if v := g.buffers[domain.Live]; v != nil && v.Started() && !yield(g, v) {
			return
		}
	}
}

// openRetained checks the journaled retained range against the streams before a new coordinator serves.
//
// They disagree only after a restore, because a backup reads the journal first. Messages that were copied later are
// added to the retained range, and those that were settled later are removed from it.
func (h *Coordinator) openRetained(ctx context.Context, r *schema.Record, last journal.Page) error {
	if !mayHaveRetained(h.Q.Queue, r) {
		return nil
	}
	info, err := h.s.Store.StreamInfo(ctx, h.Q.Ref.Queue, nil)
	if err != nil {
		return err
	}
	e := h.space.retained
	h.space.purged, h.space.sweepDue = max(info.State.FirstSeq, 1)-1, last.Pending
	if e.Count == 0 && h.space.purged <= e.Removed {
		return nil
	}
	stored, err := h.s.Store.ListCopies(ctx, h.Q.Ref.Queue)
	if err != nil || !stored.Exists {
		return err
	}
	have := groupstate.RangesOf(slices.Sorted(maps.Keys(stored.Subjects)))
	next := e
	if e.Epoch != stored.Epoch {
		next = e.withCopies(e.Copies.Intersect(have))
		next.Epoch = stored.Epoch
	}
	if h.space.purged > e.Removed && len(have) > 0 {
		first, err := h.s.Store.FirstSeq(ctx, h.Q.Ref) // the leader alone may be corrupt
		if err != nil {
			return err
		}
		next.Removed = max(e.Removed+1, first) - 1
		next = next.withCopies(next.Copies.Union(have.Within(e.Removed+1, next.Removed)))
	}
	if next.equal(e) {
		return nil
	}
	h.mu.Lock()
	defer h.unlock()
	h.setRetained(next)
	for _, v := range h.liveBuffers {
		h.skipRemoved(v, groupstate.Unknown)
	}
	return nil
}
