package webhook

import (
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/mapping/domain"
)

const pooled = 4

// pooledEndpoint is an endpoint to which a pusher has several idle connections.
type pooledEndpoint struct {
	*hook
	pusher *Pusher
	old    chan net.Conn // the server's ends of those connections
}

// newPooledEndpoint passes later requests to answer, except those on the idle connections, which the test has to serve.
func newPooledEndpoint(t *testing.T, secure bool, response http.HandlerFunc) *pooledEndpoint {
	e := &pooledEndpoint{old: make(chan net.Conn, pooled)}
	var arrived, requests sync.WaitGroup
	arrived.Add(pooled)
	e.hook = newHook(t, secure, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/open" {
			response(w, r)
			return
		}
		arrived.Done()
		arrived.Wait()
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		t.Cleanup(func() { _ = conn.Close() })
		e.old <- conn
		_, _ = io.WriteString(conn, "HTTP/1.1 204 No Content\r\n\r\n")
	})
	e.pusher = (&fakeNetwork{server: e.hook}).pusher(t, "http://127.0.0.0/8")
	for range pooled {
		requests.Go(func() { push(t, e.pusher, e.URL+"/open") })
	}
	requests.Wait()
	close(e.old)
	e.calls.Store(0)
	return e
}

// onReuse calls f for each idle connection that gets a request, and returns their number.
func (e *pooledEndpoint) onReuse(f func(net.Conn)) *atomic.Int64 {
	var used atomic.Int64
	for conn := range e.old {
		go func() {
			if _, err := conn.Read(make([]byte, 4096)); err == nil {
				used.Add(1)
				f(conn)
			}
		}()
	}
	return &used
}

func succeed(http.ResponseWriter, *http.Request) {}

func TestPushRepeatsOnceOnANewConnection(t *testing.T) {
	abort := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	for name, c := range map[string]struct {
		lastBytes string // of an idle connection that is reused
		answer    http.HandlerFunc
		status    int
		repeats   int64
	}{
		"closed":           {"", succeed, 200, 1},
		"idle timeout":     {"HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n", succeed, 200, 1},
		"bad message":      {"", abort, 0, 1},
		"partial response": {"HTTP/1.1 2", succeed, 0, 0},
		"error response":   {"HTTP/1.1 500 No\r\nConnection: close\r\n\r\n", succeed, 500, 0},
	} {
		for _, secure := range []bool{false, true} {
			e := newPooledEndpoint(t, secure, c.answer)
			used := e.onReuse(func(conn net.Conn) {
				_, _ = io.WriteString(conn, c.lastBytes)
				_ = conn.Close()
			})
			if got := push(t, e.pusher, e.URL); got.Status != c.status || used.Load() != 1 || e.calls.Load() != c.repeats || *e.body.Load() != "{}" {
				t.Errorf("%s, TLS %t: got %+v after %d requests on old connections and %d on new ones", name, secure, got, used.Load(), e.calls.Load())
			}
		}
	}
	n, p := newEndpoint(t, abort)
	if got := push(t, p, "https://example.com"); got.Reason != reasonConnection || n.server.calls.Load() != 1 {
		t.Errorf("a new connection: got %+v after %d requests", got, n.server.calls.Load())
	}
}

// A proxy that accepts a request and loses it looks like a slow endpoint. That must cost one attempt, not one for each connection.
func TestPushAbandonsIdleConnectionsAfterATimeout(t *testing.T) {
	e := newPooledEndpoint(t, true, succeed)
	e.onReuse(func(net.Conn) {})
	if got := e.pusher.Push(t.Context(), domain.PushRequest{URL: e.URL, Timeout: 500 * time.Millisecond}); got.Reason != reasonTimeout {
		t.Fatalf("got %+v", got)
	}
	if got := e.pusher.Push(t.Context(), domain.PushRequest{URL: e.URL, Timeout: 15 * time.Second}); got.Status != 200 || e.calls.Load() != 1 {
		t.Errorf("the retry got %+v after %d requests on new connections", got, e.calls.Load())
	}
}
