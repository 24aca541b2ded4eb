package workload

import (
	"context"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dms/e2e/history"
)

// worldAt is a world with one node, until the test ends.
func worldAt(t *testing.T, url string) *World {
	t.Helper()
	w, err := New(Plan{OneNode: true}, filepath.Join(t.TempDir(), "history"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := w.Close(); err != nil {
			t.Error(err)
		}
	})
	w.nodes.set(0, url)
	return w
}

// A client that believes all nodes to be away asks again whoever has just refused, and
// then its wait says nothing of the service.
func TestANodeIsLeftAloneWhenItFailed(t *testing.T) {
	arrived := make(chan struct{}, 1)
	silent := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		arrived <- struct{}{}
		<-r.Context().Done()
	})
	for _, row := range []struct {
		name   string
		server http.HandlerFunc
		leaves bool
		alone  bool
	}{
		{"served", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) }, false, false},
		{"cannot serve", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }, false, true},
		{"broke off", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, false, true},
		{"the client went away", silent, true, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			server := httptest.NewServer(row.server)
			defer server.Close()
			w := worldAt(t, server.URL)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if row.leaves {
				go func() {
					<-arrived
					cancel()
				}()
			}
			c := w.caller(&tenant{}, "c")
			c.record(ctx, history.Call{Op: history.Read}, request{method: http.MethodGet, limit: time.Minute}, nil)
			if alone := !c.shun[0].IsZero(); alone != row.alone {
				t.Errorf("left alone: %t", alone)
			}
		})
	}
}

func TestARepeatedCallHasFailedOnlyIfEachAttemptHas(t *testing.T) {
	for _, row := range []struct {
		answers []int
		want    history.Result
	}{
		{[]int{429, 429}, history.Fail},
		{[]int{429, 503}, history.Unknown},
		{[]int{503, 429, 429}, history.Unknown},
		{[]int{503, 429, 201}, history.OK},
	} {
		answers := make(chan int, len(row.answers))
		for _, status := range row.answers {
			answers <- status
		}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(<-answers) }))
		defer server.Close()
		var seen []int
		again := func(o outcome) bool {
			seen = append(seen, o.status)
			return len(answers) > 0
		}
		out := worldAt(t, server.URL).caller(&tenant{}, "c").record(t.Context(), history.Call{Op: history.Read}, request{method: http.MethodGet, limit: time.Minute, again: again}, nil)
		if got := history.ResultOf(out.status); got != row.want || !slices.Equal(seen, row.answers) {
			t.Errorf("after %v, of which the client saw %v, the call counts as %v, want %v", row.answers, seen, got, row.want)
		}
	}
}

func TestTheNodeThatFailedFirstIsAskedWhenAllFailed(t *testing.T) {
	w, err := New(Plan{}, filepath.Join(t.TempDir(), "history"))
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	c := w.caller(&tenant{}, "c")
	now := time.Now()
	for range 20 { // which one is first in line is chance
		c.shun = []time.Time{now.Add(time.Hour), now.Add(time.Minute), now.Add(2 * time.Hour)}
		if got := c.node(t.Context()); got != 1 {
			t.Fatalf("node %d is asked, want 1", got)
		}
	}
}

func TestAllNodesAreCalled(t *testing.T) {
	const nodes = 5
	w, err := New(Plan{Nodes: nodes}, filepath.Join(t.TempDir(), "history"))
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	c := w.caller(&tenant{}, "c")
	c.steady = true
	called := make(map[int]bool)
	for range 200 {
		called[c.node(t.Context())] = true
	}
	if len(called) != nodes {
		t.Errorf("the nodes %v are called, want %d", called, nodes)
	}
}
