package groupstate

import "slices"

// Lease puts messages in flight as a new batch with the given id. seqs must be the result of Next, or a prefix of it. until is
// the end of the visibility timeout. If attempt is not 0, a later request with the same attempt gets the batch again, and seqs
// must have at most 16 messages.
func (s *State) Lease(attempt, id uint64, now, until int64, seqs []uint64) {
	s.lease(Op{Do: opLease, Batch: id, At: now, Until: until, Attempt: attempt}, seqs)
}

// Lend puts messages in flight as batch id, for a client that only inspects them. The end of the visibility timeout, until,
// releases them and counts no failure. seqs must be the result of Next, or a prefix of it.
func (s *State) Lend(id uint64, now, until int64, seqs []uint64) {
	s.lease(Op{Do: opLease, Batch: id, At: now, Until: until, Lent: true}, seqs)
}

// lease journals and applies the lease operation o, once for each partSize messages of seqs.
func (s *State) lease(o Op, seqs []uint64) {
	s.advance(seqs)
	o.DeliveryConfirmed = s.perMessage
	for part := range slices.Chunk(seqs, partSize) {
		o.Seqs, o.Keys = part, s.keysOf(part)
		s.do(o)
		o.Batch = partID(o.Batch, 1)
	}
}

// keysOf returns the hashes of the messages' group keys, in the order of seqs, or nil if none has a key.
func (s *State) keysOf(seqs []uint64) (keys []uint64) {
	for i, seq := range seqs {
		if m := s.tracked[seq]; m != nil && m.key != 0 {
			if keys == nil {
				keys = make([]uint64, len(seqs))
			}
			keys[i] = m.key
		}
	}
	return keys
}

// Delivery describes an in-flight message.
type Delivery struct {
	Seq      uint64 `json:"Seq"`
	Failures int    `json:"Failures"` // failed attempts before this delivery
	First    int64  `json:"First"`    // time of the message's first delivery, in Unix milliseconds
}

// Leased returns the messages of a batch and the end of their visibility timeout, or nothing unless all are in flight.
func (s *State) Leased(id uint64) (all []Delivery, until int64) {
	if s.batches[id] == nil {
		return nil, 0
	}
	for b := range s.parts(id) {
		if b.inFlight != fullMask(len(b.seqs)) {
			return nil, 0
		}
		for _, seq := range b.seqs {
			m := s.tracked[seq]
			all = append(all, Delivery{seq, m.failures, m.firstDelivered})
		}
	}
	return all, s.batches[id].until
}

// Given returns the time at which message seq was delivered in batch id, in Unix milliseconds, or 0 if the batch is unknown.
func (s *State) Given(id, seq uint64) int64 {
	if b, _ := s.find(id, seq); b != nil {
		return b.delivered
	}
	return 0
}

// BatchOf returns the ID of the batch in which a message is in flight.
func (s *State) BatchOf(seq uint64) (id uint64, inFlight bool) {
	if m := s.tracked[seq]; m != nil && m.batch != nil {
		return m.batch.id, true
	}
	return 0, false
}

func fullMask(n int) uint16 { return 1<<n - 1 }

// Fate is the status of one delivery of a message: in flight, acknowledged, failed by the client, or ended otherwise.
type Fate int

const (
	Ended   Fate = iota // the delivery timed out, or the server requeued the message
	Held                // the message is still in flight
	Settled             // the message was acknowledged with this delivery's receipt handle
	Failed              // the client reported a failure or released the message for redelivery
)

// find returns the batch of a delivery and the message's bit in its masks, which is 0 if there is no such delivery. Migrated deliveries are
// found by seq alone, because their batch IDs are unknown.
func (s *State) find(id, seq uint64) (*batch, uint16) {
	for offset := range maxParts {
		if b := s.batches[partID(id, offset)]; b != nil {
			if i := slices.Index(b.seqs, seq); i >= 0 {
				return b, 1 << i
			}
		}
	}
	b := s.batches[id]
	if m := s.tracked[seq]; b == nil && m != nil && m.batch != nil && m.batch.id < firstKnownBatch {
		return m.batch, 1 << slices.Index(m.batch.seqs, seq)
	}
	return b, 0
}

