package groupstate

import "math/bits"

// SetBackoff sets the function that computes the redelivery delay after a visibility timeout. The function applies only if
// the timeout counts as a failed attempt. delay receives the message's number of failures, including that timeout, and
// returns milliseconds. A nil delay means immediate redelivery. The resulting redelivery times are persisted, but this
// setting is not.
func (l *State) SetBackoff(delay func(failures int) int64) { l.backoff = delay }

// PreferFresh sets whether Next returns never-delivered messages before all others. The setting is not persisted.
func (l *State) PreferFresh(on bool) { l.preferFresh = on }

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
