package groupstate

import (
	"cmp"
	"iter"
	"slices"
)

type Failure struct {
	At     int64  `json:"at"`
	Reason string `json:"reason"`
}

// LastFailure returns the latest failed attempt, if any. Its time is not journaled, so At is 0 after a replay.
func (s *State) LastFailure() Failure { return s.lastFailure }

// ReasonOf returns the reason for the last failure of an unsettled message, or "".
func (s *State) ReasonOf(seq uint64) string {
	if m := s.tracked[seq]; m != nil {
		return m.reason
	}
	return ""
}

// Activity counts a group's unsettled messages and FIFO keys by state, to explain why they are pending.
type Activity struct {
	Delayed      int   `json:"d,omitempty"`
	Retrying     int   `json:"r,omitempty"` // number of messages in flight after an earlier failure
	OpenKeys     int   `json:"o,omitempty"` // number of FIFO keys whose next message can be delivered now
	ClosedKeys   int   `json:"c,omitempty"` // number of FIFO keys whose next message cannot be delivered now
	BlockedKeys  int   `json:"b,omitempty"`
	BlockedSince int64 `json:"s,omitempty"` // lowest first-delivery time among the failed messages that block FIFO keys, in Unix milliseconds
	LastFailure  int64 `json:"f,omitempty"`
	// When the oldest delivery in flight began, in Unix milliseconds: of all, and of those whose client has not changed the timeout.
	HeldSince       int64           `json:"hs,omitempty"`
	UnattendedSince int64           `json:"us,omitempty"`
	Failing         FailingMessages `json:"fm,omitzero"`
}

// failingAfter is the number of failed attempts from which a message keeps failing.
const failingAfter = 5

// FailingMessages describes the messages of a standard queue that keep failing. On a FIFO queue they block their keys instead.
type FailingMessages struct {
	Count int   `json:"n"`
	Since int64 `json:"s"` // the earliest first delivery, in Unix milliseconds
	// The message with the most failures. Redriven messages are left out, because they have other sequences.
	Seq      uint64 `json:"q,omitempty"`
	Failures int    `json:"f,omitempty"`
}

func (f *FailingMessages) add(m *message, redriven bool, now int64) {
	f.Count++
	f.Since = min(cmp.Or(f.Since, now), m.blockedSince(now))
	if !redriven && (m.failures > f.Failures || m.failures == f.Failures && m.seq < f.Seq) {
		f.Seq, f.Failures = m.seq, m.failures
	}
}

// addHeld records a message that is in flight.
func (a *Activity) addHeld(m *message) {
	b := m.batch
	a.HeldSince = min(cmp.Or(a.HeldSince, b.delivered), b.delivered)
	if _, extended := b.extended[slices.Index(b.seqs, m.seq)]; !extended {
		a.UnattendedSince = min(cmp.Or(a.UnattendedSince, b.delivered), b.delivered)
	}
}

// AddActivity adds the state's delayed messages, retrying messages and FIFO keys to the counts in a. It ignores messages before
// sequence first.
func (s *State) AddActivity(a *Activity, now int64, first uint64) {
	a.LastFailure = max(a.LastFailure, s.lastFailure.At)
	for seq, m := range s.tracked {
		if seq < first {
			continue
		}
		if m.batch != nil {
			a.addHeld(m)
		}
		if !s.ordered && m.failures >= failingAfter {
			a.Failing.add(m, s.redriven, now)
		}
		switch {
		case m.batch != nil && m.failures > 0:
			a.Retrying++
		case m.batch == nil && m.deliverableAt() > now:
			a.Delayed++
		}
	}
	for m := range s.keyHeads(first) {
		k := s.orderedKeys[m.key]
		if m.batch == nil && m.deliverableAt() <= now && !s.peerBlocks(m.key) && (k == nil || s.canFollow(k, m.seq)) {
			a.OpenKeys++
		} else {
			a.ClosedKeys++
		}
		if m.failures > 0 {
			a.BlockedKeys++
			a.BlockedSince = min(cmp.Or(a.BlockedSince, now), m.blockedSince(now))
		}
	}
}

// HasKey reports whether a FIFO group has waiting or in-flight messages with the given group key hash.
func (s *State) HasKey(key uint64) bool { return s.orderedKeys[key] != nil }

// BlockedKey describes a FIFO group key whose first message has failed, which blocks the later ones.
type BlockedKey struct {
	Key      uint64 `json:"key"`
	Seq      uint64 `json:"seq"`
	Failures int    `json:"failures"`
	Reason   string `json:"reason"`
	Behind   uint64 `json:"behind"` // number of messages read so far that wait behind the failed message
	Since    int64  `json:"since"`  // time of the failed message's first delivery, in Unix milliseconds
	InFlight bool   `json:"in_flight"`
	Next     int64  `json:"next"` // end of the message's delay or visibility timeout, in Unix milliseconds; 0 if deliverable now
}

// BlockedKeys yields, in no particular order, the FIFO keys whose first message has failed. It ignores messages before sequence
// first.
func (s *State) BlockedKeys(now int64, first uint64) iter.Seq[BlockedKey] {
	return func(yield func(BlockedKey) bool) {
		for m := range s.keyHeads(first) {
			if m.failures == 0 {
				continue
			}
			b := BlockedKey{Key: m.key, Seq: m.seq, Failures: m.failures, Reason: m.reason, Since: m.blockedSince(now), InFlight: m.batch != nil}
			b.Behind = max(s.countOfKey(m.key), 1) - 1
			if s.redriven {
				b.Behind += s.peer.countOfKey(m.key)
			}
			if b.InFlight {
				b.Next = m.batch.deadline(slices.Index(m.batch.seqs, m.seq))
			} else if m.deliverableAt() > now {
				b.Next = m.deliverableAt()
			}
			if !yield(b) {
				return
			}
		}
	}
}

func (m *message) blockedSince(now int64) int64 { return cmp.Or(m.firstDelivered, m.stored, now) }

func (s *State) countOfKey(key uint64) uint64 {
	n := s.backlogs.byKey[key].Count(0)
	if k := s.orderedKeys[key]; k != nil {
		n += uint64(len(k.waiting) + len(k.inFlight))
	}
	return n
}

// keyHeads yields the earliest tracked message of each FIFO key, from sequence first on.
func (s *State) keyHeads(first uint64) iter.Seq[*message] {
	first = max(first, s.purged+1)
	return func(yield func(*message) bool) {
		if !s.ordered {
			return
		}
		unread := make(map[uint64]*message) // each key's first message beyond the read position; orderedKeys may lack these messages
		for _, seq := range s.ahead {
			if m := s.tracked[seq]; seq >= first && unread[m.key] == nil {
				unread[m.key] = m
			}
		}
		for key, k := range s.orderedKeys {
			head := unread[key]
			delete(unread, key)
			for _, seqs := range [...]sortedSeqs{k.inFlight, k.waiting} {
				if i, _ := slices.BinarySearch(seqs, first); i < len(seqs) && (head == nil || seqs[i] < head.seq) {
					head = s.tracked[seqs[i]]
				}
			}
			if head != nil && !yield(head) {
				return
			}
		}
		for _, m := range unread {
			if !yield(m) {
				return
			}
		}
	}
}
