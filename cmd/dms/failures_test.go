package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"dms/tenancy/base/testkit"
)

// cannedService responds by the last path element, and otherwise with 503. It returns a log of the requests.
func cannedService(t *testing.T, responses map[string]string) *testkit.Buffer {
	responses["queues"], responses["groups"] = `{"queues":[{"id":"q","name":"q"}]}`, `{"groups":[{"id":"g"}]}`
	var log testkit.Buffer
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(&log, r.Method+" "+r.URL.Path+"\n")
		body, ok := responses[path.Base(r.URL.Path)+r.URL.Query().Get("cursor")]
		if !ok {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	t.Setenv("DMS_ENDPOINT", server.URL)
	t.Setenv("DMS_PROJECT_ID", testProject)
	t.Setenv("DMS_ACCESS_KEY", "")
	return &log
}

const oneDelivery = `[{"message":{"body":"x"},"handler":"h","meta":{}}]`

func TestPartialFailuresExitWithOne(t *testing.T) {
	for _, tt := range []struct {
		line, output string
		responses    map[string]string
	}{
		{"cluster", "not responding", map[string]string{"cluster": `{"stores":false,"silent_members":["n2"]}`}},
		{"audit verify", "not intact", map[string]string{"verify": `{"intact":false}`}},
		{"message redrive q g", "1 failed", map[string]string{"redrive": `{"state":"done","failed":1}`}},
		{"message redrive q g", "cancelled", map[string]string{"redrive": `{"state":"cancelled"}`}},
		{"message send q a", "may or may not be stored", map[string]string{}},
		{"message send q a", "body 1: full", map[string]string{"messages": `{"messages":[{"state":1,"error":"full"}]}`}},
		{"message consume q g --ack", "may be redelivered", map[string]string{"messages": oneDelivery, "ack": `{"results":[{"status":"fail"}]}`}},
		{"alarm test a", "webhook 1 failed", map[string]string{"alarms": `{"alarms":[{"id":"a"}]}`, "test": `{"deliveries":[{"success":false}]}`}},
		{"project delete p", "2 projects are named", map[string]string{
			"projects": `{"projects":[{"id":"1","name":"p"}],"next":"2"}`, "projects2": `{"projects":[{"id":"2","name":"p"}]}`,
		}},
	} {
		cannedService(t, tt.responses)
		fails(t, tt.output, tt.line)
	}
}

func TestMessagesThatCannotBePrintedAreNotAcknowledged(t *testing.T) {
	requests := cannedService(t, map[string]string{"messages": oneDelivery})
	r, closed := io.Pipe()
	r.Close()
	for _, flag := range []string{"-otable", "-ojson", "-oyaml", "--raw", "--follow"} {
		code := runWith(t.Context(), nil, closed, io.Discard, "message consume q g --ack", flag)
		if code != exitFailure || strings.Contains(requests.String(), "/ack") {
			t.Errorf("%s: exit code %d after\n%s", flag, code, requests.String())
		}
	}
}
