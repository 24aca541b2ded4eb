package line

import (
	"slices"
)

// Lease marks messages as in flight in batch id, with a visibility timeout that expires at until. seqs must be the
// result of Next, or a prefix of it.
func (l *Line) Lease(id uint64, now, until int64, seqs []uint64) {
	l.advance(seqs)
	for part := range slices.Chunk(seqs, partSize) {
		l.leasePart(id, now, until, part)
		id = partID(id, 1)
	}
}

func (l *Line) leasePart(id uint64, now, until int64, seqs []uint64) {
	o := Op{Do: opLease, Batch: id, At: now, Until: until, Seqs: seqs, Reached: l.perMessage}
	for i, seq := range seqs {
		if key := l.tracked[seq].key; key != 0 {
			if o.Keys == nil {
				o.Keys = make([]uint64, len(seqs))
			}
			o.Keys[i] = key
		}
	}
	l.do(o)
}

// Delivery describes an in-flight message.
type Delivery struct {
	Seq      uint64
	Failures int   // failed attempts before this delivery
	First    int64 // time of the first delivery
}

// Leased returns a batch's messages and visibility deadline, or nil unless all of them are still in flight.
func (l *Line) Leased(id uint64) (all []Delivery, until int64) {
	if l.batches[id] == nil {
		return nil, 0
	}
	for b := range l.parts(id) {
		if b.inFlight != fullMask(len(b.seqs)) {
			return nil, 0
		}
		for _, seq := range b.seqs {
			m := l.tracked[seq]
			all = append(all, Delivery{seq, m.failures, m.firstDelivered})
		}
	}
	return all, l.batches[id].until
}

// Given returns the time at which a message was delivered in batch id, or 0 if the batch is unknown.
func (l *Line) Given(id, seq uint64) int64 {
	if b, _ := l.find(id, seq); b != nil {
		return b.delivered
	}
	return 0
}

// BatchOf returns the batch in which a message is in flight.
func (l *Line) BatchOf(seq uint64) (id uint64, inFlight bool) {
	if m := l.tracked[seq]; m != nil && m.batch != nil {
		return m.batch.id, true
	}
	return 0, false
}

func fullMask(n int) uint16 { return 1<<n - 1 }

// Fate is the status of a delivery.
type Fate int

const (
	Ended   Fate = iota // timed out or requeued
	Held                // still in flight
	Settled             // acknowledged with this delivery's receipt handle
	Failed              // failed or released by the client
)

// find returns the batch of a delivery, and a bitmask with the message's index in it. Deliveries migrated from the
// JetStream consumers of earlier versions are looked up by sequence, because their batch IDs are unknown.
func (l *Line) find(id, seq uint64) (*batch, uint16) {
	for offset := range maxParts {
		if b := l.batches[partID(id, offset)]; b != nil {
			if i := slices.Index(b.seqs, seq); i >= 0 {
				return b, 1 << i
			}
		}
	}
	b := l.batches[id]
	if m := l.tracked[seq]; b == nil && m != nil && m.batch != nil && m.batch.id < firstKnownBatch {
		return m.batch, 1 << slices.Index(m.batch.seqs, seq)
	}
	return b, 0
}

// Fate returns the status of the delivery of message seq in batch id.
func (l *Line) Fate(id, seq uint64) Fate {
	b, bit := l.find(id, seq)
	switch {
	case bit == 0 && l.Done(seq):
		return Settled
	case bit == 0:
		return Ended
	case b.inFlight&bit != 0:
		return Held
	case b.reported&bit != 0:
		return Failed
	case b.requeued&bit != 0:
		return Ended
	}
	return Settled
}

// Knows reports whether the batch is still tracked. A batch is dropped as soon as all its messages are acknowledged
// with its own receipt handles.
func (l *Line) Knows(id uint64) bool {
	for range l.parts(id) {
		return true
	}
	return false
}

// First reports whether a message is the first in-flight message of its group key in its batch.
func (l *Line) First(id, seq uint64) bool {
	m := l.firstOfKey(id, seq)
	return m != nil && m.seq == seq
}

// CanSettleUnknown reports whether a delivery from an unknown batch can be acknowledged, which requires that the
// message is not in flight to another consumer. Such a delivery comes from an earlier version, or from a coordinator
// that crashed before journaling it.
func (l *Line) CanSettleUnknown(id, seq uint64) bool {
	m := l.tracked[seq]
	return !l.ordered && m != nil && m.batch == nil && !l.isExhausted(m) && !l.Knows(id)
}

