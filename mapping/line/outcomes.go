package line

import (
	"iter"
	"slices"
)

// Every message gets one outcome when it leaves the backlog. The counts are journaled as totals, with every write that settles messages.
// Replay counts each settlement as Unknown until the totals that follow correct it, so only the work of a coordinator that wrote no
// totals stays unknown.

// Outcome is how a message left the backlog. Its value is an index in journaled Counts.
type Outcome uint8

const (
	Unknown Outcome = iota
	Acknowledged
	DeadLettered
	Filtered
	Discarded
	Skipped
	Expired
	outcomeCount

	// Absent is for sequences that were not in the queue when the group started. They are not counted.
	Absent Outcome = 255
	// unread marks sequences that a read of the stream did not find. They are counted as Expired.
	unread Outcome = 254
)

// Counts has the number of messages by Outcome.
type Counts [outcomeCount]uint64

// Tally is the journaled state of a consumer group's outcome counters.
type Tally struct {
	Total  Counts `json:"total"`            // since the group was created
	AtSeek Counts `json:"at_seek,omitzero"` // value of Total at the last seek
	// Counted is the sequence up to which every message's outcome has been counted, even if the message is still in
	// flight or unread.
	Counted uint64 `json:"counted,omitempty"`
	// Purge is the sequence up to which missing messages count as purged rather than expired.
	Purge uint64 `json:"purge,omitempty"`
	// Unsure means that the group's first sequence is unknown: messages missing from the front of the stream may have
	// been removed before the group was created.
	Unsure bool `json:"unsure,omitempty"`
	// Shared means that the stream also holds other groups' messages, so outcomes cannot be inferred from sequence
	// ranges. An unrecorded outcome then sets Partial instead of being counted.
	Shared  bool `json:"shared,omitempty"`
	Partial bool `json:"partial,omitempty"`

	// Spared is the queue's last sequence at the time the group started, by default, at the end of the queue. Messages
	// up to it do not count as consumed by the group.
	Spared uint64 `json:"spared,omitempty"`

	FilterErrors uint64 `json:"filter_errors,omitempty"`
}

// SinceSeek returns the counts since the group's start or last seek.
func (t Tally) SinceSeek() (c Counts) {
	for o := range c {
		c[o] = t.Total[o] - t.AtSeek[o]
	}
	return c
}

// maxExpected limits the sequence ranges of redriven messages that Expect keeps. Messages beyond the limit are counted
// once they are read.
const maxExpected = 1000

// ledger holds a group's outcome counters and the in-memory state that maintains them.
type ledger struct {
	Tally
	open, unsaved bool
	expected      Runs // redriven messages that have no outcome yet; see Expect
	observer      func(Run, Outcome)
}

// Observe registers f to be called for each range of messages whose outcome is counted.
func (l *Line) Observe(f func(Run, Outcome)) { l.ledger.observer = f }

// OpenTally starts counting outcomes at sequence first, unless the journal already has counters. Messages that are
// already settled count as Unknown. If sure is false, first may be lower than the group's real first message. If spare
// is true, earlier messages do not count as consumed (see Tally.Spared).
func (l *Line) OpenTally(first uint64, sure, spare bool) {
	if l.ledger.open {
		return
	}
	t := Tally{Counted: max(first, 1) - 1}
	if spare {
		t.Spared = t.Counted
	}
	if settled := max(l.floor, l.purged); settled > t.Counted {
		t.Total[Unknown], t.Counted = settled-t.Counted, settled
	}
	t.Total[Unknown] += l.settled.Count(t.Counted + 1)
	t.Unsure = !sure && l.LastKnown() <= max(first, 1)-1
	l.ledger.Tally, l.ledger.open, l.ledger.unsaved = t, true, true
}

// Spared returns the last sequence that the group passed over, without consuming it, by starting at the end of the
// queue by default.
func (l *Line) Spared() uint64 { return l.ledger.Spared }

// OpenSharedTally starts counting the outcomes of redriven messages, whose stream is shared with other groups.
func (l *Line) OpenSharedTally() {
	if !l.ledger.open {
		l.ledger.Tally = Tally{Shared: true, Partial: l.floor > 0 || len(l.settled) > 0}
		l.ledger.open, l.ledger.unsaved = true, true
	}
}

// Expect records the sequences of redriven messages, so that they are counted even if they expire or are purged unread.
func (l *Line) Expect(stored Runs) {
	var left Runs
	for _, r := range stored {
		left = slices.AppendSeq(left, l.uncounted(r[0], r[1]))
	}
	if len(left) > 0 {
		l.do(Op{Do: opFinish, Expected: left})
	}
}

// CountFilterErrors adds failed evaluations of the group's filter. They are journaled with the next operation.
func (l *Line) CountFilterErrors(n int) {
	if n > 0 {
		l.ledger.FilterErrors += uint64(n)
		l.ledger.unsaved = true
	}
}

// ExpectPurge records that the messages up to last are about to be purged, so a read that misses them does not count them as expired.
func (l *Line) ExpectPurge(last uint64) {
	if l.ledger.open && last > l.ledger.Purge {
		l.ledger.Purge = last
		l.SaveTally()
	}
}

// CountRemoved counts the unsettled messages up to sequence last under outcome o, except those in absent. It does not
// affect their delivery.
func (l *Line) CountRemoved(last uint64, absent Runs, o Outcome) {
	if l.countThrough(last, absent, o) {
		l.SaveTally()
	}
}

// countThrough counts all uncounted messages up to sequence last under outcome o, except those in absent. It reports
// whether the counters changed.
func (l *Line) countThrough(last uint64, absent Runs, o Outcome) bool {
	if !l.ledger.open || last <= max(l.ledger.Counted, l.floor) {
		return false
	}
	for _, r := range l.backlogIn(1, last, absent) {
		l.ledger.add(r, o)
	}
	l.ledger.Counted, l.ledger.unsaved = last, true
	return true
}

