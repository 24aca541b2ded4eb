package line

import (
	"cmp"
	"iter"
	"slices"
)

// Failure is a failed delivery attempt.
type Failure struct {
	At     int64  `json:"at"`
	Reason string `json:"reason"`
}

// LastFailure returns the latest failure. The journal has no failure times, so At is 0 after a replay.
func (l *Line) LastFailure() Failure { return l.lastFailure }

// ReasonOf returns the reason of an unsettled message's last failure.
func (l *Line) ReasonOf(seq uint64) string {
	if m := l.known[seq]; m != nil {
		return m.reason
	}
	return ""
}

// Activity summarizes why known messages are unsettled.
type Activity struct {
	Delayed      int   `json:"d,omitempty"`
	Retrying     int   `json:"r,omitempty"` // in flight after an earlier failure
	OpenKeys     int   `json:"o,omitempty"` // ordered keys with a deliverable message
	ClosedKeys   int   `json:"c,omitempty"` // the other ordered keys
	BlockedKeys  int   `json:"b,omitempty"`
	BlockedSince int64 `json:"s,omitempty"` // the earliest BlockedKey.Since
	LastFailure  int64 `json:"f,omitempty"`
}

// AddActivity adds the messages from sequence first on to a.
func (l *Line) AddActivity(a *Activity, now int64, first uint64) {
	a.LastFailure = max(a.LastFailure, l.lastFailure.At)
	for seq, m := range l.known {
		switch {
		case seq < first:
		case m.in != nil && m.failures > 0:
			a.Retrying++
		case m.in == nil && m.offeredFrom() > now:
			a.Delayed++
		}
	}
	for m := range l.keyHeads(first) {
		k := l.orderedKeys[m.key]
		if m.in == nil && m.offeredFrom() <= now && !l.peerBlocks(m.key) && (k == nil || l.canFollow(k, m.seq)) {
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

// HasKey reports whether an ordered line has waiting or in-flight messages of the key.
func (l *Line) HasKey(key uint64) bool { return l.orderedKeys[key] != nil }

// BlockedKey is a key of an ordered line whose first message has failed.
type BlockedKey struct {
	Key      uint64 `json:"key"`
	Seq      uint64 `json:"seq"`
	Failures int    `json:"failures"`
	Reason   string `json:"reason"`
	Behind   uint64 `json:"behind"` // later messages of the key that have been read
	Since    int64  `json:"since"`  // the first delivery
	InFlight bool   `json:"in_flight"`
	Next     int64  `json:"next"` // when the delay or visibility timeout ends; 0 if deliverable now
}

// BlockedKeys yields the blocked keys among the messages from sequence first on, in no order.
func (l *Line) BlockedKeys(now int64, first uint64) iter.Seq[BlockedKey] {
	return func(yield func(BlockedKey) bool) {
		for m := range l.keyHeads(first) {
			if m.failures == 0 {
				continue
			}
			b := BlockedKey{Key: m.key, Seq: m.seq, Failures: m.failures, Reason: m.reason, Since: m.blockedSince(now), InFlight: m.in != nil}
			b.Behind = max(l.countOfKey(m.key), 1) - 1
			if l.redriven {
				b.Behind += l.peer.countOfKey(m.key)
			}
			if b.InFlight {
				b.Next = m.in.ends(slices.Index(m.in.seqs, m.seq))
			} else if m.offeredFrom() > now {
				b.Next = m.offeredFrom()
			}
			if !yield(b) {
				return
			}
		}
	}
}

func (m *message) blockedSince(now int64) int64 { return cmp.Or(m.first, m.stored, now) }

func (l *Line) countOfKey(key uint64) uint64 {
	n := l.backlogs.of[key].Count(0)
	if k := l.orderedKeys[key]; k != nil {
		n += uint64(len(k.waiting) + len(k.out))
	}
	return n
}

// keyHeads yields, for each key of an ordered line, its earliest known message from sequence first on.
func (l *Line) keyHeads(first uint64) iter.Seq[*message] {
	first = max(first, l.purged+1)
	return func(yield func(*message) bool) {
		if !l.ordered {
			return
		}
		unread := make(map[uint64]*message) // known only from the journal, so possibly missing from orderedKeys
		for _, seq := range l.ahead {
			if m := l.known[seq]; seq >= first && unread[m.key] == nil {
				unread[m.key] = m
			}
		}
		for key, k := range l.orderedKeys {
			head := unread[key]
			delete(unread, key)
			for _, seqs := range [...]sortedSeqs{k.out, k.waiting} {
				if i, _ := slices.BinarySearch(seqs, first); i < len(seqs) && (head == nil || seqs[i] < head.seq) {
					head = l.known[seqs[i]]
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
