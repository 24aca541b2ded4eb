package coordinator

import (
	"context"
	"slices"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
	"dms/mapping/schema"

	"github.com/nats-io/nats.go/jetstream"
)

// Extent says which messages remain in a queue that deletes consumed messages: those above Removed in its stream, and those
// that were copied to schema.AsideStream. The stream keeps removed messages for its deduplication window.
//
// An extent only shrinks, and is journaled before any data is deleted. So deleting what is outside a journaled extent is
// safe at any time, even for a coordinator that has been replaced.
type Extent journal.Extent

func (e Extent) withCopies(copies groupstate.Runs) Extent {
	e.Copies, e.Count, e.First = copies, copies.Count(0), 0
	if len(copies) > 0 {
		e.First = copies[0][0]
	}
	return e
}

// summary omits the list of copies.
func (e Extent) summary() Extent {
	e.Copies = nil
	return e
}

// followedBy returns the extent after a journal page.
func (e Extent) followedBy(p journal.Page) Extent {
	next := Extent(p.Extent)
	if next.Count > 0 && next.Copies == nil {
		return next.withCopies(e.Copies)
	}
	return next
}

func (e Extent) equal(other Extent) bool {
	return e.Removed == other.Removed && e.Epoch == other.Epoch && slices.Equal(e.Copies, other.Copies)
}

// excludes reports whether the message has been removed from the queue.
func (e Extent) excludes(seq uint64) bool { return seq <= e.Removed && !e.Copies.Has(seq) }

// advance raises Removed for as long as messages are settled or copied, and drops the settled copies.
func (e Extent) advance(settled, copied groupstate.Runs) Extent {
	before := e.Removed
	covered := settled.Union(copied)
	if covered.Add(1, before); covered.Has(1) {
		e.Removed = covered[0][1]
	}
	return e.withCopies(e.Copies.Union(copied.Within(before+1, e.Removed)).Intersect(settled.Gaps(1, e.Removed)))
}

// firstSeq returns the queue's first sequence, given that of its stream.
func (e Extent) firstSeq(inStream uint64) uint64 {
	switch {
	case e.Count > 0:
		return e.First
	case e.Removed > 0:
		return max(inStream, e.Removed+1)
	}
	return inStream
}

// Visible converts the sequences and the message count of a queue's stream to those of the queue.
func (e Extent) Visible(state jetstream.StreamState) jetstream.StreamState {
	state.LastSeq = max(state.LastSeq, e.Removed)
	state.Msgs = min(state.Msgs, state.LastSeq-e.Removed) + e.Count
	state.FirstSeq = e.firstSeq(state.FirstSeq)
	return state
}

// mayHaveExtent reports whether a queue deletes consumed messages, or may have done so.
func mayHaveExtent(q domain.Queue, r *schema.Record) bool {
	return q.Keep == domain.KeepUnread || r.Attributes.Keep != nil
}

// Extent returns the queue's extent without the list of copies.
func (h *Home) Extent() Extent { return h.currentExtent().summary() }

func (h *Home) currentExtent() Extent {
	h.mu.Lock()
	defer h.unlock()
	return h.space.extent
}

// setExtent changes the extent, and schedules a journal write for it. The caller holds h.mu.
func (h *Home) setExtent(e Extent) {
	s := &h.space
	if e.equal(s.extent) {
		return
	}
	changed := !slices.Equal(e.Copies, s.extent.Copies)
	s.extent, s.listUnsaved, s.sweepDue = e, s.listUnsaved || changed, s.sweepDue || changed || s.unlisted
	h.mustWrite = true
	h.wakeWriterSoon()
}

// extentToStore returns the extent for the next journal write. The caller holds h.mu.
func (h *Home) extentToStore(snapshot bool) Extent {
	if !snapshot && !h.space.listUnsaved {
		return h.space.extent.summary()
	}
	h.space.listUnsaved = false
	return h.space.extent
}

// journaledExtent returns the current extent once the journal has it. With forceWrite it writes even without changes, which
// fails if this coordinator has been replaced.
func (h *Home) journaledExtent(ctx context.Context, forceWrite bool) (Extent, error) {
	written := make(chan error, 1)
	var e Extent
	h.locked(func() {
		e = h.space.extent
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

// skipRemoved settles the removed messages in a line that has just begun or changed its position. The caller holds h.mu.
func (h *Home) skipRemoved(v *bufferedLine, o groupstate.Outcome) {
	if e := h.space.extent; v.kind == domain.Live && v.Floor() < e.Removed {
		v.FinishAs(e.Copies.Gaps(v.Floor()+1, e.Removed), o)
		h.noteChange(v)
	}
}

// removeThrough removes all messages up to last, and gives the unsettled ones an outcome. The caller holds h.mu.
func (h *Home) removeThrough(last uint64, o groupstate.Outcome) {
	e := h.space.extent
	next := e.advance(groupstate.Runs{{1, last}}, nil)
	if next.equal(e) {
		return
	}
	for _, g := range h.groups {
		g.line(domain.Live).countRemoved(last, o) // while the extent shows which messages a group that has not begun would get
	}
	h.setExtent(next)
	for g, v := range h.liveLines {
		v.Purged(last)
		v.dropCache()
		h.noteChange(v)
		g.serve()
	}
}

// notePurged records that the queue's stream was purged up to last. The caller holds h.mu.
func (h *Home) notePurged(last uint64) {
	if h.Q.Trims.Load() || h.space.extent.Removed > 0 {
		h.space.purged = max(h.space.purged, last)
		h.removeThrough(last, groupstate.Skipped)
	}
}

// liveLines yields the groups that have begun to read the queue. The caller holds h.mu.
func (h *Home) liveLines(yield func(*servedGroup, *bufferedLine) bool) {
	for _, g := range h.groups {
		if v := g.lines[domain.Live]; v != nil && v.Begun() && !yield(g, v) {
			return
		}
	}
}
