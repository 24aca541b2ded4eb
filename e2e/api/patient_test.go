package api

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dms/deploy/node/nodetest"
)

const (
	// shortestTimeLimit separates a 503 after one of the server's time limits from a rejection, which is immediate.
	shortestTimeLimit = 3 * time.Second
	timeoutAttempts   = 4
	// starvationProbe is how long the goroutine sleeps whose late wakeups measure CPU starvation.
	starvationProbe = 20 * time.Millisecond
)

// patient makes a caller tolerate a starved machine. A request that exceeds a time limit of the server fails the test, unless this
// process, which also runs the nodes, waited for a CPU during at least a quarter of that request. Then an idempotent request is
// repeated, and the repeat is logged. Tests that inject faults into requests do not use it.
func patient(c *nodetest.Caller) *nodetest.Caller {
	c.Client.Transport = retryTimeouts{c.T, c.Client.Transport, measureStarvation}
	return c
}

type retryTimeouts struct {
	t interface {
		Logf(string, ...any)
		Errorf(string, ...any)
	}
	next    http.RoundTripper
	measure func() (stop func() (starved time.Duration))
}

func (r retryTimeouts) RoundTrip(req *http.Request) (*http.Response, error) {
	for attempt := 1; ; attempt++ {
		began, stop := time.Now(), r.measure()
		resp, err := r.next.RoundTrip(req)
		took, starved := time.Since(began), stop()
		timedOut := err == nil && resp.StatusCode == http.StatusServiceUnavailable && took >= shortestTimeLimit
		if !timedOut || !isIdempotent(req) || attempt == timeoutAttempts {
			return resp, err
		}
		if starved < took/4 {
			r.t.Errorf("%s %s got 503 after %v, although the process lacked a CPU for only %v", req.Method, req.URL.Path, took, starved)
			return resp, nil
		}
		r.t.Logf("retry %d of %s %s, which got 503 after %v; the process lacked a CPU for %v", attempt, req.Method, req.URL.Path, took, starved)
		req = req.Clone(req.Context())
		if req.GetBody != nil {
			req.Body, err = req.GetBody()
		}
		if err := errors.Join(err, resp.Body.Close()); err != nil {
			return nil, err
		}
	}
}

// isIdempotent reports whether repeating a request has no further effect. A receive is a GET, but leases messages.
func isIdempotent(req *http.Request) bool {
	if req.Body != nil && req.GetBody == nil {
		return false
	}
	receives := strings.Contains(req.URL.Path, "/groups/") && (strings.HasSuffix(req.URL.Path, "/messages") || strings.HasSuffix(req.URL.Path, "/deadletters"))
	reads := req.Method == http.MethodGet && !receives
	return reads || req.Header.Get("Idempotency-Key") != ""
}

// measureStarvation adds up how late a sleeping goroutine wakes, until stop is called.
func measureStarvation() (stop func() time.Duration) {
	stopped, total := make(chan struct{}), make(chan time.Duration)
	go func() {
		var late time.Duration
		for {
			due := time.Now().Add(starvationProbe)
			select {
			case <-time.After(starvationProbe):
				late += time.Since(due)
			case <-stopped:
				total <- late + max(time.Since(due), 0)
				return
			}
		}
	}()
	return func() time.Duration {
		close(stopped)
		return <-total
	}
}

// slowServer responds with a status after a delay. It counts the requests that have their body, and what the caller reports.
type slowServer struct {
	delay                    time.Duration
	status                   int
	requests, logged, failed int
}

func (s *slowServer) Logf(string, ...any)   { s.logged++ }
func (s *slowServer) Errorf(string, ...any) { s.failed++ }

func (s *slowServer) RoundTrip(req *http.Request) (*http.Response, error) {
	if body, _ := io.ReadAll(req.Body); string(body) == "body" {
		s.requests++
	}
	time.Sleep(s.delay)
	w := httptest.NewRecorder()
	w.WriteHeader(s.status)
	return w.Result(), nil
}

func TestAPatientCallerRepeatsOnlyIdempotentRequestsOnAStarvedMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slow, once = shortestTimeLimit, "1 requests, 0 logged, 0 failed"
		for _, c := range []struct {
			request, key   string
			delay, starved time.Duration
			status         int
			want           string
		}{
			{"GET /queues", "", slow, slow, 503, "4 requests, 3 logged, 0 failed"},
			{"POST /messages", "key", slow, slow, 503, "4 requests, 3 logged, 0 failed"},
			{"GET /queues", "", slow, slow / 5, 503, "1 requests, 0 logged, 1 failed"},
			{"POST /messages", "", slow, slow, 503, once},
			{"GET /groups/g/messages", "", slow, slow, 503, once},
			{"GET /queues", "", 0, 0, 503, once},
			{"GET /queues", "", slow, slow, 500, once},
		} {
			server := &slowServer{delay: c.delay, status: c.status}
			measure := func() func() time.Duration { return func() time.Duration { return c.starved } }
			method, path, _ := strings.Cut(c.request, " ")
			req, err := http.NewRequestWithContext(t.Context(), method, "http://dms.test"+path, strings.NewReader("body"))
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Idempotency-Key", c.key)
			resp, err := retryTimeouts{server, server, measure}.RoundTrip(req)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			got := fmt.Sprintf("%d requests, %d logged, %d failed", server.requests, server.logged, server.failed)
			if resp.StatusCode != c.status || got != c.want {
				t.Errorf("%+v: status %d, %s", c, resp.StatusCode, got)
			}
		}
	})
}
