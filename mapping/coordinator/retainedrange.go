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

func (retained RetainedRange) withCopies(copies groupstate.SeqRanges) RetainedRange {
	retained.Copies, retained.Count, retained.First = copies, copies.Count(0), 0
	if len(copies) > 0 {
		retained.First = copies[0][0]
	}
	return retained
}

func (retained RetainedRange) summary() RetainedRange {
	retained.Copies = nil
	return retained
}

// followedBy returns the retained range after a journal page.
func (retained RetainedRange) followedBy(p journal.Page) RetainedRange {
	next := RetainedRange(p.RetainedRange)
	if next.Count > 0 && next.Copies == nil {
		return next.withCopies(retained.Copies)
	}
	return next
}

func (retained RetainedRange) equal(other RetainedRange) bool {
	return retained.Removed == other.Removed && retained.Epoch == other.Epoch && slices.Equal(retained.Copies, other.Copies)
}

// excludes reports whether the message has been removed from the queue.
func (retained RetainedRange) excludes(seq uint64) bool {
	return seq <= retained.Removed && !retained.Copies.Has(seq)
}

// advance raises Removed for as long as messages are settled or copied, and drops the settled copies.
func (retained RetainedRange) advance(settled, copied groupstate.SeqRanges) RetainedRange {
	before := retained.Removed
	covered := settled.Union(copied)
	if covered.Add(1, before); covered.Has(1) {
		retained.Removed = covered[0][1]
	}
	return retained.withCopies(retained.Copies.Union(copied.Within(before+1, retained.Removed)).Intersect(settled.Gaps(1, retained.Removed)))
}

// firstSeq returns the queue's first sequence, given that of its stream.
func (retained RetainedRange) firstSeq(inStream uint64) uint64 {
	switch {
	case retained.Count > 0:
		return retained.First
	case retained.Removed > 0:
		return max(inStream, retained.Removed+1)
	}
	return inStream
}

// Visible converts the sequences and the message count of a queue's stream to those of the queue.
func (retained RetainedRange) Visible(state jetstream.StreamState) jetstream.StreamState {
	state.LastSeq = max(state.LastSeq, retained.Removed)
	state.Msgs = min(state.Msgs, state.LastSeq-retained.Removed) + retained.Count
	state.FirstSeq = retained.firstSeq(state.FirstSeq)
	return state
}

// mayHaveRetained reports whether a queue deletes consumed messages, or may have done so.
func mayHaveRetained(q domain.Queue, r *schema.Record) bool {
	return q.Keep == domain.KeepUnread || r.Attributes.Keep != nil
}

// RetainedRange returns the queue's retained range without the list of copies.
func (c *Coordinator) RetainedRange() RetainedRange { return c.currentRetained().summary() }

func (c *Coordinator) currentRetained() RetainedRange {
	c.mu.Lock()
	defer c.unlock()
	return c.space.retained
}

// setRetained changes the retained range, and schedules a journal write for it. The caller holds Coordinator.mu.
func (c *Coordinator) setRetained(retained RetainedRange) {
	s := &c.space
	if retained.equal(s.retained) {
		return
	}
	changed := !slices.Equal(retained.Copies, s.retained.Copies)
	s.retained, s.listUnsaved, s.sweepDue = retained, s.listUnsaved || changed, s.sweepDue || changed || s.unlisted
	c.mustWrite = true
	c.wakeWriterSoon()
}

// retainedToStore returns the retained range for the next journal write. The caller holds Coordinator.mu.
func (c *Coordinator) retainedToStore(snapshot bool) RetainedRange {
	if !snapshot && !c.space.listUnsaved {
		return c.space.retained.summary()
	}
	c.space.listUnsaved = false
	return c.space.retained
}

// journaledRetained returns the current retained range once the journal has it. With forceWrite it writes even without changes, which
// fails if this coordinator has been replaced.
func (c *Coordinator) journaledRetained(ctx context.Context, forceWrite bool) (RetainedRange, error) {
	written := make(chan error, 1)
	var retained RetainedRange
	c.locked(func() {
		retained = c.space.retained
		if c.endedBy != nil {
			written <- c.endedBy
		} else {
			c.mustWrite = c.mustWrite || forceWrite
			c.whenJournaled(func(err error) { written <- err })
		}
	})
	select {
	case err := <-written:
		return retained, err
	case <-ctx.Done():
		return retained, context.Cause(ctx)
	}
}

