package api

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dms/deploy/node/nodetest"
)

const (
	// shortestTimeLimit separates a 503 after one of the server's time limits from a rejection, which is immediate.
	shortestTimeLimit = 3 * time.Second
	timeoutAttempts   = 4
)

// patient makes a caller retry the requests that exceed a time limit of the server, as they can on a busy machine. Tests of
// failover do not use it, because they check that no such request occurs.
func patient(c *nodetest.Caller) *nodetest.Caller {
	c.Client.Transport = retryTimeouts{c.T, c.Client.Transport}
	return c
}

type retryTimeouts struct {
	t    testing.TB
	next http.RoundTripper
}

func (r retryTimeouts) RoundTrip(req *http.Request) (*http.Response, error) {
	for attempt := 1; ; attempt++ {
		began := time.Now()
		resp, err := r.next.RoundTrip(req)
		timedOut := err == nil && resp.StatusCode == http.StatusServiceUnavailable && time.Since(began) >= shortestTimeLimit
		if !timedOut || attempt == timeoutAttempts || req.Body != nil && req.GetBody == nil {
			return resp, err
		}
		r.t.Logf("retrying %s %s, which got 503 after %v", req.Method, req.URL.Path, time.Since(began))
		if req = req.Clone(req.Context()); req.GetBody != nil {
			req.Body, err = req.GetBody()
		}
		if err := errors.Join(err, resp.Body.Close()); err != nil {
			return nil, err
		}
	}
}

// respondingAfter responds with a status after a delay, and counts the requests that have their body.
type respondingAfter struct {
	delay    time.Duration
	status   int
	requests atomic.Int64
}

func (s *respondingAfter) RoundTrip(req *http.Request) (*http.Response, error) {
	if body, _ := io.ReadAll(req.Body); string(body) == "body" {
		s.requests.Add(1)
	}
	time.Sleep(s.delay)
	w := httptest.NewRecorder()
	w.WriteHeader(s.status)
	return w.Result(), nil
}

func TestAPatientCallerRetriesOnlyTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for server, want := range map[*respondingAfter]int64{
			{delay: shortestTimeLimit, status: 503}: timeoutAttempts, {status: 503}: 1, {delay: time.Minute, status: 500}: 1,
		} {
			client := http.Client{Transport: retryTimeouts{t, server}}
			resp, err := client.Post("http://dms.test/", "text/plain", strings.NewReader("body"))
			if err != nil {
				t.Fatal(err)
			}
			if resp.Body.Close(); resp.StatusCode != server.status || server.requests.Load() != want {
				t.Errorf("%d after %v: status %d after %d requests, want %d requests", server.status, server.delay, resp.StatusCode, server.requests.Load(), want)
			}
		}
	})
}