func (s *State) Fate(id, seq uint64) Fate {
	b, bit := s.find(id, seq)
	switch {
	case bit == 0 && s.Done(seq):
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

// Knows reports whether a batch is in memory. A batch is dropped once its own receipt handles have acknowledged all its messages.
func (s *State) Knows(id uint64) bool {
	for range s.parts(id) {
		return true
	}
	return false
}

// First reports whether message seq is the first in-flight message of its message group key in batch id.
func (s *State) First(id, seq uint64) bool {
	m := s.firstOfKey(id, seq)
	return m != nil && m.seq == seq
}

// CanSettleUnknown reports whether message seq can be acknowledged although the state does not know batch id, in which it was
// delivered. That requires an unordered group, and a message that is waiting. Unknown batches come from an earlier version, or
// from a node that crashed before it journaled the lease.
func (s *State) CanSettleUnknown(id, seq uint64) bool {
	m := s.tracked[seq]
	return !s.ordered && m != nil && m.batch == nil && !s.isExhausted(m) && !s.Knows(id)
}

// FailuresOf returns the number of failed delivery attempts of message seq, or 0 if s does not hold the message in memory.
func (s *State) FailuresOf(seq uint64) int {
	if m := s.tracked[seq]; m != nil {
		return m.failures
	}
	return 0
}

// FirstDeliveryOf returns when message seq was first delivered, in Unix milliseconds, or 0 if s does not know.
func (s *State) FirstDeliveryOf(seq uint64) int64 {
	if m := s.tracked[seq]; m != nil {
		return m.firstDelivered
	}
	return 0
}

// Settle acknowledges the delivery of message seq in batch id.
func (s *State) Settle(id, seq uint64) { s.SettleAs(id, seq, Acknowledged) }

// SettleAs settles message seq, which is in flight in batch id, so that it is not delivered again. It counts the message under
// outcome o.
func (s *State) SettleAs(id, seq uint64, o Outcome) {
	if b, bit := s.find(id, seq); bit != 0 && b.inFlight&bit != 0 {
		s.do(Op{Do: opSettle, Batch: b.id, Indexes: bit, outcome: o})
	} else if s.CanSettleUnknown(id, seq) {
		s.FinishAs(SeqRanges{{seq, seq}}, o)
	}
}

// Fail records a failure that the client has reported. The message can be redelivered at time from.
func (s *State) Fail(id, seq uint64, from int64, reason string) {
	if b, bit := s.find(id, seq); bit != 0 && b.inFlight&bit != 0 {
		s.do(Op{Do: opRequeue, Batch: b.id, Indexes: bit, Charged: bit, Reported: bit, From: from, Reason: reason})
	}
}

// Return requeues an in-flight message that reached no client, or that the client did not fail. It counts no failure.
func (s *State) Return(id, seq uint64) {
	if b, bit := s.find(id, seq); bit != 0 && b.inFlight&bit != 0 {
		s.do(Op{Do: opRequeue, Batch: b.id, Indexes: bit})
	}
}

// Release requeues an in-flight message at the client's request, for redelivery at time from. It counts no failure.
func (s *State) Release(id, seq uint64, from int64) {
	if b, bit := s.find(id, seq); bit != 0 && b.inFlight&bit != 0 {
		s.do(Op{Do: opRequeue, Batch: b.id, Indexes: bit, Reported: bit, From: from})
	}
}

// ReturnAll requeues all in-flight messages of batch id, without counting failed attempts. It does nothing unless message seq
// was delivered in that batch.
func (s *State) ReturnAll(id, seq uint64) {
	if b, bit := s.find(id, seq); bit != 0 {
		s.ReturnBatch(b.id)
	}
}

// ReturnBatch requeues all in-flight messages of a batch, without counting failed attempts.
func (s *State) ReturnBatch(id uint64) {
	for b := range s.parts(id) {
		if b.inFlight != 0 {
			s.do(Op{Do: opRequeue, Batch: b.id, Indexes: b.inFlight})
		}
	}
}

// Extend sets the visibility deadline of an in-flight message.
func (s *State) Extend(id, seq uint64, until int64) {
	if b, bit := s.find(id, seq); bit != 0 && b.inFlight&bit != 0 {
		s.do(Op{Do: opExtend, Batch: b.id, Indexes: bit, Until: until})
	}
}

// Hide postpones the delivery of a waiting message until time from.
func (s *State) Hide(seq uint64, from int64) {
	if m := s.tracked[seq]; m != nil && m.batch == nil {
		o := m.state()
		if o.From = from; s.grace.has(seq) {
			o.Grace = from + minGrace
		}
		s.do(o)
	}
}

// DeliveryConfirmed records that the client has received a batch, so its timeouts count as failures. Earlier ones are counted now, with the
// given reason. It returns false if the batch is unknown or was already confirmed.
func (s *State) DeliveryConfirmed(id uint64, reason string) bool {
	changed := false
	for b := range s.parts(id) {
		if !b.received {
			s.do(Op{Do: opReceived, Batch: b.id, Reason: reason})
			changed = true
		}
	}
	return changed
}

// Withdraw settles an unread, waiting or in-flight message without a receipt handle.
func (s *State) Withdraw(seq uint64, o Outcome) {
	if m := s.tracked[seq]; m != nil && m.batch != nil {
		m.batch.withdrawn |= 1 << slices.Index(m.batch.seqs, seq)
	}
	s.FinishAs(SeqRanges{{seq, seq}}, o)
}

// Withdrawn reports whether Withdraw settled a message while it was in flight in batch id. That is not journaled.
func (s *State) Withdrawn(id, seq uint64) bool {
	b, bit := s.find(id, seq)
	return bit != 0 && b.withdrawn&bit != 0
}
