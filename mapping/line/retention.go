package line

import (
	"cmp"
	"slices"
)

// Purged records that the stream has no messages up to sequence last. In-flight messages among them unblock their FIFO
// keys and are never redelivered, but their receipt handles stay valid. The messages count as expired unless
// ExpectPurge has covered them.
func (l *Line) Purged(last uint64) {
	l.ReadTo(last)
	gone := l.backlogs.upTo(last)
	for seq, m := range l.tracked {
		if seq <= last && m.batch == nil {
			gone = append(gone, Run{seq, seq})
		}
	}
	slices.SortFunc(gone, func(a, b Run) int { return cmp.Compare(a[0], b[0]) })
	var all Runs
	for _, r := range gone {
		all.Add(r[0], r[1])
	}
	l.FinishAs(all, Expired)
	if last > max(l.floor, l.purged) {
		l.do(Op{Do: opFinish, Purged: last, outcome: Expired})
	}
}

func (l *Line) applyPurged(last uint64) {
	l.purged = last
	for seq, m := range l.tracked {
		if seq <= last && m.batch != nil {
			l.leaveKey(m)
		}
	}
}

// NoteStored records when a message was stored. It reports whether the message waits for delivery.
func (l *Line) NoteStored(seq uint64, at int64) (waits bool) {
	m := l.tracked[seq]
	if m == nil {
		return false
	}
	if m.stored = at; l.delay > 0 {
		l.applyDelay(m)
	}
	return m.batch == nil
}

// Oldest returns the first message that has been read and is neither settled nor purged, and when it was stored. The
// sequence is 0 if there is none, and the time is 0 if it is unknown.
func (l *Line) Oldest() (seq uint64, stored int64) {
	seq = l.nextUnsettled(l.purged)
	if m := l.tracked[seq]; m != nil && seq <= l.read {
		return seq, m.stored
	}
	return 0, 0
}

// LastStoredBefore returns the last message known to have been stored before the time, or 0.
func (l *Line) LastStoredBefore(at int64) (last uint64) {
	for seq, m := range l.tracked {
		if m.stored != 0 && m.stored < at {
			last = max(last, seq)
		}
	}
	return last
}

// SetDelay sets how long after it was stored a message is first delivered. It also applies to messages that are already waiting.
func (l *Line) SetDelay(delay int64) {
	if l.delay == delay {
		return
	}
	l.delay = delay
	for _, m := range l.tracked {
		l.applyDelay(m)
	}
}

func (l *Line) applyDelay(m *message) {
	if m.due = 0; l.delay > 0 && m.stored != 0 {
		m.due = m.stored + l.delay
	}
	l.reschedule(m)
}