// FailuresOf returns a message's number of failed attempts, or 0 if it is not tracked.
func (l *Line) FailuresOf(seq uint64) int {
	if m := l.tracked[seq]; m != nil {
		return m.failures
	}
	return 0
}

// Settle acknowledges the delivery of message seq in batch id.
func (l *Line) Settle(id, seq uint64) { l.SettleAs(id, seq, Acknowledged) }

// SettleAs is like Settle, but counts the message under outcome o instead of Acknowledged.
func (l *Line) SettleAs(id, seq uint64, o Outcome) {
	if b, bit := l.find(id, seq); bit != 0 && b.inFlight&bit != 0 {
		l.do(Op{Do: opSettle, Batch: b.id, Places: bit, outcome: o})
	} else if l.CanSettleUnknown(id, seq) {
		l.FinishAs(Runs{{seq, seq}}, o)
	}
}

// Fail records that the client reported a delivery as failed. The message can be redelivered at time from.
func (l *Line) Fail(id, seq uint64, from int64, reason string) {
	if b, bit := l.find(id, seq); bit != 0 && b.inFlight&bit != 0 {
		l.do(Op{Do: opRequeue, Batch: b.id, Places: bit, Charged: bit, Told: bit, From: from, Reason: reason})
	}
}

// Return requeues an in-flight message without counting a failed attempt. It is for deliveries that did not reach a
// client, or that the client did not fail.
func (l *Line) Return(id, seq uint64) {
	if b, bit := l.find(id, seq); bit != 0 && b.inFlight&bit != 0 {
		l.do(Op{Do: opRequeue, Batch: b.id, Places: bit})
	}
}

// Release requeues an in-flight message at the client's request, without counting a failed attempt. The message can be
// redelivered at time from.
func (l *Line) Release(id, seq uint64, from int64) {
	if b, bit := l.find(id, seq); bit != 0 && b.inFlight&bit != 0 {
		l.do(Op{Do: opRequeue, Batch: b.id, Places: bit, Told: bit, From: from})
	}
}

// ReturnAll requeues all in-flight messages of the batch that contains the given delivery, without counting failed
// attempts.
func (l *Line) ReturnAll(id, seq uint64) {
	if b, bit := l.find(id, seq); bit != 0 {
		l.ReturnBatch(b.id)
	}
}

// ReturnBatch requeues all in-flight messages of a batch, without counting failed attempts.
func (l *Line) ReturnBatch(id uint64) {
	for b := range l.parts(id) {
		if b.inFlight != 0 {
			l.do(Op{Do: opRequeue, Batch: b.id, Places: b.inFlight})
		}
	}
}

// Extend sets the time at which a delivery's visibility timeout expires.
func (l *Line) Extend(id, seq uint64, until int64) {
	if b, bit := l.find(id, seq); bit != 0 && b.inFlight&bit != 0 {
		l.do(Op{Do: opExtend, Batch: b.id, Places: bit, Until: until})
	}
}

// Hide delays the delivery of a waiting message until time from.
func (l *Line) Hide(seq uint64, from int64) {
	if m := l.tracked[seq]; m != nil && m.batch == nil {
		o := m.state()
		o.From = from
		l.do(o)
	}
}

// Reached records that the client has received a batch, so that its visibility timeouts count as failed attempts.
// Timeouts that have already expired are counted now, with the given reason. It returns false if the receipt was
// already recorded.
func (l *Line) Reached(id uint64, reason string) bool {
	changed := false
	for b := range l.parts(id) {
		if !b.received {
			l.do(Op{Do: opReceived, Batch: b.id, Reason: reason})
			changed = true
		}
	}
	return changed
}

// Withdraw settles a message as skipped, without needing a receipt handle. The message may be unread, waiting or in
// flight.
func (l *Line) Withdraw(seq uint64) { l.WithdrawAs(seq, Skipped) }

// WithdrawAs is like Withdraw, but counts the message under outcome o instead of Skipped.
func (l *Line) WithdrawAs(seq uint64, o Outcome) {
	if m := l.tracked[seq]; m != nil && m.batch != nil {
		m.batch.withdrawn |= 1 << slices.Index(m.batch.seqs, seq)
	}
	l.FinishAs(Runs{{seq, seq}}, o)
}

// Withdrawn reports whether Withdraw ended the delivery. The journal does not record this.
func (l *Line) Withdrawn(id, seq uint64) bool {
	b, bit := l.find(id, seq)
	return bit != 0 && b.withdrawn&bit != 0
}
