package groupstate

import "math/bits"

// SetBackoff sets the function that computes the redelivery delay after a visibility timeout that counts as a failed attempt.
// delay receives the message's number of failures, including that timeout. With nil, messages are redelivered at once. The
// resulting times are journaled, but this setting is not.
func (s *State) SetBackoff(delay func(failures int) int64) { s.backoff = delay }

// backOff applies the group's retry backoff after a visibility timeout. The operation o lists the timed-out messages of batch
// b. Those whose timeout counts as a failed attempt are requeued here, with a delay. The returned operation lists the others,
// which the caller requeues without one.
func (s *State) backOff(b *batch, o Op, now int64) Op {
	if s.backoff == nil {
		return o
	}
	left := o.Charged | o.Late
	if s.perMessage {
		for index := range b.extended { // no backoff if an SQS client has set its own visibility timeout
			left &^= 1 << index
		}
	}
	for left != 0 {
		failures := s.tracked[b.seqs[bits.TrailingZeros16(left)]].failures
		var places uint16
		for i, seq := range b.seqs {
			if bit := uint16(1) << i; left&bit != 0 && s.tracked[seq].failures == failures {
				places |= bit
			}
		}
		delayed := o.only(places)
		delayed.From = now + s.backoff(failures+1)
		s.do(delayed)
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
func (s *State) HasDelayed() bool { return s.has(delayed) }

// RecordPaced journals the time of a delivery under the group's rate limit, so that a successor knows when the next is allowed.
func (s *State) RecordPaced(now int64) { s.paced, s.pacedUnsaved = max(s.paced, now), true }

// Paced returns the time of the latest delivery under the group's rate limit, or 0 if there was none.
func (s *State) Paced() int64 { return s.paced }

// A consumer group that pushes to an HTTP endpoint limits the rate of retries separately from that of first attempts. Its
// States use GiveUpOnly as their attempt limit, and put every failed message in the retry list.

// hasFailed reports whether an attempt to deliver the message has failed, even one that only set a retry time and did not raise
// the failure count. It uses only journaled fields, so the result survives a replay.
func (m *message) hasFailed() bool { return m.failures > 0 || m.notBefore != 0 }

// NextOf returns at most one message that is deliverable now. If retries is true, it picks a message that has failed before,
// and otherwise one that has not. The message stays scheduled until it is leased.
func (s *State) NextOf(now int64, retries bool) []uint64 {
	if retries {
		return s.nextFrom(now, 1, retry)
	}
	return s.nextFrom(now, 1, prompt, fresh)
}

// RetryState reports whether a message that has failed is in flight or scheduled, and whether it was deliverable at the latest Tick. A
// message that is blocked behind redriven messages is not scheduled.
func (s *State) RetryState(seq uint64) (retrying, due bool) {
	m := s.tracked[seq]
	if m == nil || !m.hasFailed() {
		return false, false
	}
	scheduled := m.list != unlisted && (s.peer == nil || !s.peer.BlocksPeer())
	return m.batch != nil || scheduled, scheduled && m.list == retry && !s.Held(s.now)
}

// RetryNow ends the retry delays of all messages at now, in Unix milliseconds.
func (s *State) RetryNow(now int64) {
	for _, seq := range s.trackedIn(Run{s.floor + 1, max(s.LastKnown(), s.floor+1)}) {
		if s.tracked[seq].notBefore > now {
			s.Hide(seq, now)
		}
	}
}

// NewestUntried returns the highest deliverable sequence that was never delivered, or 0. It visits all tracked messages.
func (s *State) NewestUntried() (newest uint64) {
	for seq, m := range s.tracked {
		if m.list == fresh {
			newest = max(newest, seq)
		}
	}
	return newest
}
