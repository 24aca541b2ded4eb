package home

import (
	"slices"
	"time"
)

// A home that was replaced learns it from its next write. What it answers without a change needs more than that.

// proveIfRefused has the answer to a request wait for a write, also if nothing has changed, when a handle was refused: it may be
// one of a later home. The caller holds h.mu.
func (h *Home) proveIfRefused(out verdicts) {
	if !h.isSole(time.Now()) && slices.ContainsFunc(out.Refused, func(r refused) bool { return r != notRefused }) {
		h.mustWrite = true
	}
}

// checkEvery is how often a home that is only looked at reads whether it was replaced.
const checkEvery = 30 * time.Second

// letGoIfReplaced does that when it is due, in the background. The caller holds h.mu.
func (h *Home) letGoIfReplaced() {
	serves := h.base != nil // an Unserved does not
	if !serves || time.Since(h.lastWrite) < checkEvery || time.Since(h.lastCheck) < checkEvery {
		return
	}
	h.lastCheck = time.Now()
	h.s.Spawn(func() {
		last, seq, err := h.s.latestPage(h.base, h.Q.Ref.Queue)
		h.letGo(func(h *Home) bool { return err == nil && seq > 0 && last.Home != h.journal.home })
	})
}
