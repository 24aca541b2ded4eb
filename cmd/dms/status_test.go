package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
)

func TestStatusListsOnlyTheGroupsThatTheHealthReportCannotDescribe(t *testing.T) {
	const queues = `{"id": "a", "name": "plain", "messages": 7}, {"id": "b", "name": "unread", "messages": 3}`
	report := func(complete bool, fields string) string {
		return fmt.Sprintf(`{"complete": %t, "queues": [%s], "groups": [{"id": "g", "queue_id": "a", "name": "readers", %s}]}`, complete, queues, fields)
	}
	const plain = `"available_messages": 7, "has_delivery_settings": false`
	for name, test := range map[string]struct{ health, requests, backlogs string }{
		"a backlog":              {report(true, plain), "", "plain 7, unread 3"},
		"no backlog":             {report(true, `"has_delivery_settings": true`), "", "unread 3"},
		"delivery settings":      {report(true, `"available_messages": 7, "has_delivery_settings": true`), "/queues/a/groups", "plain 5, unread 3"},
		"dead letters":           {report(true, plain+`, "dead_letters": 1`), "/queues/a/groups", "plain 5, unread 3"},
		"an earlier server":      {report(true, `"available_messages": 7`), "/queues/a/groups", "plain 5, unread 3"},
		"a queue without leader": {report(false, plain), "/queues /queues/c/groups", "plain 7, electing 5, unread 3"},
		"no report":              {"", "/queues /queues/a/groups /queues/c/groups", "electing 5, plain 5, unread 3"},
	} {
		t.Run(name, func(t *testing.T) {
			var mu sync.Mutex
			var requests []string
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, path, _ := strings.Cut(r.URL.Path, testProject)
				response := `{"groups": [{"id": "g", "name": "readers", "available_messages": 5}]}`
				switch path {
				case "/health":
					if response = test.health; response == "" {
						w.WriteHeader(http.StatusNotFound)
					}
				case "/queues":
					response = `{"queues": [{"id": "a", "name": "plain", "produced_messages": 7, "group_count": 1},
						{"id": "b", "name": "unread", "produced_messages": 3}, {"id": "c", "name": "electing", "produced_messages": 5, "group_count": 1}]}`
				}
				if strings.HasPrefix(path, "/queues") {
					mu.Lock()
					requests = append(requests, path)
					mu.Unlock()
				}
				_, _ = io.WriteString(w, response)
			}))
			defer server.Close()
			t.Setenv("DMS_ENDPOINT", server.URL)
			t.Setenv("DMS_PROJECT_ID", testProject)
			t.Setenv("DMS_ACCESS_KEY", "")
			t.Setenv("DMS_TOKEN", "token")
			code, stdout, stderr := execute(t, "status")
			var backlogs []string
			for _, row := range strings.Split(strings.TrimSpace(stdout), "\n")[1:] {
				cells := strings.Fields(row)
				backlogs = append(backlogs, cells[0]+" "+cells[5])
			}
			if code != exitOK || strings.Join(backlogs, ", ") != test.backlogs {
				t.Errorf("exit %d, want the backlogs %s:\n%s%s", code, test.backlogs, stdout, stderr)
			}
			mu.Lock()
			defer mu.Unlock()
			if slices.Sort(requests); strings.Join(requests, " ") != test.requests {
				t.Errorf("got the requests %v, want %s", requests, test.requests)
			}
		})
	}
}
