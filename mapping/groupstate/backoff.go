package groupstate

import "math/bits"

// SetBackoff sets the redelivery delay after a timeout that counts as a failure; nil means none. failures includes that timeout. The
// resulting times are journaled, but the setting is not.
func (l *State) SetBackoff(delay func(failures int) int64) { l.backoff = delay }

// backOff delays those timed-out messages of o whose timeout counts as a failure, and returns the operation for the others.
func (l *State) backOff(b *batch, o Op, now int64) Op {
	if l.backoff == nil {
		return o
	}
	left := o.Charged | o.Late
	if l.perMessage {
		for index := range b.extended { // no backoff if an SQS client has set its own visibility timeout
			left &^= 1 << index
		}
	}
	for left != 0 {
		failures := l.tracked[b.seqs[bits.TrailingZeros16(left)]].failures
		var places uint16
		for i, seq := range b.seqs {
			if bit := uint16(1) << i; left&bit != 0 && l.tracked[seq].failures == failures {
				places |= bit
			}
		}
		delayed := o.only(places)
		delayed.From = now + l.backoff(failures+1)
		l.do(delayed)
		o, left = o.only(^places), left&^places
	}
	return o
}

// only restricts a requeue operation to the messages in a mask.
func (o Op) only(places uint16) Op {
	o.Indexes, o.Charged, o.Late = o.Indexes&places, o.Charged&places, o.Late&places
	return o
}

// HasDelayed reports whether a message waits for the end of its delivery delay or retry delay.
func (l *State) HasDelayed() bool { return l.has(delayed) }

// RecordPaced journals the time of a delivery under the group's rate limit, so that a successor knows when the next is allowed.
func (l *State) RecordPaced(now int64) { l.paced, l.pacedUnsaved = max(l.paced, now), true }

// Paced returns the latest time passed to RecordPaced, or 0.
func (l *State) Paced() int64 { return l.paced }

// A consumer group that pushes to an HTTP endpoint limits the rate of retries separately from that of first attempts. Its
// States use GiveUpOnly as their attempt limit, and put every failed message in the retry list.

// hasFailed includes attempts that only set a retry time. It uses only journaled fields, so the result survives a replay.
func (m *message) hasFailed() bool { return m.failures > 0 || m.notBefore != 0 }

// NextOf is Next for at most one message: one that has failed before if retries is true, and otherwise one that has not.
func (l *State) NextOf(now int64, retries bool) []uint64 {
	if retries {
		return l.nextFrom(now, 1, retry)
	}
	return l.nextFrom(now, 1, prompt, fresh)
}

// RetryState reports whether a message that has failed is in flight or scheduled, and whether it was deliverable at the latest Tick. A
// message that is blocked behind redriven messages is not scheduled.
func (l *State) RetryState(seq uint64) (retrying, due bool) {
	m := l.tracked[seq]
	if m == nil || !m.hasFailed() {
		return false, false
	}
	scheduled := m.list != unlisted && (l.peer == nil || !l.peer.BlocksPeer())
	return m.batch != nil || scheduled, scheduled && m.list == retry && !l.Held(l.now)
}

// RetryNow ends the retry delays of all messages at now, in Unix milliseconds.
func (l *State) RetryNow(now int64) {
	for _, seq := range l.trackedIn(Run{l.floor + 1, max(l.LastKnown(), l.floor+1)}) {
		if l.tracked[seq].notBefore > now {
			l.Hide(seq, now)
		}
	}
}

// NewestUntried returns the highest deliverable sequence that was never delivered, or 0. It visits all tracked messages.
func (l *State) NewestUntried() (newest uint64) {
	for seq, m := range l.tracked {
		if m.list == fresh {
			newest = max(newest, seq)
		}
	}
	return newest
}
