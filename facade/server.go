package facade

import (
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	headerTimeout  = 5 * time.Second
	readTimeout    = 30 * time.Second // headers and body
	writeTimeout   = 60 * time.Second // a default that every route overrides
	idleTimeout    = 2 * time.Minute  // longer than the idle timeout of load balancers
	maxHeaderBytes = 32 << 10
)

// NewServer returns a server with timeouts against slow clients. The caller listens, serves and shuts it down.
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

// KeepIdle sets the idle timeout, also before the first request, and returns the listener that the server must use. Proxies and busy
// clients connect early, and net/http alone times the first request from the connect, so it could close a connection at its first use.
func KeepIdle(s *http.Server, l net.Listener, idle time.Duration) net.Listener {
	s.IdleTimeout = idle
	next := s.Handler
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			// Reading the body reports any error.
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(s.ReadTimeout))
		}
		next.ServeHTTP(w, r)
	})
	return &idleListener{l, idle}
}

type idleListener struct {
	net.Listener
	idle time.Duration
}

func (l *idleListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &idleConn{Conn: c, idle: l.idle, waiting: true}, nil
}

// idleConn is a connection whose read deadline starts when the first data arrives. That applies to a new connection, and again
// after net/http has cleared the deadline, which it does between the TLS handshake and the first request.
type idleConn struct {
	net.Conn
	idle time.Duration

	mu         sync.Mutex
	waiting    bool          // no data has arrived since the deadline was cleared
	timeToRead time.Duration // read timeout to apply when data arrives; 0 keeps the current deadline
}

func (c *idleConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timeToRead = 0
	if t.IsZero() {
		c.waiting = true
	} else if left := time.Until(t); c.waiting && left > 0 && left < c.idle {
		c.timeToRead = left
		t = time.Now().Add(c.idle)
	}
	return c.Conn.SetReadDeadline(t)
}

func (c *idleConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		err = c.dataArrived(err)
	}
	return n, err
}

func (c *idleConn) dataArrived(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting = false
	if c.timeToRead > 0 && err == nil {
		err = c.Conn.SetReadDeadline(time.Now().Add(c.timeToRead))
		c.timeToRead = 0
	}
	return err
}
