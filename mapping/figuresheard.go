package mapping

import "sync"

// heardRecords follows the sequences with which the leader announces changed records, to tell whether one was missed.
type heardRecords struct {
	mu     sync.Mutex
	last   uint64 // that was heard, or given up
	stored uint64 // the last one that there was at the look before
	gap    bool
}

func (h *heardRecords) hear(sequence uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.gap = h.gap || h.last > 0 && sequence > h.last+1
	h.last = max(h.last, sequence)
}

// missed takes the last sequence that is stored, and reports whether an announcement was missed since the look before. One that
// is still on its way has until the next look. What was stored before the first look does not count, as all is read then.
func (h *heardRecords) missed(stored uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	missed := h.gap || h.last < h.stored
	switch {
	case stored < h.stored: // the stream may be another one
		missed, h.last = true, stored
	case missed || h.last == 0:
		h.last = max(h.last, stored)
	}
	h.stored, h.gap = stored, false
	return missed
}
