package groupstate

// ReadFrom returns the sequence number of the next message that the caller must read from the stream and pass to Read.
func (s *State) ReadFrom() uint64 { return s.nextUnsettled(s.read) }

// nextUnsettled returns the first unsettled sequence after seq.
func (s *State) nextUnsettled(seq uint64) uint64 {
	next := max(seq, s.floor) + 1
	if i := s.settled.after(next); i < len(s.settled) && s.settled[i][0] <= next {
		next = s.settled[i][1] + 1
	}
	return next
}

// Read adds the stream's next message. key is the hash of its group key, and due the end of its delay; 0 means none. wanted is false
// if the group's filter rejects it. Sequences skipped since the previous message are settled: they have expired or are not the group's.
func (s *State) Read(seq, key uint64, wanted bool, due int64) {
	if seq <= s.read {
		return
	}
	s.ReadTo(seq - 1)
	s.read, s.ledger.Unsure = seq, false
	if len(s.ahead) > 0 {
		s.correctKey(seq, key)
	}
	switch {
	case s.reachTracked(seq):
	case s.Done(seq):
	case !wanted:
		s.skip(seq, seq, Filtered)
	case due == 0 && s.joinsBacklog(key): // a delayed message needs its own entry, because a sequence range cannot store a due time
		s.backlogs.add(key, seq)
	default:
		s.makeAvailable(s.track(seq, key))
	}
	if m := s.tracked[seq]; m != nil && due > 0 {
		m.due = due
		s.reschedule(m)
	}
}

// ReadTo advances the read position to last. The stream must have no unread messages for the group up to there.
func (s *State) ReadTo(last uint64) {
	at := max(s.read, s.floor) + 1
	if last < at {
		return
	}
	s.read = last
	for len(s.ahead) > 0 && s.ahead[0] <= last {
		next := s.ahead[0]
		s.skip(at, next-1, unread)
		s.reachTracked(next)
		at = next + 1
	}
	s.skip(at, last, unread)
}

// reachTracked is called when the read position reaches message seq. It reports whether the message was already known from the
// journal. In a FIFO group, such a message becomes deliverable only with this call.
func (s *State) reachTracked(seq uint64) bool {
	if len(s.ahead) == 0 || s.ahead[0] != seq {
		return false
	}
	s.ahead = s.ahead[1:]
	if m := s.tracked[seq]; s.ordered && m.batch == nil {
		s.makeAvailable(m)
	}
	return true
}

// skip settles messages that the group will not receive. Journaling that can wait, because a successor would skip them again.
func (s *State) skip(from, to uint64, o Outcome) {
	if from > to {
		return
	}
	s.skipped.Add(from, to)
	s.finish(from, to, o)
}

func (s *State) finish(from, to uint64, o Outcome) {
	if from = max(from, s.floor+1); from > to {
		return
	}
	s.count(from, to, o)
	if from > s.floor+1 {
		s.settled.Add(from, to)
		return
	}
	for s.floor = to; len(s.settled) > 0 && s.settled[0][0] <= s.floor+1; s.settled = s.settled[1:] {
		s.floor = max(s.floor, s.settled[0][1])
	}
}

// Expired settles a waiting message that the stream no longer has.
func (s *State) Expired(seq uint64) { s.finishWaiting(seq, Expired) }

func (s *State) finishWaiting(seq uint64, o Outcome) {
	if s.Waits(seq) {
		s.FinishAs(SeqRanges{{seq, seq}}, o)
	}
}

// Finish marks the messages in the given sequence ranges as acknowledged, including those in flight.
func (s *State) Finish(all SeqRanges) { s.FinishAs(all, Acknowledged) }

// FinishAs settles the messages in the given ranges, including those in flight, and counts them under outcome o.
func (s *State) FinishAs(all SeqRanges, o Outcome) {
	if len(all) > 0 {
		s.do(Op{Do: opFinish, Ranges: all, outcome: o})
	}
}
