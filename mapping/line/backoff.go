package line

import "math/bits"

// SetBackoff delays a message whose visibility timeout expires and counts as a failure. delay receives the number of failures
// including that one, and returns milliseconds; nil is no delay. The journal stores the resulting times, not this setting.
func (l *Line) SetBackoff(delay func(failures int) int64) { l.backoff = delay }

// PreferFresh has Next offer messages that were never delivered before all others. The journal does not store this setting.
func (l *Line) PreferFresh(on bool) { l.preferFresh = on }

// backOff applies the part of a timeout that the backoff delays, as one operation per failure count, and returns the rest.
func (l *Line) backOff(b *batch, o Op, now int64) Op {
	if l.backoff == nil {
		return o
	}
	left := o.Charged | o.Late
	if l.each {
		for place := range b.extended { // an SQS client has chosen its own delay
			left &^= 1 << place
		}
	}
	for left != 0 {
		failures := l.known[b.seqs[bits.TrailingZeros16(left)]].failures
		var places uint16
		for i, seq := range b.seqs {
			if bit := uint16(1) << i; left&bit != 0 && l.known[seq].failures == failures {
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

// only restricts a timeout to some places.
func (o Op) only(places uint16) Op {
	o.Places, o.Charged, o.Late = o.Places&places, o.Charged&places, o.Late&places
	return o
}

// HasDelayed reports whether a message waits for a delay to end.
func (l *Line) HasDelayed() bool { return l.has(delayed) }

// NotePaced records a lease under a rate limit. The journal stores the latest time, so that a successor knows when the next is due.
func (l *Line) NotePaced(now int64) { l.paced, l.pacedUnsaved = max(l.paced, now), true }

// Paced returns the latest time given to NotePaced, or 0.
func (l *Line) Paced() int64 { return l.paced }
