package deploy

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"dms/tenancy/streams"
)

func TestAnIsolatedNodeFailsRequestsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n Node
		var api http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !streams.Sleep(r.Context(), streams.HoldFor) {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})
		n.handler.Store(&api)
		want := func(path string, status int, after time.Duration) {
			w, begin := httptest.NewRecorder(), time.Now()
			n.serveAPI(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
			if took := time.Since(begin); w.Code != status || took != after {
				t.Errorf("%s: got %d after %v, want %d after %v", path, w.Code, took, status, after)
			}
		}
		n.isolation.observe(false, time.Now())
		go want("/v2/p/queues", http.StatusServiceUnavailable, 3*time.Second+aloneFor)
		for _, alone := range []bool{true, false, true, true, true} { // the first loss is too short to count
			time.Sleep(time.Second)
			n.isolation.observe(alone, time.Now())
		}
		want("/v2/p/queues", http.StatusServiceUnavailable, 0)
		want("/?Action=ListQueues", http.StatusServiceUnavailable, 0)
		want("/admin/v1/cluster", http.StatusOK, streams.HoldFor)
		n.isolation.observe(false, time.Now())
		want("/v2/p/queues", http.StatusOK, streams.HoldFor)
	})
}
