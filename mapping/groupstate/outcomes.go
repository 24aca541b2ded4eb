package groupstate

import (
	"iter"
	"slices"
)

// Every message gets one outcome, such as Acknowledged or Expired, when the consumer group finishes with it. The journal is
// the stored log of consumer-group state changes. If a journal write finishes messages, it includes the totals per outcome.
// During a replay, a finished message counts as Unknown until the next stored totals replace the counts. Only messages
// finished by a node that wrote no totals stay Unknown.

// Outcome is the way in which a consumer group finished with a message, such as acknowledgement or expiry. Its numeric value
// is an index into Counts, which is persisted.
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
	// Counted is the sequence number up to which all messages are accounted for in the totals and must not be counted again,
	// even if they are still in flight or unread.
	Counted uint64 `json:"counted,omitempty"`
	// Purge is the sequence number up to which messages missing from the stream count as purged (outcome Skipped) rather
	// than expired.
	Purge uint64 `json:"purge,omitempty"`
	// Unsure means that the sequence number of the consumer group's first message is unknown: messages missing from the
	// front of the stream may have been removed before the group was created.
	Unsure bool `json:"unsure,omitempty"`
	// Shared means that the stream also holds other consumer groups' messages, so the length of a sequence range is not a count
	// of this group's messages. If a range has no recorded outcome, the State then sets Partial to mark the totals as incomplete.
	Shared  bool `json:"shared,omitempty"`
	Partial bool `json:"partial,omitempty"`

	// Spared applies to a group that started at the end of the queue by default. It is the sequence number of the last message
	// before that start, or 0 if there is none. The messages up to that number do not count as consumed by the group.
	Spared uint64 `json:"spared,omitempty"`

	FilterErrors uint64 `json:"filter_errors,omitempty"`

	// Earlier versions drop the fields below when they store the counters, so a zero value proves nothing.

	// Highest has the highest sequence number that was dead-lettered, discarded, skipped or counted as Unknown. It is 0 if
	// that is not known.
	Highest Counts `json:"highest,omitzero"`
	// FilterSum identifies the filter that has decided on every finished message after sequence number FilterAfter.
	FilterSum   uint64 `json:"filter,omitempty"`
	FilterAfter uint64 `json:"filter_after,omitempty"`
}

// SinceSeek returns the number of messages per outcome since the consumer group's read position was last reset or, if it
// never was, since the group was created.
func (t Counters) SinceSeek() (c Counts) {
	for o := range c {
		c[o] = t.Total[o] - t.AtSeek[o]
	}
	return c
}

// maxExpected limits the sequence ranges that State.Expect keeps for the group's statistics. The ranges hold redriven
// messages (dead letters sent back to the group). Messages in further ranges are counted only after they have been read.
const maxExpected = 1000

// ledger holds a consumer group's outcome counters (messages acknowledged, expired and so on) and the in-memory state that
// maintains them.
type ledger struct {
	Counters
	open, unsaved bool
	expected      SeqRanges // sequence ranges of redriven dead letters not yet counted as acknowledged, expired etc.; see Expect
	observer      func(Run, Outcome)
}

// Observe registers f to be called whenever a range of messages is counted as acknowledged, expired and so on. f receives
// the sequence range and that outcome.
func (l *State) Observe(f func(Run, Outcome)) { l.ledger.observer = f }

// OpenCounters starts the group's outcome counters (messages acknowledged, expired and so on) at sequence number first, unless
// they already exist. Messages that are already finished count as Unknown. If sure is false, first may be lower than the
// number of the group's real first message. If spare is true, messages before first do not count as consumed by the group
// (see Counters.Spared).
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

// Spared returns the sequence number of the last message before the group's start, if the group started at the end of the
// queue by default. The group has not consumed that message. Spared returns 0 if there is no such message.
func (l *State) Spared() uint64 { return l.ledger.Spared }

// OpenSharedCounters starts the outcome counters (messages acknowledged, expired and so on) of a State that tracks redriven dead
// letters, whose stream also holds other groups' messages. It does nothing if the counters exist.
func (l *State) OpenSharedCounters() {
	if !l.ledger.open {
		l.ledger.Counters = Counters{Shared: true, Partial: l.floor > 0 || len(l.settled) > 0}
		l.ledger.open, l.ledger.unsaved = true, true
	}
}

// Expect records the sequence numbers of newly stored redriven messages (dead letters sent back to the group), so that the
// group's statistics include them even if they expire or are purged before they are read.
func (l *State) Expect(stored SeqRanges) {
	var left SeqRanges
	for _, r := range stored {
		left = slices.AppendSeq(left, l.uncounted(r[0], r[1]))
	}
	if len(left) > 0 {
		l.do(Op{Do: opFinish, Expected: left})
	}
}

// CountFilterErrors adds n to the number of times that the group's message filter could not be evaluated. The count is
// persisted with the next state change.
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

