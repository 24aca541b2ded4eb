package coordinator

import "time"

// The consumer's acknowledgement floor follows the settled floor in the journal. It is never read back.

// ackEvery batches the acknowledgements of many journal writes into one.
const ackEvery = 250 * time.Millisecond

type feedAcks struct {
	writing   uint64 // the settled floor in the current journal write
	journaled uint64
	sent      uint64
	delivery  uint64 // consumer sequence of the latest delivery
	scheduled bool
}

// ackJournaled follows a successful journal write. The caller holds h.mu.
func (h *Coordinator) ackJournaled() {
	for _, g := range h.groups {
		if f := g.feed; f != nil {
			f.acks.journaled = f.acks.writing
			f.scheduleAck()
		}
	}
}

func (f *feed) scheduleAck() {
	if f.acks.scheduled || f.acks.journaled <= f.acks.sent {
		return
	}
	f.acks.scheduled = true
	f.v.g.h.afterFunc(ackEvery, func() {
		f.acks.scheduled = false
		f.ackThrough(f.acks.journaled)
	})
}

// ackThrough acknowledges the deliveries up to a stream sequence.
func (f *feed) ackThrough(seq uint64) {
	last := f.next - 1
	if seq = min(seq, last); f.puller != nil && seq > f.acks.sent && last-seq < f.acks.delivery {
		f.acks.sent = seq
		f.consumer.Ack(seq, f.acks.delivery-(last-seq))
	}
}
