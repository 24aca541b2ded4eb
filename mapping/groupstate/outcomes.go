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
func (c Counters) SinceSeek() (counts Counts) {
	for o := range counts {
		counts[o] = c.Total[o] - c.AtSeek[o]
	}
	return counts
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

// Observe registers f, which is called with the range and the outcome whenever messages are counted.
func (s *State) Observe(f func(Run, Outcome)) { s.ledger.observer = f }

// OpenCounters starts counting outcomes at sequence first, unless the counters exist. Messages that are already settled count
// as Unknown. If sure is false, the group's real first sequence may be higher. If spare is true, the messages before first do
// not count as consumed by the group.
func (s *State) OpenCounters(first uint64, sure, spare bool) {
	if s.ledger.open {
		return
	}
	c := Counters{Counted: max(first, 1) - 1}
	if spare {
		c.Spared = c.Counted
	}
	if settled := max(s.floor, s.purged); settled > c.Counted {
		c.Total[Unknown], c.Counted = settled-c.Counted, settled
	}
	c.Total[Unknown] += s.settled.Count(c.Counted + 1)
	if c.Total[Unknown] > 0 {
		c.Highest[Unknown] = max(s.LastKnown(), c.Counted)
	}
	c.Unsure = !sure && s.LastKnown() <= max(first, 1)-1
	s.ledger.Counters, s.ledger.open, s.ledger.unsaved = c, true, true
}

// Spared returns the last sequence before the group's start, if the group started at the end of the queue by default, and
// otherwise 0. The group has not consumed the messages up to there.
func (s *State) Spared() uint64 { return s.ledger.Spared }

// OpenSharedCounters starts counting the outcomes of redriven messages, unless the counters exist. Their stream also holds
// other groups' messages, so the length of a range of sequences is not a count of this group's messages.
func (s *State) OpenSharedCounters() {
	if !s.ledger.open {
		s.ledger.Counters = Counters{Shared: true, Partial: s.floor > 0 || len(s.settled) > 0}
		s.ledger.open, s.ledger.unsaved = true, true
	}
}

// Expect records newly stored redriven messages, so that they are counted even if they expire or are purged unread.
func (s *State) Expect(stored SeqRanges) {
	var left SeqRanges
	for _, r := range stored {
		left = slices.AppendSeq(left, s.uncounted(r[0], r[1]))
	}
	if len(left) > 0 {
		s.do(Op{Do: opFinish, Expected: left})
	}
}

// CountFilterErrors counts n failed evaluations of the group's filter. The count is journaled with the next change.
func (s *State) CountFilterErrors(n int) {
	if n > 0 {
		s.ledger.FilterErrors += uint64(n)
		s.ledger.unsaved = true
	}
}

// RecordFilter records that the filter with the given checksum applies from now on. If first is true, the group has had no
// other filter. The change is persisted with the next state change, which is the first that can depend on it.
func (s *State) RecordFilter(sum uint64, first bool) {
	l := &s.ledger
	if !l.open || l.FilterSum == sum {
		return
	}
	if l.FilterSum, l.unsaved = sum, true; !first {
		l.FilterAfter = s.LastKnown()
	}
}

// ExpectPurge announces a purge up to last, so that a read that misses those messages does not count them as expired.
func (s *State) ExpectPurge(last uint64) {
	if s.ledger.open && last > s.ledger.Purge {
		s.ledger.Purge = last
		s.SaveCounters()
	}
}

// CountRemoved counts the unsettled messages up to sequence last under outcome o, except those in absent. It changes only the
// counters, not which messages are delivered.
func (s *State) CountRemoved(last uint64, absent SeqRanges, o Outcome) {
	if s.countThrough(last, absent, o) {
		s.SaveCounters()
	}
}

// countThrough counts the messages up to sequence last under outcome o, except those that are already counted or listed in
// absent. It reports whether the counters have changed, and so must be journaled.
func (s *State) countThrough(last uint64, absent SeqRanges, o Outcome) bool {
	if !s.ledger.open || last <= max(s.ledger.Counted, s.floor) {
		return false
	}
	for _, r := range s.backlogIn(1, last, absent) {
		s.ledger.add(r, o)
	}
	s.ledger.Counted, s.ledger.unsaved = last, true
	return true
}

// SaveCounters makes the next journal write include the counters, even if no message was settled.
func (s *State) SaveCounters() {
	s.ledger.unsaved = true
	s.do(Op{Do: opFinish})
}

// Account returns the counters and the number of pending messages, given the stream's first and last sequence. It ignores those in absent,
// and counts unsettled messages before first as expired, even if no read has shown that. ok is false before OpenCounters.
func (s *State) Account(first, last uint64, absent SeqRanges) (c Counters, backlog uint64, ok bool) {
	first = max(first, 1)
	preview := ledger{Counters: s.ledger.Counters}
	for _, r := range s.backlogIn(1, first-1, absent) {
		preview.add(r, Expired)
	}
	return preview.Counters, s.backlogIn(first, last, absent).Count(0), s.ledger.open
}

// HasUncountedDelivery reports whether a delivered message up to last has no outcome yet, and so may still be acknowledged.
func (s *State) HasUncountedDelivery(last uint64) bool {
	counted := max(s.floor, s.ledger.Counted)
	if !s.ledger.open || last <= counted {
		return false
	}
	for seq, m := range s.tracked {
		if counted < seq && seq <= last && m.firstDelivered != 0 {
			return true
		}
	}
	return false
}

// SkipTo discards the group's pending messages by moving its read position forward to sequence from, as generation gen. Unlike
// after a seek, the counts of outcomes continue, and later messages that are settled stay settled.
func (s *State) SkipTo(gen uint32, from uint64) {
	before, later := s.ledger.Counters, s.Settled(len(s.settled)).Within(max(from, 1), s.LastKnown())
	s.Begin(gen, from)
	s.ledger.AtSeek, s.ledger.Spared, s.ledger.FilterAfter = before.AtSeek, before.Spared, before.FilterAfter
	s.FinishAs(later, Absent)
}

// backlogIn returns the group's messages in [from, to] that have no outcome yet, except those in absent.
func (s *State) backlogIn(from, to uint64, absent SeqRanges) (all SeqRanges) {
	all = slices.Collect(s.uncounted(from, to))
	switch {
	case len(all) == 0:
	case s.ledger.Shared:
		all = all.Intersect(RangesOf(s.trackedIn(Run{from, to})).Union(s.ledger.expected))
	case len(absent) > 0:
		all = all.Intersect(absent.Gaps(from, to))
	}
	return all
}

// uncounted yields the ranges within [from, to] that are neither settled nor counted.
func (s *State) uncounted(from, to uint64) iter.Seq[Run] {
	return func(yield func(Run) bool) {
		from := max(from, s.floor+1, s.ledger.Counted+1)
		for _, done := range s.settled[s.settled.after(from):] {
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
func (s *State) count(from, to uint64, o Outcome) {
	l := &s.ledger
	for r := range s.uncounted(from, to) {
		l.unsaved = true // save the totals even if unchanged, or reloading the state would count the range as Unknown
		switch {
		case !l.open:
		case l.Shared && (o == unread || o == Unknown):
			l.Partial = l.Partial || o == Unknown
			for _, own := range l.expected.Within(r[0], r[1]) {
				l.add(own, o)
			}
		default:
			l.add(r, o)
		}
	}
	l.expected.remove(Run{from, to})
}

// add counts the messages of a range under outcome o. Missing messages count as Skipped instead of Expired if they were purged.
// All counting goes through this method.
func (l *ledger) add(r Run, o Outcome) {
	if o == Absent {
		return
	}
	if o == unread || o == Expired {
		switch o = Expired; {
		case r[1] <= l.Purge:
			o = Skipped
		case r[0] <= l.Purge:
			l.add(Run{r[0], l.Purge}, Skipped)
			r[0] = l.Purge + 1
		case l.Unsure:
			o = Unknown
		}
	}
	rare := o != Acknowledged && o != Filtered && o != Expired // the others would enlarge most journal writes
	if rare && !l.Shared && (l.Total[o] == 0 || l.Highest[o] > 0) {
		l.Highest[o] = max(l.Highest[o], r[1])
	}
	l.Total[o] += r[1] - r[0] + 1
	l.Unsure, l.unsaved = false, true
	if l.observer != nil {
		l.observer(r, o)
	}
}

// afterSeek returns the ledger after a seek to floor+1.
func (l ledger) afterSeek(floor uint64) ledger {
	l.AtSeek, l.Counted, l.Spared, l.Unsure, l.unsaved = l.Total, floor, 0, false, true
	l.FilterAfter = 0 // the messages after floor are read again
	return l
}

func (l *ledger) apply(o Op) {
	for _, r := range o.Expected {
		l.expected.Add(r[0], r[1])
	}
	if o.Counters != nil {
		l.Counters, l.open, l.unsaved = *o.Counters, true, false
	}
	l.expected.remove(Run{0, l.Counted})
	l.expected = l.expected[:min(len(l.expected), maxExpected)]
}

// appendTo attaches the counters to the last operation, if they have unsaved changes.
func (l *ledger) appendTo(ops []Op) {
	if l.open && l.unsaved && len(ops) > 0 {
		ops[len(ops)-1].Counters, l.unsaved = new(l.Counters), false
	}
}

// CountersSnapshot restores only the counters of redriven messages. It has no sequences, so it survives their renumbering.
func (s *State) CountersSnapshot() []Op {
	s.OpenSharedCounters()
	c := s.ledger.Counters
	c.Counted, c.Purge = 0, 0
	return []Op{{Do: opFinish, Counters: &c}}
}
