package groupstate

import (
	"iter"
	"slices"
)

// Every message gets one outcome when it is settled, and the journal write that settles it includes the totals. A replay counts settled
// messages as Unknown until the next totals replace the counts, so only those of a node that wrote no totals stay Unknown.

// Outcome is how a group settled a message. Its value is an index into Counts, which is journaled.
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

	// Absent is the outcome of messages that were not in the queue when the consumer group started. They are not counted.
	Absent Outcome = 255
	// unread marks sequences that a read of the stream did not find. They are counted as Expired.
	unread Outcome = 254
)

// Counts holds the number of messages that ended in each way (acknowledged, expired and so on), indexed by Outcome.
type Counts [outcomeCount]uint64

// Counters is the persisted state of a consumer group's outcome counters (messages acknowledged, expired and so on).
type Counters struct {
	Total  Counts `json:"total"`            // number of messages per outcome since the consumer group was created
	AtSeek Counts `json:"at_seek,omitzero"` // value of Total when the group's read position was last reset
	// Counted is the sequence up to which all messages are in the totals, even if they are still in flight or unread.
	Counted uint64 `json:"counted,omitempty"`
	// Purge is the sequence up to which missing messages count as Skipped rather than Expired.
	Purge uint64 `json:"purge,omitempty"`
	// Unsure means that the group's first sequence is unknown: missing messages at the front may predate the group.
	Unsure bool `json:"unsure,omitempty"`
	// Shared means that the stream also holds other consumer groups' messages, so the length of a sequence range is not a count
	// of this group's messages. If a range has no recorded outcome, the State then sets Partial to mark the totals as incomplete.
	Shared  bool `json:"shared,omitempty"`
	Partial bool `json:"partial,omitempty"`

	// Spared is the last sequence before a default start at the end of the queue, or 0. The group has not consumed those messages.
	Spared uint64 `json:"spared,omitempty"`

	FilterErrors uint64 `json:"filter_errors,omitempty"`

	// Earlier versions drop the fields below when they store the counters, so a zero value proves nothing.

	// Highest has the highest sequence that was dead-lettered, discarded, skipped or counted as Unknown; 0 if not known.
	Highest Counts `json:"highest,omitzero"`
	// FilterSum identifies the filter that has decided on every finished message after sequence number FilterAfter.
	FilterSum   uint64 `json:"filter,omitempty"`
	FilterAfter uint64 `json:"filter_after,omitempty"`
}

// SinceSeek returns the counts since the last seek, or else since the group's creation.
func (t Counters) SinceSeek() (c Counts) {
	for o := range c {
		c[o] = t.Total[o] - t.AtSeek[o]
	}
	return c
}

// maxExpected limits the ranges that State.Expect keeps. Messages in further ranges are counted only once they have been read.
const maxExpected = 1000

// ledger holds the Counters, and the in-memory state that maintains them.
type ledger struct {
	Counters
	open, unsaved bool
	expected      SeqRanges // sequence ranges of redriven dead letters not yet counted as acknowledged, expired etc.; see Expect
	observer      func(Run, Outcome)
}

// Observe makes the state call f for each range of messages that it counts.
func (l *State) Observe(f func(Run, Outcome)) { l.ledger.observer = f }

// OpenCounters starts counting at sequence first, unless the counters exist. Messages that are already settled count as Unknown. Unless
// sure is set, the group's real first sequence may be higher. spare sets Counters.Spared.
func (l *State) OpenCounters(first uint64, sure, spare bool) {
	if l.ledger.open {
		return
	}
	t := Counters{Counted: max(first, 1) - 1}
	if spare {
		t.Spared = t.Counted
	}
	if settled := max(l.floor, l.purged); settled > t.Counted {
		t.Total[Unknown], t.Counted = settled-t.Counted, settled
	}
	t.Total[Unknown] += l.settled.Count(t.Counted + 1)
	if t.Total[Unknown] > 0 {
		t.Highest[Unknown] = max(l.LastKnown(), t.Counted)
	}
	t.Unsure = !sure && l.LastKnown() <= max(first, 1)-1
	l.ledger.Counters, l.ledger.open, l.ledger.unsaved = t, true, true
}

// Spared returns Counters.Spared.
func (l *State) Spared() uint64 { return l.ledger.Spared }

// OpenSharedCounters is OpenCounters for redriven messages; see Counters.Shared.
func (l *State) OpenSharedCounters() {
	if !l.ledger.open {
		l.ledger.Counters = Counters{Shared: true, Partial: l.floor > 0 || len(l.settled) > 0}
		l.ledger.open, l.ledger.unsaved = true, true
	}
}

// Expect records newly stored redriven messages, so that they are counted even if they expire or are purged unread.
func (l *State) Expect(stored SeqRanges) {
	var left SeqRanges
	for _, r := range stored {
		left = slices.AppendSeq(left, l.uncounted(r[0], r[1]))
	}
	if len(left) > 0 {
		l.do(Op{Do: opFinish, Expected: left})
	}
}

// CountFilterErrors counts n failed evaluations of the group's filter. The count is journaled with the next change.
func (l *State) CountFilterErrors(n int) {
	if n > 0 {
		l.ledger.FilterErrors += uint64(n)
		l.ledger.unsaved = true
	}
}

// RecordFilter records that the filter with the given checksum applies from now on. If first is true, the group has had no
// other filter. The change is persisted with the next state change, which is the first that can depend on it.
func (l *State) RecordFilter(sum uint64, first bool) {
	g := &l.ledger
	if !g.open || g.FilterSum == sum {
		return
	}
	if g.FilterSum, g.unsaved = sum, true; !first {
		g.FilterAfter = l.LastKnown()
	}
}

