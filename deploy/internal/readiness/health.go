package readiness

import (
	"errors"
	"sync"
	"time"

	"dms/deploy/engine"
)

const (
	CheckEvery = 500 * time.Millisecond
	// leaderless is how long the cluster may be without a leader before the node is not ready. An
	// election takes 4 to 9 s, and requests wait for it. If the nodes were not ready meanwhile,
	// load balancers would have no node left.
	leaderless = 12 * time.Second
	// aloneFor is how long it may be without routes. A broken one is dialled again after a second.
	aloneFor = 2 * time.Second
)

// Health knows whether the node can store. It reports a cause that lasts, and no election. The zero
// value is healthy.
type Health struct {
	mu    sync.Mutex
	since time.Time // when it began to be wrong; zero while it is well
	why   error
}

// Observe notes why the node cannot store now, or nil.
func (h *Health) Observe(why error, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.why = why
	switch {
	case why == nil:
		h.since = time.Time{}
	case h.since.IsZero():
		h.since = now
	}
}

// Trouble returns why the node cannot store, or nil. Lost storage is reported at once, because it
// does not come back by itself.
func (h *Health) Trouble(now time.Time) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.why == nil {
		return nil
	}
	for _, lost := range []error{engine.ErrStopped, engine.ErrStorageLost, engine.ErrFailed} {
		if errors.Is(h.why, lost) {
			return h.why
		}
	}
	patience := leaderless
	if errors.Is(h.why, engine.ErrAlone) {
		patience = aloneFor
	}
	if now.Sub(h.since) < patience {
		return nil
	}
	return h.why
}
