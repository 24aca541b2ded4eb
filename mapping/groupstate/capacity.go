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

// SetCapacity sets how many entries (single messages, or ranges of waiting messages) the state may hold in memory before it is
// full. Lowering the number evicts nothing.
func (s *State) SetCapacity(entries int) { s.window.capacity = max(entries, 1) }

// Capacity returns how many entries (single messages, or ranges of waiting messages) the state may hold in memory. MaxKnown is
// the default and the maximum.
func (s *State) Capacity() int {
	if s.window.capacity == 0 {
		return MaxKnown
	}
	return min(s.window.capacity, MaxKnown)
}

// Tracked counts the messages and backlog ranges that use capacity. It excludes journaled messages beyond the read position: if those
// filled the capacity, a FIFO group could never read up to them.
func (s *State) Tracked() int { return len(s.tracked) - len(s.ahead) + s.backlogs.runs }

// Pinned estimates how many messages cannot be evicted from memory, because they are in flight or were requeued.
func (s *State) Pinned() int {
	return min(s.inFlight+len(s.lists[prompt])+len(s.lists[retry])+len(s.lists[delayed]), s.Tracked())
}

// Footprint estimates the heap size of s in bytes.
func (s *State) Footprint() int64 {
	keys := len(s.orderedKeys) + len(s.ring.byKey) + len(s.backlogs.byKey)
	s.window.slots = max(s.window.slots, s.slotsInUse())
	runs := s.backlogs.runs + len(s.settled) + len(s.timers)
	return int64(stateCost + len(s.tracked)*messageCost + keys*keyCost + s.window.slots*slotCost + runs*runCost + len(s.batches)*batchCost + s.window.reasons)
}

// ReasonBytes returns the bytes of memory that failure reasons use. Footprint includes them.
func (s *State) ReasonBytes() int64 { return int64(s.window.reasons) }

func (s *State) setReason(m *message, reason string) {
	s.window.reasons += len(reason) - len(m.reason)
	m.reason = reason
}

func (s *State) slotsInUse() int {
	return len(s.tracked) + len(s.orderedKeys) + len(s.ring.byKey) + len(s.backlogs.byKey) + len(s.batches)
}

// evictable reports whether the message has no delivery state, so that rereading it from the stream fully restores it.
func (m *message) evictable() bool {
	return m.batch == nil && m.ticket == 0 && m.failures == 0 && m.notBefore == 0
}

// Shed frees memory by evicting never-delivered messages, and moves the read position back so that they are read again later.
// It retains at most keep evictable entries, and reports whether it evicted any. It never evicts redriven messages, which must
// keep blocking the live messages of their keys.
func (s *State) Shed(keep int) bool {
	if s.redriven || s.ledger.Shared || s.Tracked() <= keep {
		return false
	}
	var starts []uint64
	for seq, m := range s.tracked {
		if seq <= s.read && seq > s.purged && m.evictable() {
			starts = append(starts, seq)
		}
	}
	for _, runs := range s.backlogs.byKey {
		for _, r := range runs {
			starts = append(starts, r[0])
		}
	}
	if len(starts) <= keep {
		return false
	}
	slices.Sort(starts)
	s.rewind(starts[keep] - 1)
	return true
}

// rewind moves the read position back to the given sequence, and evicts later messages that have no delivery state.
func (s *State) rewind(to uint64) {
	later := Run{to + 1, s.read}
	s.backlogs.remove(later)
	var kept []uint64
	for _, seq := range slices.Backward(s.trackedIn(later)) {
		m := s.tracked[seq]
		if m.evictable() {
			s.untrack(seq)
			continue
		}
		if kept = append(kept, seq); s.ordered && m.batch == nil {
			s.leaveKey(m)
		}
	}
	slices.Reverse(kept)
	s.ahead = append(kept, s.ahead...)
	s.read, s.window.scanned = to, max(s.window.scanned, s.read)
}

// Scanned returns the sequence up to which every message is settled, is in memory, or was evicted by Shed.
func (s *State) Scanned() uint64 { return s.nextUnsettled(max(s.read, s.window.scanned)) - 1 }

// ShedFrom counts the messages from sequence first on that Shed has evicted and that have not been read again.
func (s *State) ShedFrom(first uint64) int {
	from, to := max(first, s.read+1, s.floor+1, s.purged+1), s.window.scanned
	if from > to {
		return 0
	}
	i, _ := slices.BinarySearch(s.ahead, from)
	j, _ := slices.BinarySearch(s.ahead, to+1)
	return int(to-from+1-s.settled.Count(from)+s.settled.Count(to+1)) - (j - i)
}

// ForgetBatches frees the state of all delivered batches, provided that no message is in flight. That state serves to check
// receipt handles, so call it only for a group that issues none.
func (s *State) ForgetBatches() {
	if s.inFlight == 0 && len(s.timers) > 0 {
		clear(s.batches)
		s.timers = slices.DeleteFunc(s.timers, func(t timer) bool { return t.batch })
		slices.SortFunc(s.timers, timer.compare)
		s.ended, s.keptTimers = nil, 0
	}
}

// Compact frees the excess capacity of maps and slices that have shrunk a lot.
func (s *State) Compact() {
	if s.window.slots <= 2*s.slotsInUse()+32 {
		return
	}
	s.tracked, s.batches = resized(s.tracked), resized(s.batches)
	s.orderedKeys, s.ring.byKey, s.backlogs.byKey = resized(s.orderedKeys), resized(s.ring.byKey), resized(s.backlogs.byKey)
	for id := range s.lists {
		s.lists[id] = copied(s.lists[id])
	}
	for _, k := range s.orderedKeys {
		k.waiting = copied(k.waiting)
	}
	for _, k := range s.ring.byKey {
		k.seqs = copied(k.seqs)
	}
	s.settled, s.ahead, s.exhausted, s.ended, s.timers = copied(s.settled), copied(s.ahead), copied(s.exhausted), copied(s.ended), copied(s.timers)
	s.window.slots = s.slotsInUse()
}

// resized copies m into a map of minimal size. maps.Clone would keep the capacity.
func resized[V any](m map[uint64]V) map[uint64]V {
	small := make(map[uint64]V, len(m))
	maps.Copy(small, m)
	return small
}

// copied copies s into a new array. For an empty slice, slices.Clone would keep the old array alive.
func copied[S ~[]E, E any](s S) S { return append(S(nil), s...) }
