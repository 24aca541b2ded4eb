package main

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// checkExportApplies applies the first project's export to the empty second one, and compares their exports. It returns the first.
func checkExportApplies(t *testing.T) string {
	t.Helper()
	exported := succeeds(t, "", "export")
	applies(t, exported, "")
	if again := succeeds(t, "", "export"); again != exported {
		t.Errorf("applying an export changes its own project (-before +after):\n%s", cmp.Diff(exported, again))
	}
	asJSON := succeeds(t, "", "export -o json")
	t.Run("copy", func(t *testing.T) {
		t.Setenv("DMS_PROJECT_ID", os.Getenv("DMS_PROJECT2_ID"))
		for _, name := range []string{"DMS_ACCESS_KEY", "DMS_SECRET_KEY", "DMS_TOKEN"} {
			t.Setenv(name, os.Getenv(name+"2"))
		}
		t.Cleanup(func() {
			if t.Failed() {
				t.Log(exported)
			}
		})
		applies(t, exported, "")
		out, _, _ := strings.Cut(expect(t, asJSON, exitOK, "", "apply -"), "\n\n")
		if strings.Count(out, " unchanged") != strings.Count(strings.TrimSpace(out), "\n") {
			t.Errorf("the JSON export differs from the YAML export:\n%s", out)
		}
		want, _, _ := strings.Cut(exported, "\nomitted:\n")
		if diff := cmp.Diff(strings.TrimSpace(want), strings.TrimSpace(succeeds(t, "", "export"))); diff != "" {
			t.Errorf("export (-source +copy):\n%s", diff)
		}
	})
	return exported
}

func testRandomProjects(t *testing.T, seeds int) {
	accepted := make(map[string]int)
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			changes := projectChanges(emptyProjects(t), newChooser(seed))
			c := newChooser(-seed)
			for step := range 250 {
				change := pick(c, changes...)
				if step < 15 {
					change = pick(c, changes[:3]...)
				}
				if accepted[change.name] += 0; change.run() == nil {
					accepted[change.name]++
				}
			}
			checkExportApplies(t)
		})
	}
	for name, n := range accepted {
		if n == 0 {
			t.Errorf("the service rejected every attempt to %s", name)
		}
	}
}

type projectChange struct {
	name string
	run  func() error
}

