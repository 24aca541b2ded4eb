package deploy

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestProfilesAreServedOnlyIfEnabled(t *testing.T) {
	t.Parallel()
	for enabled, want := range map[bool]int{false: http.StatusNotFound, true: http.StatusOK} {
		var n Node
		n.config.Admin.Pprof = enabled
		w := httptest.NewRecorder()
		n.adminHandler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/debug/pprof/heap", nil))
		if w.Code != want {
			t.Errorf("admin.pprof %t: got %d, want %d", enabled, w.Code, want)
		}
	}
}
