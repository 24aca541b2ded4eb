package groupstate

import "math/bits"

// SetBackoff sets the function that computes the redelivery delay after a visibility timeout. The function applies only if
// the timeout counts as a failed attempt. delay receives the message's number of failures, including that timeout, and
// returns milliseconds. A nil delay means immediate redelivery. The resulting redelivery times are persisted, but this
// setting is not.
func (l *State) SetBackoff(delay func(failures int) int64) { l.backoff = delay }

// backOff applies the consumer group's retry backoff after a visibility timeout. The operation o lists the timed-out messages
// of batch b. If a message's timeout counts as a failed attempt, backOff requeues that message with a delay. The returned
// operation lists the remaining messages, which the caller requeues without a delay.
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

// only returns a copy of the requeue operation o that affects only the messages selected by places. Bit i of places selects
// message i of the batch.
func (o Op) only(places uint16) Op {
	o.Indexes, o.Charged, o.Late = o.Indexes&places, o.Charged&places, o.Late&places
	return o
}

// HasDelayed reports whether any message is scheduled for later delivery because its delivery delay or retry delay has not
// ended.
func (l *State) HasDelayed() bool { return l.has(delayed) }

// RecordPaced records a delivery under the group's rate limit. now is the delivery time in Unix milliseconds. The latest such
// time is persisted, so that a node that takes over the queue knows when the next delivery is allowed.
func (l *State) RecordPaced(now int64) { l.paced, l.pacedUnsaved = max(l.paced, now), true }

// Paced returns the time of the latest delivery that was subject to the group's rate limit, in Unix milliseconds, or 0 if
// there was none.
func (l *State) Paced() int64 { return l.paced }

// A consumer group that pushes to an HTTP endpoint limits the rate of retries separately from that of first attempts. Its
// States use GiveUpOnly as their attempt limit, and put every failed message in the retry list.

// hasFailed reports whether an attempt to deliver the message has failed, even one that only set a retry time and did not
// raise the failure count. It uses only persisted fields, so the result survives a reload of the state.
func (m *message) hasFailed() bool { return m.failures > 0 || m.notBefore != 0 }

// NextOf returns the sequence number of at most one message to deliver at now (Unix milliseconds). If retries is true, it
// picks a message that has failed before. Otherwise it picks a message that has never failed. The result is empty if no such
// message is ready.
func (l *State) NextOf(now int64, retries bool) []uint64 {
	if retries {
		return l.nextFrom(now, 1, retry)
	}
	return l.nextFrom(now, 1, prompt, fresh)
}

// RetryState describes the retry of message seq. retrying means that the message has failed before, and is in flight or
// scheduled for another attempt. due means that it was ready for delivery at the latest Tick. A message that is blocked
// behind redriven dead letters does not count as scheduled.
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

// NewestUntried returns the highest sequence among the deliverable messages that have been read and never delivered, or 0 if there is
// none. It takes time in proportion to the number of messages in memory.
func (l *State) NewestUntried() (newest uint64) {
	for seq, m := range l.tracked {
		if m.list == fresh {
			newest = max(newest, seq)
		}
	}
	return newest
}
