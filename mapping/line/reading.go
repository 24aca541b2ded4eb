package line

// ReadFrom returns the next stream sequence that the coordinator must read.
func (l *Line) ReadFrom() uint64 { return l.nextUnsettled(l.read) }

// nextUnsettled returns the first unsettled sequence after seq.
func (l *Line) nextUnsettled(seq uint64) uint64 {
	next := max(seq, l.floor) + 1
	if i := l.settled.after(next); i < len(l.settled) && l.settled[i][0] <= next {
		next = l.settled[i][1] + 1
	}
	return next
}

// Read adds the next message of the stream. Sequences between the previous message and this one are settled: they have
// expired or are not for this group.
func (l *Line) Read(seq, key uint64, wanted bool) { l.ReadDelayed(seq, key, wanted, 0) }

// ReadDelayed is like Read for a FIFO message that must not be delivered before time due. 0 means no delay.
func (l *Line) ReadDelayed(seq, key uint64, wanted bool, due int64) {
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
	case due == 0 && l.joinsBacklog(key): // backlog ranges cannot store a due time
		l.backlogs.add(key, seq)
	default:
		l.makeAvailable(l.track(seq, key))
	}
	if m := l.tracked[seq]; m != nil && due > 0 {
		m.due = due
		l.reschedule(m)
	}
}

// ReadTo advances the read position to last. The stream has no more messages for the group up to that sequence.
func (l *Line) ReadTo(last uint64) {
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

// reachTracked reports whether a message that was just read was already tracked from the journal. In a FIFO group, such a
// message becomes deliverable only now.
func (l *Line) reachTracked(seq uint64) bool {
	if len(l.ahead) == 0 || l.ahead[0] != seq {
		return false
	}
	l.ahead = l.ahead[1:]
	if m := l.tracked[seq]; l.ordered && m.batch == nil {
		l.makeAvailable(m)
	}
	return true
}

// skip settles a range of messages that the group will not receive. This need not be journaled immediately, because a
// new coordinator would skip them again.
func (l *Line) skip(from, to uint64, o Outcome) {
	if from > to {
		return
	}
	l.skipped.Add(from, to)
	l.finish(from, to, o)
}

func (l *Line) finish(from, to uint64, o Outcome) {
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

// Expired settles a waiting message that is no longer in the stream.
func (l *Line) Expired(seq uint64) { l.finishWaiting(seq, Expired) }

func (l *Line) finishWaiting(seq uint64, o Outcome) {
	if l.Waits(seq) {
		l.FinishAs(Runs{{seq, seq}}, o)
	}
}

// Finish settles messages as acknowledged, including those in flight.
func (l *Line) Finish(all Runs) { l.FinishAs(all, Acknowledged) }

// FinishAs settles messages with outcome o, including those in flight.
func (l *Line) FinishAs(all Runs, o Outcome) {
	if len(all) > 0 {
		l.do(Op{Do: opFinish, Runs: all, outcome: o})
	}
}
