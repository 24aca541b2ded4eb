package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func testCauses(t *testing.T, q string) {
	succeeds(t, "4 sent", "message send", q, "a", "b", "c", "d")
	for i, reason := range []string{"customer 17 not found", "font missing", "customer 4 not found"} {
		succeeds(t, "", "message dead-letter --reason", reason, q, "g", fmt.Sprint(i+1))
	}
	succeeds(t, "", "message skip", q, "g", "4")
	fails(t, "no message 4", "message skip", q, "g", "4")
	succeeds(t, "2      customer <n> not found\n1      font missing\n", "message causes", q, "g")
	eventually(t, "has_dead_letters", "group list "+q)
	expect(t, "", exitUsage, "must not be empty", "queue purge --dead --group g --cause", "", q)
	succeeds(t, "2 messages", "queue purge --dead --group g --cause", "customer <n> not found", q)
	succeeds(t, "0 of 1 moved (1 skipped: not matching, in flight or acknowledged)", "message redrive --cause other", q, "g")
	succeeds(t, "1 of 1 moved", "message redrive --cause", "font missing", q, "g")
}

func testSQSTriage(t *testing.T, _ string) {
	var dead, source struct {
		ID  string
		ARN string `json:"sqs_arn"`
	}
	api := func(into any, args ...string) {
		t.Helper()
		if err := json.Unmarshal([]byte(succeeds(t, "", "api", args...)), into); err != nil {
			t.Fatal(err)
		}
	}
	api(&dead, "POST", "/sqs-queues", `{"name":"dlq.fifo","attributes":{"FifoQueue":"true"}}`)
	api(&dead, "GET", "/queues/"+dead.ID+"?include_sqs=true")
	policy := fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":5}`, dead.ARN)
	api(&source, "POST", "/sqs-queues", fmt.Sprintf(`{"name":"jobs.fifo","attributes":{"FifoQueue":"true","RedrivePolicy":%q}}`, policy))
	succeeds(t, "", "api POST", "/queues/"+source.ID+"/messages", `{"messages":[{"body":"poison","group_key":"acct-42"},{"body":"fine","group_key":"b"}]}`)
	if out := succeeds(t, "poison", "message list jobs.fifo --group-key acct-42"); strings.Contains(out, "fine") {
		t.Errorf("another key is listed: %s", out)
	}
	var got []struct{ Handler string }
	if err := json.Unmarshal([]byte(succeeds(t, "poison", "message consume -o json --wait 60s --ack-wait 1h --max 1 jobs.fifo sqs")), &got); err != nil {
		t.Fatal(err)
	}
	succeeds(t, "", "message fail --reason broken jobs.fifo sqs", got[0].Handler)
	succeeds(t, "acct-42    1         1", "group blocked jobs.fifo sqs")
	eventually(t, "no_consumer", "group list jobs.fifo")
	succeeds(t, "", "message dead-letter jobs.fifo sqs 1")
	eventually(t, "dead_letter_queue", "status")
	for _, owner := range []string{"jobs.fifo sqs", "jobs.fifo", "dlq.fifo"} {
		succeeds(t, "1      broken\n", "message causes "+owner)
	}
	succeeds(t, "1 of 1 would be moved", "message redrive --dry-run --cause broken jobs.fifo sqs")
	succeeds(t, "broken", "message list dlq.fifo --dead")
	succeeds(t, "queue_name: jobs.fifo", "message show dlq.fifo 1")
	succeeds(t, "0 messages", "queue purge dlq.fifo --dead --filter", "body == 'fine'")
	succeeds(t, "1 of 1 would be moved", "message redrive dlq.fifo sqs --dry-run")
	succeeds(t, "1 of 1 moved", "message redrive dlq.fifo --to queue")
	succeeds(t, "poison", "message consume --ack --wait 60s --max 2 jobs.fifo sqs")
	eventuallyMatches(t, `\nsqs +\S+ +\S+ +- +0 .* 3 +-\n`, "group", "list", "jobs.fifo") // one was dead-lettered, and two were acknowledged

	succeeds(t, "1 sent", "message send dlq.fifo sourceless --group-key a")
	succeeds(t, "pass --all", "message redrive dlq.fifo --to jobs.fifo")
	succeeds(t, "1 of 1 moved", "message redrive dlq.fifo --all --to jobs.fifo")
	succeeds(t, "sourceless", "message consume --ack --wait 60s --max 1 jobs.fifo sqs")
}
