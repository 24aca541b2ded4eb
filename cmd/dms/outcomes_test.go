package main

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"dms/facade/client"
	"dms/tenancy/base/testkit"
)

func eventuallyMatches(t *testing.T, pattern string, args ...string) {
	t.Helper()
	testkit.Eventually(t, func() (string, bool) {
		_, stdout, stderr := execute(t, args...)
		return stdout + stderr + "want " + pattern, regexp.MustCompile(pattern).MatchString(stdout)
	})
}

// testLostMessages publishes to a topic after its subscribed queues were deleted.
func testLostMessages(t *testing.T, _ string) {
	succeeds(t, "", "apply", writeTemp(t, `
queues: [lost-a, lost-b, {name: lost-dlq, groups: [readers]}]
topics: [{name: lost, subscriptions: [lost-a, {queue: lost-b, dead_letter_queue: lost-dlq}]}]
alarms:
  - {name: discards, metric: recently_discarded, comparison: ">", threshold: 0, for_seconds: 0}
  - {name: letters, metric: dead_avail_messages, queue: lost-dlq, comparison: ">", threshold: 0, for_seconds: 0}
`))
	succeeds(t, "", "queue delete lost-a")
	succeeds(t, "", "queue delete lost-b")
	succeeds(t, "3 sent", "message send topic:lost a b c")

	eventuallyMatches(t, `topic:lost +lost-a +discarding +3 discarded +- +0 .* [0-9.]+ +[0-9.]+ +-\n`, "status")
	eventuallyMatches(t, `lost-dlq +readers +dead_letters +dead_letter_queue .* 3 +3 +0 +0 +3 `, "status")
	eventuallyMatches(t, `(?s)"state": ?"healthy"[^}]*"health": ?"discarding"`, "status", "-o", "json")
	eventuallyMatches(t, `lost-a +3 +0 +0 +0 +0 +3 +0 +0 +0 +0\n`, "group", "outcomes", "topic:lost")
	eventuallyMatches(t, `lost-b +3 +0 +0 +0 +3 +0 +0 +0 +0 +0\n`, "group", "outcomes", "topic:lost")
	eventuallyMatches(t, `discards +firing`, "alarm", "list")
	eventuallyMatches(t, `letters +firing`, "alarm", "list")

	succeeds(t, "", "alarm delete discards")
	succeeds(t, "", "alarm delete letters")
	succeeds(t, "", "topic delete lost --yes")
	succeeds(t, "", "queue delete lost-dlq")
}

func TestTablesCountRedrivenAndDeletedMessages(t *testing.T) {
	const zeros = `"acknowledged":0,"filtered":0,"dead_lettered":0,"discarded":0,"complete":true`
	const live = `"acknowledged":5,"filtered":3,"dead_lettered":2,"discarded":0,"complete":true`
	for _, tt := range []struct {
		name, group string
		sampled     int64
		target      string // DELIVERED to LAST SUCCESS
		consumed    int64
	}{
		{"new", `"outcomes":{` + zeros + `,"redriven":{` + zeros + `}}`, 0, "0 0 0 0 ", 0},
		{"old sample", `"outcomes":{` + live + `,"redriven":{` + zeros + `}}`, 4, "5 3 2 0 unknown", 10},
		{"redriven", `"outcomes":{` + live + `,"redriven":{"acknowledged":2,"complete":true}}`, 4, "7 3 2 0 unknown", 12},
		{"tags", `"tags":["a"],"outcomes":{` + live + `,"redriven":{` + zeros + `}}`, 4, "5 3 2 0 unknown", 7},
		{"after a seek", `"outcomes":{` + zeros + `,"redriven":{` + zeros + `}}`, 40, "0 0 0 0 ", 40},
		{"incomplete", `"consumed_messages":9,"outcomes":{"filtered":1,"redriven":{"acknowledged":2,"complete":true}}`, 4, "2+ 1+ ? ? unknown", 9},
	} {
		var g client.Group
		if err := json.Unmarshal([]byte(`{"target":{"queue_name":"q"},`+tt.group+`}`), &g); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(routingRow(g, nil)[4:9], " "); got != tt.target {
			t.Errorf("%s: the target shows %q, want %q", tt.name, got, tt.target)
		}
		if got, want := subscriptionRow(g, groupHealth{})[3], strings.Fields(tt.target)[0]; got != want {
			t.Errorf("%s: the subscription has delivered %s, want %s", tt.name, got, want)
		}
		if got := (groupHealth{ConsumedTotal: &tt.sampled}).consumed(g); got != tt.consumed {
			t.Errorf("%s: %d consumed, want %d", tt.name, got, tt.consumed)
		}
	}
}
