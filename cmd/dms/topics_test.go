package main

import (
	"fmt"
	"strings"
	"testing"
)

func testTopics(t *testing.T, q string) {
	file := func(region string) string {
		return writeTemp(t, fmt.Sprintf(`
queues: [events-dlq]
topics:
  - name: events
    region: eu-west-1
    attributes: {DisplayName: %[2]s}
    tags: {team: a}
    groups: [archive]
    subscriptions:
      - queue: %[1]s
        dead_letter_queue: events-dlq
        attributes: {FilterPolicyScope: MessageBody, FilterPolicy: '{"region":["%[2]s"]}'}
  - {name: events.fifo, subscriptions: [%[1]s]}
`, q, region))
	}
	succeeds(t, "subscribe "+q, "apply", file("us"))
	succeeds(t, "FilterPolicy", "apply", file("eu"))
	succeeds(t, "events.fifo", "topic list")
	succeeds(t, "DisplayName", "topic show events")
	fails(t, "not found", "topic show", q)

	exported := succeeds(t, "dead_letter_queue: events-dlq", "export")
	for _, same := range []string{file("eu"), writeTemp(t, exported)} {
		if out := succeeds(t, "unchanged", "apply -o json", same); strings.Contains(out, `"update"`) || strings.Contains(out, `"create"`) {
			t.Errorf("applying the current state changes it:\n%s", out)
		}
	}
	succeeds(t, "", "topic delete events --yes")
	fails(t, "not found", "topic subscriptions events")
	succeeds(t, "add group archive", "apply", writeTemp(t, exported))
	succeeds(t, exported, "export")
	succeeds(t, `{"region":["eu"]}`, "topic subscriptions events")
	succeeds(t, "", "message send topic:events", `{"region":"eu"}`)
	eventually(t, "arn:aws:sns:eu-west-1:", "message consume "+q+" g")

	succeeds(t, "", "queue create --fifo events-ordered")
	for definition, problem := range map[string]string{
		`queues: [{name: "topic:events"}]`:                                                "under topics",
		`topics: [a, a]`:                                                                  "already defined",
		`topics: [a.b]`:                                                                   "topic name",
		`topics: [{name: a, region: "x:y"}]`:                                              "region",
		`topics: [{name: a, subscriptions: [q, q]}]`:                                      "twice",
		`topics: [{name: a, subscriptions: ["topic:events"]}]`:                            "queue name",
		`topics: [{name: a, subscriptions: [events-ordered]}]`:                            "FIFO",
		`topics: [{name: a, subscriptions: [{queue: q, attributes: {FilterPolicy: x}}]}]`: "JSON object",
	} {
		fails(t, problem, "apply", writeTemp(t, definition))
	}
}
