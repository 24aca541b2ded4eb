package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"dms/facade/api"
)

func testSendPreservesData(t *testing.T, q string) {
	const value, file = `{"a": "<b>",  "n": 12345678901234567890.10}`, "a\r\n\r\n\tb\n"
	succeeds(t, "1 sent", "message send --json", q, value, "-a", `j="q"`, "-a", "k=1", "-a", "l=2", "-a", "m=x,y")
	succeeds(t, "1 sent", "message send", q, "--file", writeTemp(t, file))
	for i, want := range []string{value, file} {
		if got := succeeds(t, "", "message show --raw", q, fmt.Sprint(i+1)); got != want {
			t.Errorf("stored %q, want %q", got, want)
		}
	}
	got := strings.Join(strings.Fields(succeeds(t, "", "message show -o json", q, "1")), "")
	if !strings.Contains(got, `{"j":"\"q\"","k":"1","l":"2","m":"x,y"}`) {
		t.Errorf("wrong attributes in %s", got)
	}
}

func testSendCountsAfterErrors(t *testing.T, q string) {
	expect(t, strings.Repeat("1\n", 13)+"oops\n2\n", exitFailure, "13 sent\ndms: after 13 messages: line 14", "message send --json", q)
	expect(t, "a\nRen\xe9\n", exitFailure, "after 1 message: line 2: invalid UTF-8", "message send", q)
	fails(t, "body 1: invalid UTF-8", "message send", q, "Ren\xe9")
	expect(t, strings.Repeat(strings.Repeat("<", 60_000)+"\n", 10), exitOK, "10 sent", "message send", q)
	expect(t, "a\n"+strings.Repeat("x", 600_000)+"\nb\n", exitFailure, "after 1 message: nothing was stored from line 2", "message send", q)
	eventually(t, "produced_messages: 25\n", "queue show -o yaml "+q)
}

func testSendFlushesWhenInputPauses(t *testing.T, q string) {
	r, w := io.Pipe()
	defer w.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var out strings.Builder
	done := make(chan int, 1)
	go func() {
		done <- runWith(ctx, io.MultiReader(strings.NewReader("one\n"), r), &out, &out, "message send", q)
	}()
	eventually(t, "one", "message list "+q)
	interrupt()
	if code := <-done; code != exitFailure || !strings.Contains(out.String(), "1 sent") {
		t.Errorf("after an interrupt: exit code %d, %q", code, out.String())
	}
}

func consumeJSON(t *testing.T, q string, count int, flags string) (all []api.Delivery) {
	t.Helper()
	out := succeeds(t, "", "message consume -o json --wait 60s --ack-wait 1h --max "+fmt.Sprint(count)+" "+flags, q, "g")
	if err := json.Unmarshal([]byte(out), &all); err != nil || len(all) != count {
		t.Fatalf("consumed %s (%v), want %d messages", out, err, count)
	}
	return all
}

func testConsume(t *testing.T, q string) {
	long := strings.Repeat("x", 200) + "end"
	expect(t, long+"\n"+strings.Repeat("m\n", 23)+"last\n", exitOK, "25 sent", "message send", q)
	succeeds(t, long, "message consume --ack --max 1 --wait 60s", q, "g")
	consumeJSON(t, q, 23, "--ack")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	if code := runWith(ctx, nil, &found{text: "last\n", then: interrupt}, t.Output(), "message consume --ack --follow --raw", q, "g"); code != exitOK {
		t.Errorf("--follow exited with %d", code)
	}
	eventuallyMatches(t, `\ng +\S+ +\S+ +- +0 .* 25 +-\n`, "group", "list", q)
	succeeds(t, "[]\n", "message consume --wait 1s -o json", q, "g")
	eventually(t, "FIRST", "group consumers "+q+" g")
}

func testDeadLetters(t *testing.T, q string) {
	succeeds(t, "", "message send", q, "poison")
	succeeds(t, "", "message release", q, "g", consumeJSON(t, q, 1, "")[0].Handler)
	succeeds(t, "[]\n", "message list --dead -o json", q)
	succeeds(t, "", "message fail --reason broken", q, "g", consumeJSON(t, q, 1, "")[0].Handler)
	eventually(t, "reason: broken", "message list --dead -o yaml "+q)
	succeeds(t, "broken", "message list --dead", q)
	succeeds(t, "1 message would be purged", "queue purge --dead --dry-run", q)
	succeeds(t, "1 of 1 would be moved", "message redrive --dry-run", q, "g")
	succeeds(t, "1 of 1 moved", "message redrive", q, "g")
	job := strings.Fields(strings.Split(succeeds(t, "done", "job list"), "\n")[1])[0]
	succeeds(t, "moved: 1", "job show", job)
	succeeds(t, "state: done", "job cancel", job)
	fails(t, "dms: receipt handle 2 of 2", "message ack", q, "g", consumeJSON(t, q, 1, "")[0].Handler, "invalid")
}

// The queue allows one attempt.
func testLookingCostsNoAttempt(t *testing.T, q string) {
	succeeds(t, "", "message send", q, "looked at")
	for _, flags := range []string{"--ack-wait 1s", "--ack-wait 1s --raw", "--ack"} {
		succeeds(t, "looked at", "message consume --wait 30s "+flags, q, "g")
	}
}
