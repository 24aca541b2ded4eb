package deploy

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"dms/deploy/disk"
	"dms/deploy/engine"
)

func TestAnElectionIsNoTroubleAndLostStorageIsAtOnce(t *testing.T) {
	start := time.Now()
	at := func(s time.Duration) time.Time { return start.Add(s * time.Second) }
	leaderless := errors.New("no leader")
	lost := fmt.Errorf("%w: disk full", engine.ErrStorageLost)
	var h health
	for _, step := range []struct {
		second time.Duration
		why    error
		want   bool
	}{
		{0, nil, false}, {1, leaderless, false}, {9, leaderless, false}, {10, nil, false},
		{20, leaderless, false}, {31, leaderless, false}, {32, leaderless, true}, {60, leaderless, true}, {61, nil, false},
		{70, lost, true}, {71, leaderless, false}, {82, leaderless, true}, {83, nil, false},
		{90, engine.ErrAlone, false}, {91, nil, false}, {92, engine.ErrAlone, false}, {94, engine.ErrAlone, true}, {95, nil, false},
	} {
		h.look(step.why, at(step.second))
		if err := h.trouble(at(step.second)); (err != nil) != step.want {
			t.Errorf("second %d, %v: trouble %v, want %v", step.second, step.why, err, step.want)
		}
	}
}

func TestANodeWithABrokenDiskIsNotReadyAndSaysWhy(t *testing.T) {
	w, err := disk.Open(disk.Options{
		Dir: t.TempDir(), KeepFree: 1, Reserve: -1, Every: time.Hour, TryEvery: time.Millisecond,
		Look: func() (disk.Space, error) { return disk.Space{Total: 1000, Free: 500}, nil },
		Try:  func() error { return syscall.EIO },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	n := &Node{disks: disks{{Watch: w, members: []string{"n1"}}}}
	serving := http.NotFoundHandler()
	n.handler.Store(&serving)
	for end := time.Now().Add(time.Minute); ; {
		why := n.notReady()
		if strings.Contains(why, disk.ErrBroken.Error()) && strings.Contains(why, syscall.EIO.Error()) {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("the node says %q", why)
		}
		runtime.Gosched()
	}
	// While its storage runs, it serves who asks all the same. Without, nobody is kept waiting.
	for storage, want := range map[error]int{nil: http.StatusNotFound, engine.ErrStopped: http.StatusServiceUnavailable} {
		n.health.look(storage, time.Now())
		answer := httptest.NewRecorder()
		n.serveAPI(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v2/p/queues", nil))
		if answer.Code != want {
			t.Errorf("when its storage says %v it answers %d, want %d", storage, answer.Code, want)
		}
	}
}

func TestANodeWithAWrongClockAnswersNoRequests(t *testing.T) {
	var n Node
	var api http.Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	n.handler.Store(&api)
	ask := func() *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		n.serveAPI(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v2/p/queues", nil))
		return w
	}
	if w := ask(); w.Code != http.StatusOK {
		t.Errorf("with a right clock it answers %d", w.Code)
	}
	for off, want := range map[time.Duration]string{5 * time.Minute: "5m0s behind", -time.Hour: "1h0m0s ahead"} {
		n.clock.Observe(t.Context(), []time.Duration{off, off}, slog.New(slog.DiscardHandler))
		w := ask()
		if w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" || !strings.Contains(w.Body.String(), want) {
			t.Errorf("with a wrong clock it answers %d %q, want 503 with %q", w.Code, w.Body, want)
		}
		if why := n.notReady(); !strings.Contains(why, want) {
			t.Errorf("not ready because %q, want %q", why, want)
		}
	}
}

func TestReadyzCanTellDrainingFromDown(t *testing.T) {
	var n Node
	for _, c := range []struct {
		draining bool
		query    string
		want     int
	}{{false, "?draining=404", 503}, {true, "?draining=404", 404}, {true, "", 503}} {
		n.draining.Store(c.draining)
		w := httptest.NewRecorder()
		n.adminHandler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/readyz"+c.query, nil))
		if w.Code != c.want {
			t.Errorf("%+v: got %d", c, w.Code)
		}
	}
}
