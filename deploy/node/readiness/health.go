package readiness

import (
	"errors"
	"sync"
	"time"

	"dms/deploy/engine"
)

const (
	// CheckEvery is the interval between calls of Observe.
	CheckEvery = 500 * time.Millisecond
	// leaderless is how long the cluster may be without a leader before the node is not ready. An
	// election takes 4 to 9 s, and requests wait for it. If the nodes were not ready meanwhile,
	// load balancers would have no node left.
	leaderless = 12 * time.Second
	// isolationGrace is how long a node may be without routes. A broken route is redialed after a second.
	isolationGrace = 2 * time.Second
)

// Health tracks whether the node can store messages. It ignores short failures, such as elections. The zero value is healthy.
type Health struct {
	mu    sync.Mutex
	since time.Time // start of the current failure; zero while healthy
	cause error
}

// Observe records the result of a storage check.
func (h *Health) Observe(cause error, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.cause = cause
	switch {
	case cause == nil:
		h.since = time.Time{}
	case h.since.IsZero():
		h.since = now
	}
}

// Err returns why the node cannot store, or nil. Lost storage is reported at once, because it
// does not come back by itself.
func (h *Health) Err(now time.Time) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.cause == nil {
		return nil
	}
	for _, lost := range []error{engine.ErrStopped, engine.ErrStorageLost, engine.ErrFailed} {
		if errors.Is(h.cause, lost) {
			return h.cause
		}
	}
	grace := leaderless
	if errors.Is(h.cause, engine.ErrAlone) {
		grace = isolationGrace
	}
	if now.Sub(h.since) < grace {
		return nil
	}
	return h.cause
}
