package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// service runs dms dev, and has the commands use it.
func service(t *testing.T, flags ...string) {
	t.Helper()
	dir := t.TempDir()
	ctx, stop := context.WithCancel(t.Context())
	var stderr bytes.Buffer
	code := make(chan int, 1)
	go func() { // ends through stop, and is awaited in the clean-up
		code <- run(ctx, append([]string{"dev", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--data", dir}, flags...), &bytes.Buffer{}, &stderr)
	}()
	t.Cleanup(func() {
		stop()
		if got := <-code; got != exitOK {
			t.Errorf("dms dev ends with %d: %s", got, stderr.String())
		}
	})
	env := filepath.Join(dir, "dev.env")
	var text []byte
	for ; len(text) == 0; time.Sleep(20 * time.Millisecond) {
		if len(code) > 0 {
			t.Fatal("dms dev exited before it was ready")
		}
		text, _ = os.ReadFile(env) // it is not there at first
	}
	for line := range strings.Lines(string(text)) {
		name, value, ok := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "export "), "=")
		if ok && strings.HasPrefix(name, "DMS_") {
			t.Setenv(name, strings.Trim(value, `'"`))
		}
	}
}

func TestPeopleUseAServiceFromTheCommandLine(t *testing.T) {
	service(t)
	want := func(part string, args ...string) string {
		t.Helper()
		code, stdout, stderr := execute(t, args...)
		if code != exitOK || !strings.Contains(stdout, part) {
			t.Fatalf("dms %v ends with %d, %q and %q, want %q", args, code, stdout, stderr, part)
		}
		return stdout
	}
	want("", "queue", "create", "orders", "--max-consume-count", "1", "--description", "\x1b[31mred")
	want("orders  NORMAL", "queue", "list")
	want("", "group", "create", "orders", "billing")
	want("2 sent", "message", "send", "orders", "one", "two\x1b[2J", "-a", "priority=high")
	want("1 sent", "message", "send", "orders", "--json", `{"total":3}`)
	if got := want(`{"total":3}`, "message", "list", "orders"); strings.Contains(got, "\x1b") || !strings.Contains(got, `two\x1b[2J`) {
		t.Errorf("a message commands the terminal: %q", got)
	}
	want("one", "message", "list", "orders", "--text", "one")
	want("  3        3  ", "group", "list", "orders")
	want("orders  billing  ", "status")
	want("one", "message", "consume", "orders", "billing", "--ack")
	want("  0        0      0  ", "group", "list", "orders")
	want("0 of 0 would be moved", "message", "redrive", "orders", "billing", "--dry-run")
	var queues []struct{ Name, Description string }
	if err := json.Unmarshal([]byte(want("", "queue", "list", "-o", "json")), &queues); err != nil || len(queues) != 1 || queues[0].Description != "\x1b[31mred" {
		t.Errorf("the queues are %+v, %v", queues, err)
	}
	want("  name: orders\n", "queue", "list", "-o", "yaml")
	secret := strings.Fields(want("SECRET", "key", "create", "--description", "till"))
	want("producer", "key", "list")
	want("orders\n", "__complete", "queue", "purge", "")
	want("billing\n", "__complete", "message", "consume", "orders", "")
	want("3 messages", "queue", "purge", "orders")
	want("", "alarm", "list")

	// A profile is used where the environment names no service.
	endpoint, project := os.Getenv("DMS_ENDPOINT"), os.Getenv("DMS_PROJECT_ID")
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("DMS_ENDPOINT", "")
	if code, _, stderr := execute(t, "status"); code != exitFailure || !strings.Contains(stderr, "dms login") {
		t.Errorf("without a service: %d, %s", code, stderr)
	}
	root := newRoot(&bytes.Buffer{}, &bytes.Buffer{})
	root.SetIn(strings.NewReader(secret[3] + "\n"))
	root.SetArgs([]string{"login", "till", "--endpoint", endpoint, "--project", project, "--access-key", secret[2]})
	if err := root.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	want("1 sent", "message", "send", "orders", "x")
	if code, _, stderr := execute(t, "queue", "delete", "orders"); code != exitFailure || !strings.Contains(stderr, "403") {
		t.Errorf("a producer deletes a queue: %d, %s", code, stderr)
	}

	// tail shows what comes, until it is told to end.
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	seen := &found{text: "came later", then: stop}
	done := make(chan int, 1)
	go func() { done <- run(ctx, []string{"message", "tail", "orders"}, seen, &bytes.Buffer{}) }() // ends when the message has come
	for ctx.Err() == nil {
		want("1 sent", "message", "send", "orders", "came later")
	}
	if code := <-done; code != exitOK {
		t.Errorf("tail ends with %d", code)
	}
}

// found calls a function when a text was written.
type found struct {
	text string
	then func()
}

func (f *found) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte(f.text)) {
		f.then()
	}
	return len(b), nil
}
