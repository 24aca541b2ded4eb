package groupstate

import (
	"cmp"
	"slices"
)

// Purged records that the stream has no messages up to sequence last. In-flight messages among them unblock their FIFO keys
// and are never redelivered, but their receipt handles stay valid. The messages count as expired unless ExpectPurge
// announced their removal beforehand.
func (l *State) Purged(last uint64) {
	l.ReadTo(last)
	gone := l.backlogs.upTo(last)
	for seq, m := range l.tracked {
		if seq <= last && m.batch == nil {
			gone = append(gone, Run{seq, seq})
		}
	}
	slices.SortFunc(gone, func(a, b Run) int { return cmp.Compare(a[0], b[0]) })
	var all SeqRanges
	for _, r := range gone {
		all.Add(r[0], r[1])
	}
	l.FinishAs(all, Expired)
	if last > max(l.floor, l.purged) {
		l.do(Op{Do: opFinish, Purged: last, outcome: Expired})
	}
}

func (l *State) applyPurged(last uint64) {
	l.purged = last
	for seq, m := range l.tracked {
		if seq <= last && m.batch != nil {
			l.leaveKey(m)
		}
	}
}

// RecordStored records that message seq was stored in the stream at the given time, in Unix milliseconds. It reports whether
// the message is waiting for delivery, as opposed to in flight or unknown.
func (l *State) RecordStored(seq uint64, at int64) (waits bool) {
	m := l.tracked[seq]
	if m == nil {
		return false
	}
	if m.stored = at; l.delay > 0 {
		l.applyDelay(m)
	}
	return m.batch == nil
}

// Oldest returns the sequence number of the first message that has been read and is neither finished nor purged, or 0 if
// there is none. stored is when the stream stored that message, in Unix milliseconds, or 0 if unknown.
func (l *State) Oldest() (seq uint64, stored int64) {
	seq = l.nextUnsettled(l.purged)
	if m := l.tracked[seq]; m != nil && seq <= l.read {
		return seq, m.stored
	}
	return 0, 0
}

// LastStoredBefore returns the highest sequence number among the messages in memory that are known to have been stored
// before at (Unix milliseconds). It returns 0 if there is none.
func (l *State) LastStoredBefore(at int64) (last uint64) {
	for seq, m := range l.tracked {
		if m.stored != 0 && m.stored < at {
			last = max(last, seq)
		}
	}
	return last
}

// SetDelay sets how many milliseconds must pass between storing a message and its first delivery. The delay also applies to
// messages that are already waiting.
func (l *State) SetDelay(delay int64) {
	if l.delay == delay {
		return
	}
	l.delay = delay
	for _, m := range l.tracked {
		l.applyDelay(m)
	}
}

func (l *State) applyDelay(m *message) {
	if m.due = 0; l.delay > 0 && m.stored != 0 {
		m.due = m.stored + l.delay
	}
	l.reschedule(m)
}
