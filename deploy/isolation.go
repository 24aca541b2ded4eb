package deploy

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"dms/facade"
	"dms/mapping/dms"
)

var errIsolated = dms.Errorf(dms.Unavailable, "this node cannot reach any other node; retry on another node")

// isolation fails requests while the node has no route to any other. They would otherwise wait for a
// leader that cannot be reached. The zero value fails none.
type isolation struct {
	connected atomic.Pointer[context.Context] // canceled while the node is isolated

	// Used only by observe.
	cancel context.CancelFunc
	since  time.Time // when the last route was lost; zero while there is one
}

// observe records whether the node is without routes. One goroutine calls it.
func (i *isolation) observe(alone bool, now time.Time) {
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
	case now.Sub(i.since) >= aloneFor:
		i.cancel()
	}
}

// serve rejects the request if the node is isolated, and cancels it if the node becomes so.
func (i *isolation) serve(next http.Handler, w http.ResponseWriter, r *http.Request) {
	connected := i.connected.Load()
	switch {
	case connected == nil || isDiagnostic(r.URL.Path):
		next.ServeHTTP(w, r)
	case (*connected).Err() != nil:
		facade.Refuse(w, r, errIsolated)
	default:
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		defer context.AfterFunc(*connected, func() { cancel(errIsolated) })()
		next.ServeHTTP(w, r.WithContext(ctx))
	}
}

// isDiagnostic reports whether an operator needs the path to sign in and inspect an isolated node.
func isDiagnostic(path string) bool {
	return path == "/admin/v1/cluster" || path == runbookPath || strings.HasPrefix(path, "/v3") || strings.HasPrefix(path, "/console")
}