// ExpectPurge announces a purge up to last, so that a read that misses those messages does not count them as expired.
func (l *State) ExpectPurge(last uint64) {
	if l.ledger.open && last > l.ledger.Purge {
		l.ledger.Purge = last
		l.SaveCounters()
	}
}

// CountRemoved counts the unsettled messages up to last, except those in absent. It does not affect delivery.
func (l *State) CountRemoved(last uint64, absent SeqRanges, o Outcome) {
	if l.countThrough(last, absent, o) {
		l.SaveCounters()
	}
}

// countThrough is CountRemoved without the operation that saves the counters. It reports whether they have changed.
func (l *State) countThrough(last uint64, absent SeqRanges, o Outcome) bool {
	if !l.ledger.open || last <= max(l.ledger.Counted, l.floor) {
		return false
	}
	for _, r := range l.backlogIn(1, last, absent) {
		l.ledger.add(r, o)
	}
	l.ledger.Counted, l.ledger.unsaved = last, true
	return true
}

// SaveCounters makes the next Unsaved include the counters, even if no message was settled.
func (l *State) SaveCounters() {
	l.ledger.unsaved = true
	l.do(Op{Do: opFinish})
}

// Account returns the counters and the number of pending messages, given the stream's first and last sequence. It ignores those in absent,
// and counts unsettled messages before first as expired, even if no read has shown that. ok is false before OpenCounters.
func (l *State) Account(first, last uint64, absent SeqRanges) (t Counters, backlog uint64, ok bool) {
	first = max(first, 1)
	preview := ledger{Counters: l.ledger.Counters}
	for _, r := range l.backlogIn(1, first-1, absent) {
		preview.add(r, Expired)
	}
	return preview.Counters, l.backlogIn(first, last, absent).Count(0), l.ledger.open
}

// HasUncountedDelivery reports whether a delivered message up to last has no outcome yet, and so may still be acknowledged.
func (l *State) HasUncountedDelivery(last uint64) bool {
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

// SkipTo is Begin for discarding the messages before from. The counts continue, and later settled messages stay settled.
func (l *State) SkipTo(gen uint32, from uint64) {
	before, later := l.ledger.Counters, l.Settled(len(l.settled)).Within(max(from, 1), l.LastKnown())
	l.Begin(gen, from)
	l.ledger.AtSeek, l.ledger.Spared, l.ledger.FilterAfter = before.AtSeek, before.Spared, before.FilterAfter
	l.FinishAs(later, Absent)
}

// backlogIn returns the group's messages in [from, to] that have no outcome yet, except those in absent.
func (l *State) backlogIn(from, to uint64, absent SeqRanges) (all SeqRanges) {
	all = slices.Collect(l.uncounted(from, to))
	switch {
	case len(all) == 0:
	case l.ledger.Shared:
		all = all.Intersect(RangesOf(l.trackedIn(Run{from, to})).Union(l.ledger.expected))
	case len(absent) > 0:
		all = all.Intersect(absent.Gaps(from, to))
	}
	return all
}

// uncounted yields the ranges within [from, to] that are neither settled nor counted.
func (l *State) uncounted(from, to uint64) iter.Seq[Run] {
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

// count gives an outcome to the uncounted messages in [from, to], which are about to be settled.
func (l *State) count(from, to uint64, o Outcome) {
	g := &l.ledger
	for r := range l.uncounted(from, to) {
		g.unsaved = true // save the totals even if unchanged, or reloading the state would count the range as Unknown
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

// add does all counting. Missing messages count as Skipped instead of Expired if they were purged.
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
	rare := o != Acknowledged && o != Filtered && o != Expired // the others would enlarge most journal writes
	if rare && !g.Shared && (g.Total[o] == 0 || g.Highest[o] > 0) {
		g.Highest[o] = max(g.Highest[o], r[1])
	}
	g.Total[o] += r[1] - r[0] + 1
	g.Unsure, g.unsaved = false, true
	if g.observer != nil {
		g.observer(r, o)
	}
}

// afterSeek returns the ledger after a seek to floor+1.
func (g ledger) afterSeek(floor uint64) ledger {
	g.AtSeek, g.Counted, g.Spared, g.Unsure, g.unsaved = g.Total, floor, 0, false, true
	g.FilterAfter = 0 // the messages after floor are read again
	return g
}

func (g *ledger) apply(o Op) {
	for _, r := range o.Expected {
		g.expected.Add(r[0], r[1])
	}
	if o.Counters != nil {
		g.Counters, g.open, g.unsaved = *o.Counters, true, false
	}
	g.expected.remove(Run{0, g.Counted})
	g.expected = g.expected[:min(len(g.expected), maxExpected)]
}

// appendTo attaches the counters to the last operation, if they have unsaved changes.
func (g *ledger) appendTo(ops []Op) {
	if g.open && g.unsaved && len(ops) > 0 {
		ops[len(ops)-1].Counters, g.unsaved = new(g.Counters), false
	}
}

// CountersSnapshot restores only the counters of redriven messages. It has no sequences, so it survives their renumbering.
func (l *State) CountersSnapshot() []Op {
	l.OpenSharedCounters()
	t := l.ledger.Counters
	t.Counted, t.Purge = 0, 0
	return []Op{{Do: opFinish, Counters: &t}}
}
