package readiness

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"dms/facade"
	"dms/tenancy/base/errcode"
)

var errIsolated = errcode.Errorf(errcode.Unavailable, "this node cannot reach any other node; retry on another node")

// Isolation fails requests while the node has no route to any other. They would otherwise wait for a
// leader that cannot be reached. The zero value fails none.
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
