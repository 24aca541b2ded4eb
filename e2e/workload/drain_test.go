package workload

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// A group that is taken for read to its end while a delayed message is still to come would seem to have lost it.
func TestAGroupThatIsMadeAfterTheLoadWaitsForDelayedMessages(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/messages"):
			fmt.Fprint(w, `[]`)
			return
		case r.Method == http.MethodPost:
			w.WriteHeader(http.StatusCreated)
		}
		fmt.Fprint(w, `{"groups":[{"id":"g"}]}`)
	}))
	defer server.Close()
	w := worldAt(t, server.URL)
	w.plan.Drain = 300 * time.Millisecond
	w.Admit("project", "token", "mark")
	q := &queue{tenant: w.tenants[0], id: "q"}
	q.tenant.queues = []*queue{q}
	q.expect("late")
	if _, err := w.Audit(t.Context()); err != nil {
		t.Fatal(err)
	}
	if left := w.drain(t.Context()); len(left) != 1 {
		t.Fatalf("%d groups are not at their end, want 1", len(left))
	}
	q.groups[0].came("late")
	w.plan.Drain = time.Minute
	if left := w.drain(t.Context()); len(left) != 0 {
		t.Errorf("when the message has come, this is left: %q", left)
	}
}