// projectChanges lists what clients can do to a project. The first three create queues and topics. The service rejects many attempts.
func projectChanges(a apis, c chooser) []projectChange {
	queue := func() string { return pick(c, "a", "b", "c", "d", "null", "007", "e.fifo", "f.fifo") }
	topic := func() string { return pick(c, "t", "true", "u.fifo") }
	queueOrTopic := func() string { return pick(c, queue(), queue(), queue(), "topic:"+topic()) }
	path := func(name string) string { return "/queues/" + a.queueID(name) }
	filter := func() string { return pick(c, "! has(body.test)", "", "true", fmt.Sprintf("body == %q\n", c.text())) }
	policy := func() string {
		return jsonText(object{"Statement": object{"Effect": "Allow", "Condition": object{c.text(): []any{c.text(), 1.5}}}})
	}
	group := func(queue string) string {
		var list struct{ Groups []named }
		if a.rest(http.MethodGet, path(queue)+"/groups?include_messages_num=false", nil, &list) != nil || len(list.Groups) == 0 {
			return "missing"
		}
		return pick(c, list.Groups...).ID
	}
	attribute := func() object {
		return pick(c, object{"DelaySeconds": pick(c, "0", "+5", "010")}, object{"MessageRetentionPeriod": pick(c, "61", "3600", "345600")},
			object{"Policy": policy()}, object{"KmsMasterKeyId": c.text()}, object{"SqsManagedSseEnabled": pick(c, "true", "False")},
			object{"KmsDataKeyReusePeriodSeconds": "300"}, object{"ContentBasedDeduplication": pick(c, "true", "false")},
			object{"DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId"}, object{"DeduplicationScope": "queue"},
			object{"RedrivePolicy": pick(c, "", redrivePolicy(queue(), 3))})
	}
	settings := func() object {
		return c.some(object{"description": pick(c, "", c.text()), "keep": pick(c, "retention", "until_consumed")})
	}
	return []projectChange{
		{"create a REST queue", func() error {
			body := settings()
			body["name"], body["queue_mode"] = queue(), pick(c, "NORMAL", "FIFO")
			return a.rest(http.MethodPost, "/queues", body, nil)
		}},
		{"create an SQS queue", func() error { return a.createSQS(queue(), pick(c, object{}, attribute())) }},
		{"create a topic", func() error {
			name := topic()
			return a.sns("CreateTopic", "Name", name, "Attributes.entry.1.key", "FifoTopic", "Attributes.entry.1.value", fmt.Sprint(strings.Contains(name, ".")))
		}},
		{"delete a queue", func() error {
			return a.rest(http.MethodDelete, path(pick(c, queue(), "none", "none")), nil, nil)
		}},
		{"update a queue", func() error {
			body := pick(c, settings(), object{"retention_hours": 1 + c.IntN(336)}, object{"max_consume_count": 7}, object{"redrive_policy": "disable"})
			return a.rest(http.MethodPatch, path(queueOrTopic()), body, nil)
		}},
		{"set an SQS attribute", func() error { return a.setAttributes(queue(), attribute()) }},
		{"set a redrive policy", func() error {
			return a.setAttributes(queue(), object{"RedrivePolicy": redrivePolicy(queue(), pick(c, 1, 1000))})
		}},
		{"set an allow policy", func() error {
			allow := pick(c, object{"redrivePermission": pick(c, "allowAll", "denyAll")},
				object{"redrivePermission": "byQueue", "sourceQueueArns": []string{queueARN(queue()), queueARN(queue()), c.text()}})
			return a.setAttributes(queue(), object{"RedriveAllowPolicy": jsonText(allow)})
		}},
		{"receive through SQS", func() error {
			_, err := a.sqs(pick(c, "ReceiveMessage", "ReceiveMessage", "PurgeQueue"), object{"QueueUrl": queue()})
			return err
		}},
		{"tag through REST", func() error {
			return a.rest(http.MethodPost, "/queue/"+a.queueID(queueOrTopic())+"/tags", object{"tag": object{"key": c.text(), "value": pick(c, "", c.text())}}, nil)
		}},
		{"tag through SQS", func() error {
			_, err := a.sqs("TagQueue", object{"QueueUrl": queue(), "Tags": object{strings.Repeat(c.text(), 1+c.IntN(20)): c.text()}})
			return err
		}},
		{"add a group", func() error {
			return a.addGroup(queueOrTopic(), object{"name": pick(c, "g", "sqs", "sqs", "sqs-clients", "null"), "filter": filter()})
		}},
		{"add a target", func() error {
			return a.addGroup(queueOrTopic(), object{"name": pick(c, "x", "y", "sqs"), "target": object{"queue_id": a.queueID(queue())}, "delivery": object{"paused": c.IntN(3) == 0}})
		}},
		{"update a group", func() error {
			q := queueOrTopic()
			body := pick(c, object{"filter": filter()}, object{"filter": filter()}, object{"delivery": object{"paused": true}}, object{"target": object{"queue_id": a.queueID(queue())}})
			return a.rest(http.MethodPatch, path(q)+"/groups/"+group(q), body, nil)
		}},
		{"delete a group", func() error {
			q := queueOrTopic()
			return a.rest(http.MethodDelete, path(q)+"/groups/"+group(q), nil, nil)
		}},
		{"set a topic attribute", func() error {
			set := pick(c, []string{"DisplayName", c.text()}, []string{"Policy", policy()}, []string{"SignatureVersion", "1"}, []string{"ContentBasedDeduplication", "false"})
			return a.sns("SetTopicAttributes", "TopicArn", topicARN(topic()), "AttributeName", set[0], "AttributeValue", set[1])
		}},
		{"subscribe", func() error {
			return a.subscribe(topic(), queue(), pick(c, nil, []string{"RawMessageDelivery", pick(c, "true", "false"), "RedrivePolicy", redrivePolicy(queue(), 1)},
				[]string{"FilterPolicy", policy(), "FilterPolicyScope", pick(c, "MessageBody", "MessageAttributes")})...)
		}},
		{"create an alarm", func() error {
			body := c.some(object{"description": c.text(), "for_seconds": 1.001, "resolve_threshold": -1e-7, "severity": "info", "enabled": false})
			body["name"], body["metric"], body["comparison"], body["threshold"] = pick(c, "same", "same", c.text()), "available_messages", ">=", pick(c, 0, 1e15)
			if q := queueOrTopic(); c.IntN(4) > 0 {
				if body["queue_id"] = a.queueID(q); c.IntN(2) == 0 {
					body["group_id"] = group(q)
				}
			}
			return a.rest(http.MethodPost, "/alarms", body, nil)
		}},
	}
}

