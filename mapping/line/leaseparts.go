package line

import "iter"

// The journal addresses the messages of a batch with a 16-bit mask. A larger lease is stored as several batches, its
// parts, which every version can replay. The first part has the lease's random ID, and the IDs of the others follow at
// a fixed stride.
const (
	partSize   = 16
	maxParts   = 7
	partStride = 0x9e3779b97f4a7c15

	// MaxLease is the largest number of messages in a lease.
	MaxLease = partSize * maxParts
)

func partID(id uint64, offset int) uint64 { return id + uint64(offset)*partStride }

// parts yields, in order, the tracked batches into which a lease was split, given the ID of any of them.
func (l *Line) parts(id uint64) iter.Seq[*batch] {
	return func(yield func(*batch) bool) {
		for offset := 1 - maxParts; offset < maxParts; offset++ {
			if b := l.batches[partID(id, offset)]; b != nil && !yield(b) {
				return
			}
		}
	}
}

// firstOfKey returns the lease's first in-flight message with the same group key as message seq, or nil if seq is no
// longer in flight in that lease.
func (l *Line) firstOfKey(id, seq uint64) *message {
	own, bit := l.find(id, seq)
	if bit == 0 || own.inFlight&bit == 0 {
		return nil
	}
	key := l.tracked[seq].key
	for b := range l.parts(own.id) {
		for i, other := range b.seqs {
			if b.inFlight&(1<<i) != 0 && l.tracked[other].key == key {
				return l.tracked[other]
			}
		}
	}
	return nil
}

// timeOut requeues the deliveries of a lease whose visibility timeout has expired.
func (l *Line) timeOut(id uint64, now int64, reason string) {
	seenKeys := make(map[uint64]bool, 1)
	for b := range l.parts(id) {
		over := b.timedOut(now)
		o := Op{Do: opRequeue, Batch: b.id, Places: over, Charged: l.failedOnTimeout(b, over, seenKeys), Reason: reason}
		if !b.received {
			o.Late, o.Charged = o.Charged, 0
		}
		if o = l.backOff(b, o, now); o.Places != 0 {
			l.do(o)
		}
	}
}
