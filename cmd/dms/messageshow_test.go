package main

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
)

func testShowByID(t *testing.T, q string) {
	id := strings.TrimSpace(succeeds(t, "1 sent", "message send --ids", q, "contents"))
	succeeds(t, "outcome: pending", "message show", q, id)
	succeeds(t, "", "message skip", q, "g", "1")
	for _, message := range []string{id, strings.ToUpper(id), "1"} {
		succeeds(t, "outcome: skipped", "message show", q, message)
	}
	if got := succeeds(t, "", "message show --raw", q, id); got != "contents" {
		t.Errorf("the body is %q", got)
	}
	fails(t, "was not found", "message show", q, "019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f")
	expect(t, "", exitUsage, "must be a message ID", "message show", q, "x")
}

// pausingWriter blocks its first write until resume is closed.
type pausingWriter struct {
	pause  sync.Once
	paused context.CancelFunc
	resume chan struct{}
	bytes.Buffer
}

func (w *pausingWriter) Write(b []byte) (int, error) {
	w.pause.Do(func() {
		w.paused()
		<-w.resume
	})
	return w.Buffer.Write(b)
}

func testTailReportsMissedMessages(t *testing.T, q string) {
	succeeds(t, "", "message send", q, "old", "old")
	succeeds(t, "", "queue purge --yes", q) // not missed, because they precede the command
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	showing, paused := context.WithCancel(ctx)
	stdout := &pausingWriter{paused: paused, resume: make(chan struct{})}
	stderr := &pausingWriter{paused: stop, resume: stdout.resume}
	done := make(chan int, 1)
	go func() { done <- runWith(ctx, strings.NewReader(""), stdout, stderr, "message tail", q) }()
	sent := 2
	for ; showing.Err() == nil; sent++ {
		succeeds(t, "", "message send", q, "seen")
	}
	succeeds(t, "", "message send", q, "missed", "missed", "missed")
	succeeds(t, "", "queue purge --yes", q)
	close(stdout.resume)
	code, got := <-done, stderr.String()
	if code != exitOK || !strings.Contains(got, "messages were deleted before they could be shown") || !strings.HasSuffix(got, " to "+fmt.Sprint(sent+3)+")\n") {
		t.Errorf("exit code %d, stderr %q; want a gap up to sequence %d", code, got, sent+3)
	}
}