// link is one way to set up a flow of messages, through an API or through a definitions file.
type link struct {
	call func(apis) error
	file string
}

func targetLink(from, to string) link {
	return link{
		func(a apis) error {
			return a.addGroup(from, object{"name": "g", "target": object{"queue_id": a.queueID(to)}})
		},
		fmt.Sprintf("queues: [{name: %s, groups: [{name: g, target: %s}]}]", from, to),
	}
}

func redriveLink(from, to string) link {
	return link{
		func(a apis) error { return a.setAttributes(from, object{"RedrivePolicy": redrivePolicy(to, 1)}) },
		fmt.Sprintf("queues: [{name: %s, sqs_attributes: {RedrivePolicy: {deadLetterTargetArn: %q, maxReceiveCount: 1}}}]", from, queueARN(to)),
	}
}

func testOneHopInAnyOrder(t *testing.T) {
	subscription := link{func(a apis) error { return a.subscribe("t", "b") }, "topics: [{name: t, subscriptions: [b]}]"}
	fallback := link{
		func(a apis) error { return a.subscribe("t", "a", "RedrivePolicy", redrivePolicy("b", 1)) },
		fmt.Sprintf("topics: [{name: t, subscriptions: [{queue: a, attributes: {RedrivePolicy: {deadLetterTargetArn: %q}}}]}]", queueARN("b")),
	}
	for name, links := range map[string][]link{
		"two targets":                      {targetLink("a", "b"), targetLink("b", "c")},
		"subscription":                     {subscription, targetLink("b", "c")},
		"subscription's dead-letter queue": {fallback, targetLink("b", "c")},
		"SQS dead-letter queue":            {subscription, redriveLink("b", "c"), targetLink("c", "a")},
	} {
		for last := range links {
			t.Run(fmt.Sprintf("%s, link %d last", name, last), func(t *testing.T) {
				a := emptyProjects(t)
				a.must(a.apply("queues: [a, b, c]\ntopics: [t]"))
				for i, l := range links {
					if i != last && last == 0 {
						a.must(l.call(a))
					} else if i != last {
						a.must(a.apply(l.file))
					}
				}
				for way, err := range map[string]error{"API": links[last].call(a), "file": a.apply(links[last].file)} {
					if !strings.Contains(fmt.Sprint(err), "forwarded only once") {
						t.Errorf("%s: got %v, want a rejection of the second hop", way, err)
					}
				}
			})
		}
	}
	// The file removes a hop before it adds another.
	a := emptyProjects(t)
	a.must(a.apply("queues: [a, b, {name: z, groups: [{name: g, target: a}]}]"))
	a.must(a.apply("queues: [{name: a, groups: [{name: g, target: b}]}, {name: z, groups: [{name: g, target: b}]}]"))
}

