package line

import (
	"maps"
	"slices"
)

// The coordinator limits how many messages a Line tracks in memory. Messages that were read but never delivered can be
// evicted. The state is then the same as after a journal replay, and they are read again later.

// Approximate heap sizes in bytes.
const (
	lineCost    = 1200
	messageCost = 130
	slotCost    = 30 // per map slot; Go maps never shrink
	keyCost     = 90
	runCost     = 24
	batchCost   = 200

	// EntryCost is the size of a tracked message that has a group key of its own.
	EntryCost = messageCost + keyCost + 2*slotCost
)

// window holds the capacity and memory accounting for the messages that a Line tracks.
type window struct {
	capacity int    // limit on tracked entries; 0 means MaxKnown
	scanned  uint64 // highest read position before Shed rewound it
	slots    int    // peak number of map entries that Footprint has observed
	reasons  int    // total bytes of the tracked messages' failure reasons
}

// SetRoom sets the capacity: the number of tracked messages and backlog ranges at which Full returns true. It evicts
// nothing.
func (l *Line) SetRoom(entries int) { l.window.capacity = max(entries, 1) }

// Room returns the capacity for tracked messages that SetRoom has set, at most MaxKnown.
func (l *Line) Room() int {
	if l.window.capacity == 0 {
		return MaxKnown
	}
	return min(l.window.capacity, MaxKnown)
}

// Tracked returns the number of messages and backlog ranges in memory, up to the read position. Later messages,
// replayed from the journal, must not use up the capacity, because a FIFO group can deliver them only after reading up
// to them.
func (l *Line) Tracked() int { return len(l.tracked) - len(l.ahead) + l.backlogs.runs }

// Pinned estimates how many tracked messages cannot be evicted, because they are in flight or were requeued.
func (l *Line) Pinned() int {
	return min(l.inFlight+len(l.lists[prompt])+len(l.lists[retry])+len(l.lists[delayed]), l.Tracked())
}

// Footprint estimates the heap size of l in bytes.
func (l *Line) Footprint() int64 {
	keys := len(l.orderedKeys) + len(l.ring.byKey) + len(l.backlogs.byKey)
	l.window.slots = max(l.window.slots, l.slotsInUse())
	runs := l.backlogs.runs + len(l.settled) + len(l.timers)
	return int64(lineCost + len(l.tracked)*messageCost + keys*keyCost + l.window.slots*slotCost + runs*runCost + len(l.batches)*batchCost + l.window.reasons)
}

// ReasonBytes returns the bytes of memory that failure reasons use. Footprint includes them.
func (l *Line) ReasonBytes() int64 { return int64(l.window.reasons) }

func (l *Line) setReason(m *message, reason string) {
	l.window.reasons += len(reason) - len(m.reason)
	m.reason = reason
}

func (l *Line) slotsInUse() int {
	return len(l.tracked) + len(l.orderedKeys) + len(l.ring.byKey) + len(l.backlogs.byKey) + len(l.batches)
}

// evictable reports whether the message has no delivery state, so that rereading it from the stream fully restores it.
func (m *message) evictable() bool {
	return m.batch == nil && m.ticket == 0 && m.failures == 0 && m.notBefore == 0
}

// Shed evicts undelivered messages by rewinding the read position, until at most keep such messages and backlog ranges
// remain. It reports whether the position moved. Redriven messages are never evicted, because their keys block live
// messages.
func (l *Line) Shed(keep int) bool {
	if l.redriven || l.ledger.Shared || l.Tracked() <= keep {
		return false
	}
	var starts []uint64
	for seq, m := range l.tracked {
		if seq <= l.read && seq > l.purged && m.evictable() {
			starts = append(starts, seq)
		}
	}
	for _, runs := range l.backlogs.byKey {
		for _, r := range runs {
			starts = append(starts, r[0])
		}
	}
	if len(starts) <= keep {
		return false
	}
	slices.Sort(starts)
	l.rewind(starts[keep] - 1)
	return true
}

// rewind moves the read position back to the given sequence, and evicts later messages that have no delivery state.
func (l *Line) rewind(to uint64) {
	later := Run{to + 1, l.read}
	l.backlogs.remove(later)
	var kept []uint64
	for _, seq := range slices.Backward(l.trackedIn(later)) {
		m := l.tracked[seq]
		if m.evictable() {
			l.untrack(seq)
			continue
		}
		if kept = append(kept, seq); l.ordered && m.batch == nil {
			l.leaveKey(m)
		}
	}
	slices.Reverse(kept)
	l.ahead = append(kept, l.ahead...)
	l.read, l.window.scanned = to, max(l.window.scanned, l.read)
}

// Scanned returns the sequence up to which every message is settled, tracked, or was evicted by Shed.
func (l *Line) Scanned() uint64 { return l.nextUnsettled(max(l.read, l.window.scanned)) - 1 }

// ShedFrom counts the evicted messages with a sequence of at least first that have not been reread.
func (l *Line) ShedFrom(first uint64) int {
	from, to := max(first, l.read+1, l.floor+1, l.purged+1), l.window.scanned
	if from > to {
		return 0
	}
	i, _ := slices.BinarySearch(l.ahead, from)
	j, _ := slices.BinarySearch(l.ahead, to+1)
	return int(to-from+1-l.settled.Count(from)+l.settled.Count(to+1)) - (j - i)
}

// ForgetBatches drops all batch state if nothing is in flight. It is for groups that issue no receipt handles.
func (l *Line) ForgetBatches() {
	if l.inFlight == 0 && len(l.timers) > 0 {
		clear(l.batches)
		l.timers = slices.DeleteFunc(l.timers, func(m timer) bool { return m.batch })
		slices.SortFunc(l.timers, timer.compare)
		l.ended, l.keptTimers = nil, 0
	}
}

// Compact frees the memory that maps and slices keep from a time when they were much larger.
func (l *Line) Compact() {
	if l.window.slots <= 2*l.slotsInUse()+32 {
		return
	}
	l.tracked, l.batches = resized(l.tracked), resized(l.batches)
	l.orderedKeys, l.ring.byKey, l.backlogs.byKey = resized(l.orderedKeys), resized(l.ring.byKey), resized(l.backlogs.byKey)
	for id := range l.lists {
		l.lists[id] = copied(l.lists[id])
	}
	for _, k := range l.orderedKeys {
		k.waiting = copied(k.waiting)
	}
	for _, k := range l.ring.byKey {
		k.seqs = copied(k.seqs)
	}
	l.settled, l.ahead, l.exhausted, l.ended, l.timers = copied(l.settled), copied(l.ahead), copied(l.exhausted), copied(l.ended), copied(l.timers)
	l.window.slots = l.slotsInUse()
}

// resized copies m into a map of minimal size. maps.Clone would keep the capacity.
func resized[V any](m map[uint64]V) map[uint64]V {
	small := make(map[uint64]V, len(m))
	maps.Copy(small, m)
	return small
}

// copied copies s into a new array. For an empty slice, slices.Clone would keep the old array alive.
func copied[S ~[]E, E any](s S) S { return append(S(nil), s...) }
