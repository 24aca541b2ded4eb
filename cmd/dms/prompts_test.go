package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"testing"
)

func testPromptsCountMessages(t *testing.T, q string) {
	succeeds(t, "3 sent", "message send", q, "a", "b", "c")
	succeeds(t, "", "message skip", q, "g", "1")
	for line, want := range map[string]string{
		"group seek " + q + " g end":                                        "(0 to replay, 2 skipped)",
		"queue update " + q + " --retention 1h":                             "older than 1h (up to 0 of 3)",
		"queue update " + q + " --sqs-attribute MessageRetentionPeriod=600": "older than 10m (up to 0 of 3)",
		"queue update " + q + " --until-consumed":                           "have acknowledged (up to 1 of 3)",
	} {
		testDeletionPrompt(t, line, []string{want, "nothing was changed"})
	}
	shows(t, "queue show "+q, "Retention: 3d\n")
	succeeds(t, "2 skipped (dry run)", "group seek --dry-run", q, "g", "end")

	succeeds(t, "", "project create doomed --stored 16MiB")
	eventually(t, "usage:", "project show doomed -o yaml")
	testDeletionPrompt(t, "project delete doomed", []string{"and all its data: ", " in 0 queues and 0 topics", "nothing was changed"})
	succeeds(t, "", "project delete doomed")
}

// The shortest retention is a minute, so a canned service stands for a queue with older messages. The queue holds the sequences 11 to 16
// from before the new retention period, and 101 and 1000 from within it.
func TestRetentionPromptCountsAcrossGaps(t *testing.T) {
	cannedService(t, map[string]string{})
	const queue = `{"id":"q","name":"q","reservation":4320,"produced_messages":8}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := queue
		switch resource := path.Base(r.URL.Path); {
		case resource == "queues":
			body = `{"queues":[` + queue + `]}`
		case r.URL.Query().Get("order") == "newest":
			body = `{"messages":[{"sequence":16}]}`
		case r.URL.Query().Has("from_time"):
			body = `{"messages":[{"sequence":101}],"last_sequence":1000}`
		case resource == "messages":
			body = `{"messages":[{"sequence":11}]}`
		}
		_, _ = io.WriteString(w, body)
	}))
	defer server.Close()
	t.Setenv("DMS_ENDPOINT", server.URL)
	testDeletionPrompt(t, "queue update q --retention 1h", []string{"(up to 6 of 8)"})
}
