package readiness

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"dms/deploy/engine"
	"dms/facade"
	"dms/tenancy/base/errcode"
)

const (
	CheckEvery = 500 * time.Millisecond
	// leaderless is how long the cluster may lack a leader before the node is not ready. Requests wait for an election, which takes 4 to 9 s,
	// and load balancers would otherwise have no node left.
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

// Err returns why the node cannot store, or nil. Lost storage is reported at once, because it does not recover by itself.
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

var errIsolated = errcode.Errorf(errcode.Unavailable, "this node cannot reach any other node; retry on another node")

// Isolation fails requests while the node has no route, as they would wait for an unreachable leader. The zero value fails none.
type Isolation struct {
	connected atomic.Pointer[context.Context] // canceled while the node is isolated

	// Used only by Observe.
	cancel context.CancelFunc
	since  time.Time // when the last route was lost; zero while there is one
}

// Observe records whether the node is without routes. One goroutine calls it.
func (i *Isolation) Observe(alone bool, now time.Time) {
	if c := i.connected.Load(); c == nil || !alone && (*c).Err() != nil {
		ctx, cancel := context.WithCancel(context.Background())
		i.cancel = cancel
		i.connected.Store(&ctx)
	}
	switch {
	case !alone:
		i.since = time.Time{}
	case i.since.IsZero():
		i.since = now
	case now.Sub(i.since) >= isolationGrace:
		i.cancel()
	}
}

// Serve rejects the request if the node is isolated, and cancels it if the node becomes so.
func (i *Isolation) Serve(next http.Handler, w http.ResponseWriter, r *http.Request) {
	connected := i.connected.Load()
	switch {
	case connected == nil:
		next.ServeHTTP(w, r)
	case (*connected).Err() != nil:
		facade.Reject(w, r, errIsolated)
	default:
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		defer context.AfterFunc(*connected, func() { cancel(errIsolated) })()
		next.ServeHTTP(w, r.WithContext(ctx))
	}
}