// ExpectPurge records that the messages up to sequence number last are about to be purged, so a read that misses them does
// not count them as expired.
func (l *State) ExpectPurge(last uint64) {
	if l.ledger.open && last > l.ledger.Purge {
		l.ledger.Purge = last
		l.SaveCounters()
	}
}

// CountRemoved adds the unfinished messages up to sequence number last to the group's counter for outcome o, except the
// messages in absent. It changes only the statistics, not which messages are delivered.
func (l *State) CountRemoved(last uint64, absent SeqRanges, o Outcome) {
	if l.countThrough(last, absent, o) {
		l.SaveCounters()
	}
}

// countThrough adds the messages up to sequence number last to the group's counter for outcome o, except those already
// counted or listed in absent. It reports whether the counters' state changed and must be saved.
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

// SaveCounters makes the next call of Unsaved include the group's outcome counters (messages acknowledged, expired and so on),
// even if no message was finished.
func (l *State) SaveCounters() {
	l.ledger.unsaved = true
	l.do(Op{Do: opFinish})
}

// Account returns the group's outcome counters (messages acknowledged, expired and so on) and its number of pending
// messages. first and last are the sequence numbers that bound the stream's contents, and absent lists numbers to ignore.
// Unfinished messages before first count as expired, even if no read has detected that yet. ok is false if counting has not
// started.
func (l *State) Account(first, last uint64, absent SeqRanges) (t Counters, backlog uint64, ok bool) {
	first = max(first, 1)
	preview := ledger{Counters: l.ledger.Counters}
	for _, r := range l.backlogIn(1, first-1, absent) {
		preview.add(r, Expired)
	}
	return preview.Counters, l.backlogIn(first, last, absent).Count(0), l.ledger.open
}

// HasUncountedDelivery reports whether any message up to sequence number last has been delivered but not yet counted as
// finished, so it may still be acknowledged.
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

// SkipTo discards the group's pending messages by moving its read position forward to sequence number from. gen is the
// group's new count of position resets. Unlike Begin, SkipTo does not restart the outcome counters (messages acknowledged,
// expired and so on), and later messages that are already finished stay finished.
func (l *State) SkipTo(gen uint32, from uint64) {
	before, later := l.ledger.Counters, l.Settled(len(l.settled)).Within(max(from, 1), l.LastKnown())
	l.Begin(gen, from)
	l.ledger.AtSeek, l.ledger.Spared, l.ledger.FilterAfter = before.AtSeek, before.Spared, before.FilterAfter
	l.FinishAs(later, Absent)
}

// backlogIn returns the group's messages in the sequence range [from, to] that have not yet been counted as acknowledged,
// expired and so on. absent lists sequence numbers to leave out.
func (l *State) backlogIn(from, to uint64, absent SeqRanges) (all SeqRanges) {
	all = slices.Collect(l.uncounted(from, to))
	switch {
	case len(all) == 0:
	case l.ledger.Shared:
		var known SeqRanges
		for _, seq := range l.trackedIn(Run{from, to}) {
			known.Add(seq, seq)
		}
		all = all.Intersect(known.Union(l.ledger.expected))
	case len(absent) > 0:
		all = all.Intersect(absent.Gaps(from, to))
	}
	return all
}

// uncounted yields the sequence ranges within [from, to] whose messages are neither finished nor included in the group's
// outcome counters (messages acknowledged, expired and so on).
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

// count adds the messages in the sequence range [from, to], which are about to be marked as finished, to the group's counter
// for outcome o. It skips those already counted.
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

// add adds the messages in sequence range r to the total for outcome o. Missing messages count as Skipped instead of Expired
// if they were purged. All counting goes through this method.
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

// afterSeek returns the outcome counters (messages acknowledged, expired and so on) for a group whose read position has just
// been reset to sequence number floor+1.
func (g ledger) afterSeek(floor uint64) ledger {
	g.AtSeek, g.Counted, g.Spared, g.Unsure, g.unsaved = g.Total, floor, 0, false, true
	g.FilterAfter = 0 // the messages after floor are read again
	return g
}

// apply updates the group's outcome counters (messages acknowledged, expired and so on) from o.Counters and o.Expected.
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

// appendTo attaches the group's outcome counters (messages acknowledged, expired and so on) to the last operation in ops, if
// the counters have unsaved changes.
func (g *ledger) appendTo(ops []Op) {
	if g.open && g.unsaved && len(ops) > 0 {
		ops[len(ops)-1].Counters, g.unsaved = new(g.Counters), false
	}
}

// CountersSnapshot returns operations that restore only the outcome counters (messages acknowledged, expired and so on) of a
// State for redriven dead letters. They contain no sequence numbers, so they remain valid for a stream whose messages are
// renumbered.
func (l *State) CountersSnapshot() []Op {
	l.OpenSharedCounters()
	t := l.ledger.Counters
	t.Counted, t.Purge = 0, 0
	return []Op{{Do: opFinish, Counters: &t}}
}