// SaveTally adds the outcome counters to the next journal write, even if no message was settled.
func (l *Line) SaveTally() {
	l.ledger.unsaved = true
	l.do(Op{Do: opFinish})
}

// Account returns the outcome counters and the backlog size, given the first and last sequence that the stream retains.
// Unsettled messages before first count as expired, even if no read has detected that yet. ok is false if counting has
// not started.
func (l *Line) Account(first, last uint64, absent Runs) (t Tally, backlog uint64, ok bool) {
	first = max(first, 1)
	preview := ledger{Tally: l.ledger.Tally}
	for _, r := range l.backlogIn(1, first-1, absent) {
		preview.add(r, Expired)
	}
	return preview.Tally, l.backlogIn(first, last, absent).Count(0), l.ledger.open
}

// HasUncountedDelivery reports whether a message up to last has been delivered and has no outcome, so it may still be acknowledged.
func (l *Line) HasUncountedDelivery(last uint64) bool {
	counted := max(l.floor, l.ledger.Counted)
	if !l.ledger.open || last <= counted {
		return false
	}
	for seq, m := range l.tracked {
		if counted < seq && seq <= last && m.firstDelivered != 0 {
			return true
		}
	}
	return false
}

// SkipTo seeks forward to purge the group's backlog. Unlike Begin, it does not restart the outcome counters, and later
// messages that are settled stay settled.
func (l *Line) SkipTo(gen uint32, from uint64) {
	before, later := l.ledger.Tally, l.Settled(len(l.settled)).Within(max(from, 1), l.LastKnown())
	l.Begin(gen, from)
	l.ledger.AtSeek, l.ledger.Spared = before.AtSeek, before.Spared
	l.FinishAs(later, Absent)
}

// backlogIn returns the messages in [from, to] whose outcome has not been counted yet.
func (l *Line) backlogIn(from, to uint64, absent Runs) (all Runs) {
	all = slices.Collect(l.uncounted(from, to))
	switch {
	case len(all) == 0:
	case l.ledger.Shared:
		var known Runs
		for _, seq := range l.trackedIn(Run{from, to}) {
			known.Add(seq, seq)
		}
		all = all.Intersect(known.Union(l.ledger.expected))
	case len(absent) > 0:
		all = all.Intersect(absent.Gaps(from, to))
	}
	return all
}

// uncounted yields the ranges in [from, to] that are neither settled nor included in the outcome counters.
func (l *Line) uncounted(from, to uint64) iter.Seq[Run] {
	return func(yield func(Run) bool) {
		from := max(from, l.floor+1, l.ledger.Counted+1)
		for _, done := range l.settled[l.settled.after(from):] {
			if done[0] > to {
				break
			}
			if from < done[0] && !yield(Run{from, done[0] - 1}) {
				return
			}
			from = done[1] + 1
		}
		if from <= to {
			yield(Run{from, to})
		}
	}
}

// count records outcome o for the messages in [from, to], which are about to be settled.
func (l *Line) count(from, to uint64, o Outcome) {
	g := &l.ledger
	for r := range l.uncounted(from, to) {
		g.unsaved = true // even if no count changes, because replay counts the range as Unknown
		switch {
		case !g.open:
		case g.Shared && (o == unread || o == Unknown):
			g.Partial = g.Partial || o == Unknown
			for _, own := range g.expected.Within(r[0], r[1]) {
				g.add(own, o)
			}
		default:
			g.add(r, o)
		}
	}
	g.expected.remove(Run{from, to})
}

// add counts a range of messages under an outcome. All counting goes through it.
func (g *ledger) add(r Run, o Outcome) {
	if o == Absent {
		return
	}
	if o == unread || o == Expired {
		switch o = Expired; {
		case r[1] <= g.Purge:
			o = Skipped
		case r[0] <= g.Purge:
			g.add(Run{r[0], g.Purge}, Skipped)
			r[0] = g.Purge + 1
		case g.Unsure:
			o = Unknown
		}
	}
	g.Total[o] += r[1] - r[0] + 1
	g.Unsure, g.unsaved = false, true
	if g.observer != nil {
		g.observer(r, o)
	}
}

// afterSeek returns the outcome counters for a group that seeks to the sequence after floor.
func (g ledger) afterSeek(floor uint64) ledger {
	g.AtSeek, g.Counted, g.Spared, g.Unsure, g.unsaved = g.Total, floor, 0, false, true
	return g
}

// apply applies the fields of an operation that affect the outcome counters.
func (g *ledger) apply(o Op) {
	for _, r := range o.Expected {
		g.expected.Add(r[0], r[1])
	}
	if o.Tally != nil {
		g.Tally, g.open, g.unsaved = *o.Tally, true, false
	}
	g.expected.remove(Run{0, g.Counted})
	g.expected = g.expected[:min(len(g.expected), maxExpected)]
}

// appendTo attaches the outcome counters to the last operation, if a journal replay needs them.
func (g *ledger) appendTo(ops []Op) {
	if g.open && g.unsaved && len(ops) > 0 {
		ops[len(ops)-1].Tally, g.unsaved = new(g.Tally), false
	}
}

// TallySnapshot returns operations that restore only the outcome counters of redriven messages, for use with a stream
// whose sequences differ.
func (l *Line) TallySnapshot() []Op {
	l.OpenSharedTally()
	t := l.ledger.Tally
	t.Counted, t.Purge = 0, 0
	return []Op{{Do: opFinish, Tally: &t}}
}