func testSQSQueueRules(t *testing.T) {
	a := emptyProjects(t)
	a.must(a.apply(`queues: [open, open.fifo, {name: closed, sqs_attributes: {RedriveAllowPolicy: {redrivePermission: denyAll}}}]`))
	for i, c := range []struct {
		attribute, value string // SELF stands for the queue
		accepted         bool
	}{
		{"RedrivePolicy", redrivePolicy("open", 1000), true},
		{"RedrivePolicy", redrivePolicy("SELF", 2), true},
		{"RedrivePolicy", redrivePolicy("open", 1001), false},
		{"RedrivePolicy", redrivePolicy("open.fifo", 1), false},
		{"RedrivePolicy", redrivePolicy("closed", 1), false},
		{"RedrivePolicy", redrivePolicy("missing", 1), false},
		{"DeduplicationScope", "messageGroup", false},
		{"VisibilityTimeout", "43200", true},
		{"VisibilityTimeout", "43201", false},
	} {
		for way, set := range map[string]func(string, object) error{
			"sqs": a.setAttributes,
			"rest": func(q string, attributes object) error {
				return a.rest(http.MethodPatch, "/queues/"+a.queueID(q)+"/sqs-attributes", object{"attributes": attributes}, nil)
			},
			"file": func(q string, attributes object) error {
				return a.apply(jsonText(object{"queues": []object{{"name": q, "sqs_attributes": attributes}}}))
			},
		} {
			q := fmt.Sprint(way, i)
			a.must(a.createSQS(q, object{}))
			if err := set(q, object{c.attribute: strings.ReplaceAll(c.value, "SELF", q)}); (err == nil) != c.accepted {
				t.Errorf("%s, %s %s: got %v", way, c.attribute, c.value, err)
			}
			if !c.accepted {
				a.must(a.rest(http.MethodDelete, "/queues/"+a.queueID(q), nil, nil))
			}
		}
	}
	if exported := checkExportApplies(t); !strings.Contains(exported, "dead_letter_queue: sqs1\n") {
		t.Errorf("the export lacks a queue that is its own dead-letter queue:\n%s", exported)
	}
}

// testExportOfBrokenLinks builds states that depend on the order of the calls, which a file does not have.
func testExportOfBrokenLinks(t *testing.T) {
	a := emptyProjects(t)
	a.must(a.apply(`
queues:
- {name: source, dead_letter_queue: closed, max_consume_count: 1}
- {name: chained, dead_letter_queue: recreated, max_consume_count: 1}
- {name: filtered, groups: [{name: sqs, filter: 'true'}]}
- {name: renamed, groups: [sqs]}
- closed
- recreated
- end
topics: [{name: t, subscriptions: [later, chained]}]
alarms: [{name: follows, queue: recreated, metric: queued_messages, comparison: ">", threshold: 1}]`))
	a.must(a.setAttributes("closed", object{"RedriveAllowPolicy": `{"redrivePermission":"denyAll"}`}))
	a.must(a.rest(http.MethodPost, "/queues", object{"name": "later", "queue_mode": "FIFO"}, nil))
	a.must(a.setAttributes("later", object{"DelaySeconds": "0"}))
	a.must(a.rest(http.MethodPost, "/queue/"+a.queueID("end")+"/tags", object{"tag": object{"key": "\uffff"}}, nil))
	for _, q := range []string{"filtered", "renamed"} {
		_, err := a.sqs("ReceiveMessage", object{"QueueUrl": q})
		a.must(err)
	}
	succeeds(t, "", "group delete renamed sqs")
	// The redrive policy follows the name again once the allow policy admits its source.
	succeeds(t, "", "queue delete recreated")
	a.must(a.createSQS("recreated", object{"RedriveAllowPolicy": `{"redrivePermission":"denyAll"}`}))
	a.must(targetLink("recreated", "end").call(a))
	a.must(a.setAttributes("recreated", object{"RedriveAllowPolicy": ""}))
	exported := strings.Join(strings.Fields(checkExportApplies(t)), " ")
	for _, part := range []string{"does not admit this queue", `the FIFO queue "later"`, "group g, because the queue receives", "sqs_group_name: sqs-clients", "name: follows"} {
		if !strings.Contains(exported, part) {
			t.Errorf("the export lacks %q:\n%s", part, exported)
		}
	}
}
