//go:build durability

package move

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAMoveSurvivesInterruptionsAndFailures(t *testing.T) {
	e := newEndpoint(t)
	s := startSites(t, "127.84", map[string]any{"targets": map[string]any{"allow": []string{e.URL}}})
	tr := startTraffic(s, e)
	tr.awaitMore()
	s.moveFails(s.east, s.east, "the same cluster")

	revoked := s.newKey(s.east)
	s.killAtEachStep(tr, func() { s.call(s.east, "DELETE", "/access-keys/"+revoked, "", 204, nil) })
	s.mustMove(s.east, s.west)
	s.expectServing("after the move", s.west)
	s.call(s.west, "GET", "/access-keys/"+revoked, "", 404, nil) // although an earlier copy had it
	kept := s.newKey(s.west)
	tr.awaitMore()

	s.failToMoveBack(tr)
	s.mustMove(s.west, s.east)
	s.expectServing("after the move back", s.east)
	s.call(s.east, "GET", "/access-keys/"+kept, "", 200, nil)
	tr.awaitMore()

	tr.stop.Store(true)
	tr.sending.Wait()
	s.await(func() error { return e.has(int(tr.sent.Load())) })
	t.Logf("%d messages took each of %d routes, in %d requests", tr.sent.Load(), len(routes), e.requests.Load())
}

func (s *sites) newKey(at *site) string {
	var key struct{ ID string }
	s.call(at, "POST", "/access-keys", `{"roles":["viewer"]}`, 201, &key)
	return key.ID
}

// killAtEachStep kills a move from east to west at each of its requests, in their order. It calls afterCopy once, while the source
// is open and the destination has a complete copy.
func (s *sites) killAtEachStep(tr *traffic, afterCopy func()) {
	for _, step := range []struct {
		name           string
		at             *site
		method, suffix string
		nth            int64
		unsent         bool  // the cluster does not get the request
		serving        *site // afterwards
		reopen         bool  // the operator then unfreezes the source, which takes more messages
	}{
		{name: "first copy", at: s.east, method: "POST", suffix: s.project, serving: s.east},
		{name: "reservation", at: s.west, method: "PUT", suffix: s.project, serving: s.east},
		{name: "preload", at: s.west, method: "POST", suffix: "/preload", serving: s.east},
		{name: "freeze", at: s.east, method: "PUT", suffix: "/freeze", reopen: true},
		{name: "final copy", at: s.east, method: "POST", suffix: "/changes"},
		{name: "start of the restore", at: s.west, method: "PUT", suffix: s.project, nth: 2, reopen: true},
		{name: "continuation", at: s.west, method: "POST", suffix: "/continue"},
		{name: "upload", at: s.west, method: "PUT", suffix: "/delay"},
		{name: "end of the restore", at: s.west, method: "POST", suffix: s.project + "/"},
		{name: "unsent hand-over", at: s.east, method: "PUT", suffix: "/hand-over", unsent: true, reopen: true},
		{name: "hand-over", at: s.east, method: "PUT", suffix: "/hand-over"},
		{name: "activation", at: s.west, method: "PUT", suffix: "/activate", serving: s.west},
	} {
		ctx, kill := context.WithCancel(s.Context())
		exited := make(chan struct{})
		step.at.fault.Store(&fault{method: step.method, suffix: step.suffix, nth: step.nth, handle: func(_ http.ResponseWriter, forward func(http.ResponseWriter)) {
			if !step.unsent {
				forward(httptest.NewRecorder())
			}
			kill()
			<-exited
		}})
		out, _ := s.move(ctx, s.east, s.west)
		if close(exited); ctx.Err() == nil {
			s.Fatalf("the move has not reached the %s:\n%s", step.name, out)
		}
		s.expectServing("killed at the "+step.name, step.serving)
		if step.reopen {
			s.must(s.operate(s.east, "unfreeze"))
			tr.awaitMore()
		}
		switch step.name {
		case "unsent hand-over":
			s.rejected(s.west, "activate", "unfinished move")
			s.rejected(s.west, "unfreeze", "unfinished move")
			afterCopy()
		case "hand-over":
			s.rejected(s.east, "unfreeze", "has moved")
		}
		kill()
	}
}

func (s *sites) rejected(at *site, verb, want string) {
	s.Helper()
	if err := s.operate(at, verb); !strings.Contains(fmt.Sprint(err), want) {
		s.Fatalf("dms project %s returned %v, want an error with %q", verb, err, want)
	}
}

// failToMoveBack lets a move from west to east fail in several ways. The last one activates east, but loses the response.
func (s *sites) failToMoveBack(tr *traffic) {
	forbid := func(w http.ResponseWriter, _ func(http.ResponseWriter)) { w.WriteHeader(http.StatusForbidden) }
	s.east.fault.Store(&fault{method: "PUT", suffix: "/delay", handle: forbid})
	s.moveFails(s.west, s.east, "the source serves it")
	s.expectServing("after a failed upload", s.west)
	tr.awaitMore()

	// The copy is out of date when it is complete.
	s.east.fault.Store(&fault{method: "POST", suffix: s.project + "/", handle: func(w http.ResponseWriter, forward func(http.ResponseWriter)) {
		for _, verb := range []string{"unfreeze", "freeze", "unfreeze"} {
			if err := s.operate(s.west, verb); err != nil {
				s.Error(err)
			}
		}
		forward(w)
	}})
	s.moveFails(s.west, s.east, "unfrozen during the move")
	s.expectServing("after an unfreeze during the move", s.west)
	tr.awaitMore()

	s.east.fault.Store(&fault{method: "PUT", suffix: "/status", nth: 2, handle: forbid})
	s.moveFails(s.west, s.east, "not known to be inactive")
	s.expectServing("after the destination was lost", nil)

	s.east.fault.Store(&fault{method: "PUT", suffix: "/activate", handle: func(w http.ResponseWriter, forward func(http.ResponseWriter)) {
		forward(httptest.NewRecorder())
		w.WriteHeader(http.StatusGatewayTimeout)
	}})
	s.moveFails(s.west, s.east, "the destination may be active")
	s.expectServing("after a lost response", s.east)
	tr.awaitMore()
}
