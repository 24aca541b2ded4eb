package groupstate

import "iter"

// A lease is the set of messages delivered by one call of Lease. Stored operations select the messages of a batch with a
// 16-bit mask, so a larger lease is split into up to maxParts batches of partSize messages, a form that every DMS version
// can read. The first part has the lease's random ID, and each further part's ID is partStride higher.
const (
	partSize   = 16
	maxParts   = 7
	partStride = 0x9e3779b97f4a7c15

	// MaxLease is the largest number of messages that one call of State.Lease can mark as in flight.
	MaxLease = partSize * maxParts
)

func partID(id uint64, offset int) uint64 { return id + uint64(offset)*partStride }

// parts yields, in order, the remaining batches of the lease that batch id is part of.
func (s *State) parts(id uint64) iter.Seq[*batch] {
	return func(yield func(*batch) bool) {
		for offset := 1 - maxParts; offset < maxParts; offset++ {
			if b := s.batches[partID(id, offset)]; b != nil && !yield(b) {
				return
			}
		}
	}
}

// firstOfKey returns the first in-flight message of lease id that has the key of message seq, or nil unless seq is in flight there.
func (s *State) firstOfKey(id, seq uint64) *message {
	own, bit := s.find(id, seq)
	if bit == 0 || own.inFlight&bit == 0 {
		return nil
	}
	key := s.tracked[seq].key
	for b := range s.parts(own.id) {
		for i, other := range b.seqs {
			if b.inFlight&(1<<i) != 0 && s.tracked[other].key == key {
				return s.tracked[other]
			}
		}
	}
	return nil
}

// timeOut requeues the timed-out messages of a lease, with the given failure reason.
func (s *State) timeOut(id uint64, now int64, reason string) {
	seenKeys := make(map[uint64]bool, 1)
	for b := range s.parts(id) {
		over := b.timedOut(now)
		o := Op{Do: opRequeue, Batch: b.id, Indexes: over, Charged: s.failedOnTimeout(b, over, seenKeys), Reason: reason}
		if !b.received {
			o.Late, o.Charged = o.Charged, 0
		}
		if o = s.backOff(b, s.startGrace(b, o, now), now); o.Indexes != 0 {
			s.do(o)
		}
	}
}
