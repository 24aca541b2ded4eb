package node

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dms/deploy/disk"
	"dms/deploy/engine"
	"dms/deploy/space"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

func TestReadinessReportsAFailedDisk(t *testing.T) {
	w, err := disk.Open(disk.Options{
		Dir: t.TempDir(), KeepFree: 1, Reserve: -1, Every: time.Hour, TryEvery: time.Millisecond,
		ReadSpace: func() (disk.Space, error) { return disk.Space{Total: 1000, Free: 500}, nil },
		Try:       func() error { return syscall.EIO },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	s := &status{state: new(runState), disks: space.Disks{{Watch: w, Servers: []string{"n1"}}}}
	s.open(http.NotFoundHandler())
	for end := time.Now().Add(time.Minute); ; {
		reason := s.notReady()
		if strings.Contains(reason, disk.ErrBroken.Error()) && strings.Contains(reason, syscall.EIO.Error()) {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("the node says %q", reason)
		}
		runtime.Gosched()
	}
	// The node still serves requests while its storage runs. Once storage has stopped, it responds 503 immediately.
	for storage, want := range map[error]int{nil: http.StatusNotFound, engine.ErrStopped: http.StatusServiceUnavailable} {
		s.health.Observe(storage, time.Now())
		response := httptest.NewRecorder()
		s.serveAPI(response, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v2/p/queues", nil))
		if response.Code != want {
			t.Errorf("when its storage says %v it answers %d, want %d", storage, response.Code, want)
		}
	}
}

func TestNodeWithAWrongClockRejectsRequests(t *testing.T) {
	s := &status{state: new(runState)}
	var api http.Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	s.open(api)
	ask := func() *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		s.serveAPI(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v2/p/queues", nil))
		return w
	}
	if w := ask(); w.Code != http.StatusOK {
		t.Errorf("with a right clock it answers %d", w.Code)
	}
	for off, want := range map[time.Duration]string{5 * time.Minute: "5m0s behind", -time.Hour: "1h0m0s ahead"} {
		s.clock.Observe(t.Context(), []time.Duration{off, off}, slog.New(slog.DiscardHandler))
		w := ask()
		if w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" || !strings.Contains(w.Body.String(), want) {
			t.Errorf("with a wrong clock it answers %d %q, want 503 with %q", w.Code, w.Body, want)
		}
		if reason := s.notReady(); !strings.Contains(reason, want) {
			t.Errorf("not ready because %q, want %q", reason, want)
		}
	}
}

func TestReadyzCanTellDrainingFromDown(t *testing.T) {
	s := &status{state: new(runState)}
	for _, c := range []struct {
		draining bool
		query    string
		want     int
	}{{false, "?draining=404", 503}, {true, "?draining=404", 404}, {true, "", 503}} {
		s.state.draining.Store(c.draining)
		w := httptest.NewRecorder()
		adminHandler(s, nil, false).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/readyz"+c.query, nil))
		if w.Code != c.want {
			t.Errorf("%+v: got %d", c, w.Code)
		}
	}
}

func TestAnIsolatedNodeFailsRequestsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &status{state: new(runState)}
		var api http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !tick.Sleep(r.Context(), jsclient.FailoverTimeout) {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})
		s.open(api)
		want := func(path string, status int, after time.Duration) {
			w, begin := httptest.NewRecorder(), time.Now()
			s.serveAPI(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
			if took := time.Since(begin); w.Code != status || took != after {
				t.Errorf("%s: got %d after %v, want %d after %v", path, w.Code, took, status, after)
			}
		}
		s.isolation.Observe(false, time.Now())
		go want("/v2/p/queues", http.StatusServiceUnavailable, 5*time.Second)
		for _, alone := range []bool{true, false, true, true, true} { // the first partition is too short to count
			time.Sleep(time.Second)
			s.isolation.Observe(alone, time.Now())
		}
		want("/v2/p/queues", http.StatusServiceUnavailable, 0)
		want("/?Action=ListQueues", http.StatusServiceUnavailable, 0)
		want("/admin/v1/cluster", http.StatusOK, jsclient.FailoverTimeout)
		s.isolation.Observe(false, time.Now())
		want("/v2/p/queues", http.StatusOK, jsclient.FailoverTimeout)
	})
}

func TestProfilesAreServedOnlyIfEnabled(t *testing.T) {
	t.Parallel()
	for enabled, want := range map[bool]int{false: http.StatusNotFound, true: http.StatusOK} {
		w := httptest.NewRecorder()
		adminHandler(new(status), nil, enabled).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/debug/pprof/heap", nil))
		if w.Code != want {
			t.Errorf("admin.pprof %t: got %d, want %d", enabled, w.Code, want)
		}
	}
}
