package coordinator

import (
	"slices"
	"time"
)

// A replaced coordinator finds out at its next write. Responses that involve no write need the checks in this file.

// writeBeforeRejecting forces a write before a response that rejects a receipt handle, because a successor may have issued
// that handle. The caller holds h.mu.
func (h *Coordinator) writeBeforeRejecting(out settleResults) {
	if !h.isExclusive(time.Now()) && slices.ContainsFunc(out.Rejected, func(r rejection) bool { return r != accepted }) {
		h.mustWrite = true
	}
}

// checkEvery is how often a coordinator that only serves reads checks whether it was replaced.
const checkEvery = 30 * time.Second

// stopIfFenced starts that check in the background if it is due, and stops a replaced coordinator. The caller holds h.mu.
func (h *Coordinator) stopIfFenced() {
	serves := h.base != nil // an OfflineState does not
	if !serves || time.Since(h.lastWrite) < checkEvery || time.Since(h.lastCheck) < checkEvery {
		return
	}
	h.lastCheck = time.Now()
	h.spawn(func() {
		if last, seq, err := h.s.lastPage(h.base, h.Q.Ref.Queue); err == nil && seq > 0 && last.Writer != h.journal.ID() {
			h.handOverNow()
		}
	})
}
