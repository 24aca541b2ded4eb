package groupstate

import "slices"

// A client can name a receive request (SQS: ReceiveRequestAttemptId), and repeat it after a lost response. The hash of that name,
// the attempt, is part of the batch. It is therefore journaled with the lease, and takes memory only while the batch is in flight.

// Repeatable returns the batch that the attempt leased after since, if it is wholly in flight with its original timeout.
func (l *State) Repeatable(attempt uint64, since int64) (id uint64, ok bool) {
	b := l.attempts[attempt]
	if b == nil || b.delivered <= since || b.inFlight != fullMask(len(b.seqs)) || len(b.extended) > 0 || slices.Min(b.seqs) <= l.purged {
		return 0, false
	}
	return b.id, true
}

// Repeat restarts the visibility timeout of a batch that Repeatable has returned. until is its new end, in Unix milliseconds.
func (l *State) Repeat(id uint64, until int64) {
	l.do(Op{Do: opExtend, Batch: id, Indexes: l.batches[id].inFlight, Until: until, Repeated: true})
}

// Repeated reports whether more than one request has received batch id.
func (l *State) Repeated(id uint64) bool {
	b := l.batches[id]
	return b != nil && b.repeated
}

// indexAttempt makes a batch the one that its attempt repeats, unless that has a later one. A snapshot has them in any order.
func (l *State) indexAttempt(b *batch) {
	if have := l.attempts[b.attempt]; b.attempt != 0 && (have == nil || have.delivered <= b.delivered) {
		l.attempts[b.attempt] = b
	}
}

func (l *State) dropAttempt(b *batch) {
	if b.attempt != 0 && l.attempts[b.attempt] == b {
		delete(l.attempts, b.attempt)
	}
}
