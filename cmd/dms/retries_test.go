package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// The service's side is tested in e2e/api.
func TestACreationWhoseResponseIsLostIsRetriedUnderItsKey(t *testing.T) {
	keys := make(chan string, 8)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			keys <- r.Header.Get("Idempotency-Key")
			if len(keys) == 1 {
				w.WriteHeader(http.StatusGatewayTimeout)
				return
			}
		}
		_, _ = io.WriteString(w, `{"id": "created", "projects": []}`)
	}))
	defer server.Close()
	t.Setenv("DMS_ENDPOINT", server.URL)
	t.Setenv("DMS_PROJECT_ID", testProject)
	t.Setenv("DMS_ACCESS_KEY", "")
	t.Setenv("DMS_TOKEN", "token")
	for _, command := range []string{"project create shop", "key create", "key rotate KEY", "alarm create -"} {
		expect(t, "{}", exitOK, "created", command)
		if first, second := <-keys, <-keys; first == "" || first != second {
			t.Errorf("dms %s sends the keys %q and %q", command, first, second)
		}
	}
}