// skipRemoved settles the removed messages in a group state that has just begun or changed its position. The caller holds Coordinator.mu.
func (c *Coordinator) skipRemoved(buf *readBuffer, o groupstate.Outcome) {
	if retained := c.space.retained; buf.kind == domain.Live && buf.Floor() < retained.Removed {
		buf.FinishAs(retained.Copies.Gaps(buf.Floor()+1, retained.Removed), o)
		c.recordChange(buf)
	}
}

// removeThrough removes all messages up to last, and gives the unsettled ones an outcome. The caller holds Coordinator.mu.
func (c *Coordinator) removeThrough(last uint64, o groupstate.Outcome) {
	retained := c.space.retained
	next := retained.advance(groupstate.SeqRanges{{1, last}}, nil)
	if next.equal(retained) {
		return
	}
	for _, g := range c.groups {
		g.buffer(domain.Live).countRemoved(last, o) // while the retained range shows which messages a group that has not begun would get
	}
	c.setRetained(next)
	for g, buf := range c.liveBuffers {
		buf.Purged(last)
		buf.dropCache()
		c.recordChange(buf)
		g.serve()
	}
}

// removeIfServing removes the queue's messages up to last, and counts the unsettled ones under outcome o. An ended coordinator
// removes nothing. The caller does not hold Coordinator.mu.
func (c *Coordinator) removeIfServing(last uint64, o groupstate.Outcome) {
	c.mu.Lock()
	defer c.unlock()
	if c.endedBy == nil {
		c.removeThrough(last, o)
	}
}

// recordPurged records that the queue's stream was purged up to last. The caller holds Coordinator.mu.
func (c *Coordinator) recordPurged(last uint64) {
	if c.Queue.Trims.Load() || c.space.retained.Removed > 0 {
		c.space.purged = max(c.space.purged, last)
		c.removeThrough(last, groupstate.Skipped)
	}
}

// liveBuffers yields the groups that have begun to read the queue. The caller holds Coordinator.mu.
func (c *Coordinator) liveBuffers(yield func(*servedGroup, *readBuffer) bool) {
	for _, g := range c.groups {
		if buf := g.buffers[domain.Live]; buf != nil && buf.Started() && !yield(g, buf) {
			return
		}
	}
}

// openRetained checks the journaled retained range against the streams before a new coordinator serves.
//
// They disagree only after a restore, because a backup reads the journal first. Messages that were copied later are
// added to the retained range, and those that were settled later are removed from it.
func (c *Coordinator) openRetained(ctx context.Context, r *schema.Record, last journal.Page) error {
	if !mayHaveRetained(c.Queue.Queue, r) {
		return nil
	}
	info, err := c.store.Streams.StreamInfo(ctx, c.Queue.Ref.Queue, nil)
	if err != nil {
		return err
	}
	retained := c.space.retained
	c.space.purged, c.space.sweepDue = max(info.State.FirstSeq, 1)-1, last.Pending
	if retained.Count == 0 && c.space.purged <= retained.Removed {
		return nil
	}
	stored, err := c.store.ListCopies(ctx, c.Queue.Ref.Queue)
	if err != nil || !stored.Exists {
		return err
	}
	have := groupstate.RangesOf(slices.Sorted(maps.Keys(stored.Subjects)))
	next := retained
	if retained.Epoch != stored.Epoch {
		next = retained.withCopies(retained.Copies.Intersect(have))
		next.Epoch = stored.Epoch
	}
	if c.space.purged > retained.Removed && len(have) > 0 {
		first, err := c.store.FirstSeq(ctx, c.Queue.Ref) // the leader alone may be corrupt
		if err != nil {
			return err
		}
		next.Removed = max(retained.Removed+1, first) - 1
		next = next.withCopies(next.Copies.Union(have.Within(retained.Removed+1, next.Removed)))
	}
	if next.equal(retained) {
		return nil
	}
	c.mu.Lock()
	defer c.unlock()
	c.setRetained(next)
	for _, buf := range c.liveBuffers {
		c.skipRemoved(buf, groupstate.Unknown)
	}
	return nil
}
