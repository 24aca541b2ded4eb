package line

import "math/bits"

// SetBackoff sets the redelivery delay after a visibility timeout that counts as a failure. delay receives the failure
// count including that one, and returns milliseconds; nil means no delay. The journal stores the resulting times, not
// this setting.
func (l *Line) SetBackoff(delay func(failures int) int64) { l.backoff = delay }

// PreferFresh makes Next return never-delivered messages before all others. The journal does not store this setting.
func (l *Line) PreferFresh(on bool) { l.preferFresh = on }

// backOff requeues those messages of the timeout operation o that get a backoff delay, with one operation per failure
// count. It returns o reduced to the remaining messages.
func (l *Line) backOff(b *batch, o Op, now int64) Op {
	if l.backoff == nil {
		return o
	}
	left := o.Charged | o.Late
	if l.perMessage {
		for place := range b.extended { // no backoff if an SQS client has set its own visibility timeout
			left &^= 1 << place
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

// only restricts a timeout operation to the batch indexes in a bitmask.
func (o Op) only(places uint16) Op {
	o.Places, o.Charged, o.Late = o.Places&places, o.Charged&places, o.Late&places
	return o
}

// HasDelayed reports whether a message waits for a delay to end.
func (l *Line) HasDelayed() bool { return l.has(delayed) }

// NotePaced records the time of a rate-limited delivery. The journal stores the latest time, so that a new coordinator
// knows when the next delivery is allowed.
func (l *Line) NotePaced(now int64) { l.paced, l.pacedUnsaved = max(l.paced, now), true }

// Paced returns the time of the latest rate-limited delivery, or 0.
func (l *Line) Paced() int64 { return l.paced }
