package groupstate

// ReadFrom returns the sequence number of the next message that the caller must read from the stream and pass to Read.
func (l *State) ReadFrom() uint64 { return l.nextUnsettled(l.read) }

// nextUnsettled returns the first unsettled sequence after seq.
func (l *State) nextUnsettled(seq uint64) uint64 {
	next := max(seq, l.floor) + 1
	if i := l.settled.after(next); i < len(l.settled) && l.settled[i][0] <= next {
		next = l.settled[i][1] + 1
	}
	return next
}

// Read adds the stream's next message. key is the hash of its group key, and due the end of its delay; 0 means none. wanted is false
// if the group's filter rejects it. Sequences skipped since the previous message are settled: they have expired or are not the group's.
func (l *State) Read(seq, key uint64, wanted bool, due int64) {
	if seq <= l.read {
		return
	}
	l.ReadTo(seq - 1)
	l.read, l.ledger.Unsure = seq, false
	if len(l.ahead) > 0 {
		l.correctKey(seq, key)
	}
	switch {
	case l.reachTracked(seq):
	case l.Done(seq):
	case !wanted:
		l.skip(seq, seq, Filtered)
	case due == 0 && l.joinsBacklog(key): // a delayed message needs its own entry, because a sequence range cannot store a due time
		l.backlogs.add(key, seq)
	default:
		l.makeAvailable(l.track(seq, key))
	}
	if m := l.tracked[seq]; m != nil && due > 0 {
		m.due = due
		l.reschedule(m)
	}
}

// ReadTo advances the read position to last. The stream must have no unread messages for the group up to there.
func (l *State) ReadTo(last uint64) {
	at := max(l.read, l.floor) + 1
	if last < at {
		return
	}
	l.read = last
	for len(l.ahead) > 0 && l.ahead[0] <= last {
		next := l.ahead[0]
		l.skip(at, next-1, unread)
		l.reachTracked(next)
		at = next + 1
	}
	l.skip(at, last, unread)
}

// reachTracked reports whether the message just read was known from the journal. In a FIFO group, it becomes deliverable only now.
func (l *State) reachTracked(seq uint64) bool {
	if len(l.ahead) == 0 || l.ahead[0] != seq {
		return false
	}
	l.ahead = l.ahead[1:]
	if m := l.tracked[seq]; l.ordered && m.batch == nil {
		l.makeAvailable(m)
	}
	return true
}

// skip settles messages that the group will not receive. Journaling that can wait, because a successor would skip them again.
func (l *State) skip(from, to uint64, o Outcome) {
	if from > to {
		return
	}
	l.skipped.Add(from, to)
	l.finish(from, to, o)
}

func (l *State) finish(from, to uint64, o Outcome) {
	if from = max(from, l.floor+1); from > to {
		return
	}
	l.count(from, to, o)
	if from > l.floor+1 {
		l.settled.Add(from, to)
		return
	}
	for l.floor = to; len(l.settled) > 0 && l.settled[0][0] <= l.floor+1; l.settled = l.settled[1:] {
		l.floor = max(l.floor, l.settled[0][1])
	}
}

// Expired settles a waiting message that the stream no longer has.
func (l *State) Expired(seq uint64) { l.finishWaiting(seq, Expired) }

func (l *State) finishWaiting(seq uint64, o Outcome) {
	if l.Waits(seq) {
		l.FinishAs(SeqRanges{{seq, seq}}, o)
	}
}

// Finish marks the messages in the given sequence ranges as acknowledged, including those in flight.
func (l *State) Finish(all SeqRanges) { l.FinishAs(all, Acknowledged) }

// FinishAs is Finish with another outcome.
func (l *State) FinishAs(all SeqRanges, o Outcome) {
	if len(all) > 0 {
		l.do(Op{Do: opFinish, Ranges: all, outcome: o})
	}
}
