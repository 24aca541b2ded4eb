package testkit

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// NoRedirect is the CheckRedirect of a client that follows no redirects.
func NoRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// Redirector starts a server that responds with 307. The test fails if a client follows the redirect, or if no client calls.
func Redirector(t testing.TB) *httptest.Server {
	const destination = "/redirected"
	var called atomic.Bool
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == destination {
			t.Error("a client has followed a redirect")
			return
		}
		called.Store(true)
		http.Redirect(w, r, destination, http.StatusTemporaryRedirect)
	}))
	t.Cleanup(func() {
		if s.Close(); !called.Load() {
			t.Error("no client has called the redirecting server")
		}
	})
	return s
}
