package groupstate

import "slices"

// A client can name a receive request (SQS: ReceiveRequestAttemptId), and repeat it after a lost response. The hash of that name,
// the attempt, is part of the batch. It is therefore journaled with the lease, and takes memory only while the batch is in flight.

// Repeatable returns the batch that a request with the same attempt has leased, if that was after since. All its messages must
// still be in flight, with the visibility timeout of that request.
func (s *State) Repeatable(attempt uint64, since int64) (id uint64, ok bool) {
	b := s.attempts[attempt]
	if b == nil || b.delivered <= since || b.inFlight != fullMask(len(b.seqs)) || len(b.extended) > 0 || slices.Min(b.seqs) <= s.purged {
		return 0, false
	}
	return b.id, true
}

// Repeat restarts the visibility timeout of a batch that Repeatable has returned. until is its new end, in Unix milliseconds.
func (s *State) Repeat(id uint64, until int64) {
	s.do(Op{Do: opExtend, Batch: id, Indexes: s.batches[id].inFlight, Until: until, Repeated: true})
}

// Repeated reports whether more than one request has received batch id.
func (s *State) Repeated(id uint64) bool {
	b := s.batches[id]
	return b != nil && b.repeated
}

// indexAttempt makes a batch the one that its attempt repeats, unless that has a later one. A snapshot has them in any order.
func (s *State) indexAttempt(b *batch) {
	if have := s.attempts[b.attempt]; b.attempt != 0 && (have == nil || have.delivered <= b.delivered) {
		s.attempts[b.attempt] = b
	}
}

func (s *State) dropAttempt(b *batch) {
	if b.attempt != 0 && s.attempts[b.attempt] == b {
		delete(s.attempts, b.attempt)
	}
}
