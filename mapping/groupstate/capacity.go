package groupstate

import (
	"maps"
	"slices"
)

// The queue coordinator limits how many messages a State tracks in memory. Messages that were read but never delivered can be
// evicted. The state is then the same as after a journal replay, and the evicted messages are read again later.

// Approximate heap sizes, in bytes, of a State and of each item that it holds. Footprint uses them to estimate memory use.
const (
	stateCost   = 1200
	messageCost = 130
	slotCost    = 30 // bytes per map entry, counted at the peak size because Go maps never shrink
	keyCost     = 90
	runCost     = 24
	batchCost   = 200

	// EntryCost is the approximate memory, in bytes, that a State needs for one message with a unique message group key.
	EntryCost = messageCost + keyCost + 2*slotCost
)

// window holds the capacity and memory accounting for the messages that a State tracks.
type window struct {
	capacity int    // maximum number of messages and sequence ranges to keep in memory; 0 means MaxKnown
	scanned  uint64 // highest sequence number that had been read before Shed evicted messages
	slots    int    // peak total number of entries in the State's maps, as observed by Footprint
	reasons  int    // total bytes of the tracked messages' failure reasons
}

// SetCapacity sets the value of Tracked at which the state is Full. Lowering it evicts nothing.
func (l *State) SetCapacity(entries int) { l.window.capacity = max(entries, 1) }

// Capacity returns the value of SetCapacity. MaxKnown is the default and the maximum.
func (l *State) Capacity() int {
	if l.window.capacity == 0 {
		return MaxKnown
	}
	return min(l.window.capacity, MaxKnown)
}

// Tracked counts the messages and backlog ranges that use capacity. It excludes journaled messages beyond the read position: if those
// filled the capacity, a FIFO group could never read up to them.
func (l *State) Tracked() int { return len(l.tracked) - len(l.ahead) + l.backlogs.runs }

// Pinned estimates how many messages cannot be evicted from memory, because they are in flight or were requeued.
func (l *State) Pinned() int {
	return min(l.inFlight+len(l.lists[prompt])+len(l.lists[retry])+len(l.lists[delayed]), l.Tracked())
}

// Footprint estimates the heap size of l in bytes.
func (l *State) Footprint() int64 {
	keys := len(l.orderedKeys) + len(l.ring.byKey) + len(l.backlogs.byKey)
	l.window.slots = max(l.window.slots, l.slotsInUse())
	runs := l.backlogs.runs + len(l.settled) + len(l.timers)
	return int64(stateCost + len(l.tracked)*messageCost + keys*keyCost + l.window.slots*slotCost + runs*runCost + len(l.batches)*batchCost + l.window.reasons)
}

// ReasonBytes returns the bytes of memory that failure reasons use. Footprint includes them.
func (l *State) ReasonBytes() int64 { return int64(l.window.reasons) }

func (l *State) setReason(m *message, reason string) {
	l.window.reasons += len(reason) - len(m.reason)
	m.reason = reason
}

func (l *State) slotsInUse() int {
	return len(l.tracked) + len(l.orderedKeys) + len(l.ring.byKey) + len(l.backlogs.byKey) + len(l.batches)
}

// evictable reports whether the message has no delivery state, so that rereading it from the stream fully restores it.
func (m *message) evictable() bool {
	return m.batch == nil && m.ticket == 0 && m.failures == 0 && m.notBefore == 0
}

// Shed evicts all but keep of the never-delivered messages and ranges, moves the read position back, and reports whether it evicted any. It
// never evicts redriven messages, which must keep blocking the live messages of their keys.
func (l *State) Shed(keep int) bool {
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
func (l *State) rewind(to uint64) {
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

// Scanned returns the sequence up to which every message is settled, is in memory, or was evicted by Shed.
func (l *State) Scanned() uint64 { return l.nextUnsettled(max(l.read, l.window.scanned)) - 1 }

// ShedFrom counts the messages from sequence first on that Shed has evicted and that have not been read again.
func (l *State) ShedFrom(first uint64) int {
	from, to := max(first, l.read+1, l.floor+1, l.purged+1), l.window.scanned
	if from > to {
		return 0
	}
	i, _ := slices.BinarySearch(l.ahead, from)
	j, _ := slices.BinarySearch(l.ahead, to+1)
	return int(to-from+1-l.settled.Count(from)+l.settled.Count(to+1)) - (j - i)
}

// ForgetBatches frees all batches if none is in flight. They serve to check receipt handles, so the group must issue none.
func (l *State) ForgetBatches() {
	if l.inFlight == 0 && len(l.timers) > 0 {
		clear(l.batches)
		l.timers = slices.DeleteFunc(l.timers, func(m timer) bool { return m.batch })
		slices.SortFunc(l.timers, timer.compare)
		l.ended, l.keptTimers = nil, 0
	}
}

// Compact frees the excess capacity of maps and slices that have shrunk a lot.
func (l *State) Compact() {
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
