package facade

import (
	"log/slog"
	"net/http"
	"time"

	"dms/facade/middleware"
)

const (
	headerTimeout  = 5 * time.Second
	readTimeout    = 30 * time.Second // headers and body
	writeTimeout   = 60 * time.Second // a default that every route overrides
	idleTimeout    = 2 * time.Minute  // longer than the idle timeout of load balancers
	maxHeaderBytes = 32 << 10
)

// NewServer returns a server with timeouts, so that a slow client cannot hold a connection forever. The caller listens, serves and
// shuts it down.
func NewServer(handler http.Handler, log *slog.Logger) *http.Server {
	return &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
}

// LimitAnonymousConnections limits the server's connections on which no request has authenticated, according to the node's memory
// budget in bytes. At the limit, a new connection replaces the oldest. Authenticated connections beyond their project's share of a
// second total count as anonymous. It sets the server's ConnContext and ConnState.
func LimitAnonymousConnections(s *http.Server, memoryBudget int64) {
	middleware.LimitAnonymousConnections(s, memoryBudget)
}
