package webhook

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync"
	"time"

	"dms/mapping/domain"
)

const (
	idlePerHost = domain.MaxTargetConcurrency
	idleInTotal = 1024
	idleTimeout = 30 * time.Second

	// maxAckWait is how long the peer of a reused connection may take to acknowledge TCP data. A slow handler does not delay that.
	maxAckWait = 2 * time.Second
)

// pool reuses connections, and hides the failures of those that broke while idle. Requests are not marked as idempotent, because net/http
// would then send a message that crashes its handler on every idle connection.
type pool struct {
	reusing, fresh *http.Transport

	mu sync.Mutex
	// failed has, by host, the start of the latest request that failed on a reused connection. Connections that were idle then have
	// probably broken too. It has at most idleInTotal entries.
	failed map[string]time.Time
}

func newPool(c *connector) *pool {
	transport := func(reuse bool) *http.Transport {
		return &http.Transport{
			DialContext: recording(c.connectPlain), DialTLSContext: recording(c.connectTLS), DisableCompression: true, MaxResponseHeaderBytes: maxResponse,
			DisableKeepAlives: !reuse, MaxIdleConnsPerHost: idlePerHost, MaxIdleConns: idleInTotal, IdleConnTimeout: idleTimeout,
		}
	}
	return &pool{reusing: transport(true), fresh: transport(false), failed: make(map[string]time.Time)}
}

// send repeats the request once on a new connection if a reused one fails before any response. Both share the timeout.
func (p *pool) send(e *exchange, req *http.Request, timeout time.Duration) (*http.Response, error) {
	var reused bool
	var requested time.Time // precedes the measurement of IdleTime, so that a scheduling delay cannot make a connection seem newer
	began, host := time.Now(), req.URL.Host
	e.getConn = func(string) { reused, requested = false, time.Now() }
	e.gotConn = func(info httptrace.GotConnInfo) {
		if reused = info.Reused; info.WasIdle && p.failedAfter(host, requested.Add(-info.IdleTime)) {
			_ = socketOf(info.Conn).Close() // nothing was written, so the request moves to another connection
		} else if reused {
			setAckTimeout(socketOf(info.Conn), min(maxAckWait, timeout/2))
		}
	}
	res, err := e.do(req, p.reusing.RoundTrip)
	switch {
	case reused && err == nil && res.StatusCode == http.StatusRequestTimeout && res.Close: // some servers end an idle connection this way
		_ = res.Body.Close()
	case !reused || err == nil || e.responded.Load():
		return res, err
	}
	p.recordFailure(host, began)
	if err := req.Context().Err(); err != nil {
		return nil, err
	}
	again := req.Clone(req.Context())
	if again.Body, err = req.GetBody(); err != nil {
		return nil, err
	}
	*e = exchange{}
	return e.do(again, p.fresh.RoundTrip)
}

func (p *pool) recordFailure(host string, began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.failed) == idleInTotal {
		clear(p.failed)
	}
	if began.After(p.failed[host]) {
		p.failed[host] = began
	}
}

func (p *pool) failedAfter(host string, t time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failed[host].After(t)
}

// socketOf returns the connection below the recording and TLS.
func socketOf(conn net.Conn) net.Conn {
	switch c := conn.(type) {
	case *recordingConn:
		return socketOf(c.Conn)
	case *tls.Conn:
		return c.NetConn()
	}
	return conn
}
