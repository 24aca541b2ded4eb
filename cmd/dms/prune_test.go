package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dms/facade/definitions"
	"dms/tenancy/base/testkit/porttest"

	"github.com/google/go-cmp/cmp"
)

const prunes = "apply - --prune --yes"

func TestPrune(t *testing.T) {
	service(t, "--any-credentials")
	t.Run("converges", func(t *testing.T) {
		for seed := range 20 {
			t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { testPruneConverges(t, newChooser(seed)) })
		}
	})
	t.Run("ownership", testOwnership)
	t.Run("needed queues", testNeededQueues)
	t.Run("messages", testPruneMessages)
	t.Run("confirmed plan", testConfirmedPlan)
	t.Run("variables", testVariables)
}

// randomFile returns a valid file. A name fixes what cannot change: the kind of a queue and of a group.
func randomFile(c chooser, url string) string {
	some := func(all ...object) (chosen []object) {
		for _, o := range all {
			if c.IntN(4) > 0 {
				chosen = append(chosen, o)
			}
		}
		return chosen
	}
	named := func(name string, fields object) object {
		fields = c.some(fields)
		fields["name"] = name
		return fields
	}
	tags := func() object { return c.some(object{"a": pick(c, "1", "2"), "b": "x"}) }
	routed := func(name string) object {
		return named(name, object{"filter": pick(c, "true", "false"), "delivery": object{"rate": pick(c, 5, 6)}})
	}
	common := func() object {
		return object{"description": pick(c, "x", "y"), "retention_hours": pick(c, 2, 200), "keep": pick(c, "retention", "until_consumed"), "tags": tags(), "max_consume_count": pick(c, 2, 3)}
	}
	sqs := func(name string) object {
		q := named(name, common())
		q["sqs_attributes"] = c.some(object{"VisibilityTimeout": pick(c, 5, 60), "DelaySeconds": 3, "RedriveAllowPolicy": `{"redrivePermission":"allowAll"}`})
		q["groups"] = some(routed("sqs"), routed(pick(c, "g", "h")))
		return q
	}
	sink, jobs, rest := pick(c, "sink1", "sink2"), sqs(pick(c, "jobs1", "jobs2")), named(pick(c, "rest1", "rest1", "rest2"), common())
	if jobs["max_consume_count"] != nil && c.IntN(3) > 0 {
		jobs["dead_letter_queue"] = sink
	}
	forward := routed(pick(c, "to1", "to2"))
	forward["target"] = sink
	const secret = "a secret of the endpoint"
	hook, target := routed(pick(c, "hook1", "hook1", "hook2")), c.some(object{"timeout": 7, "max_attempts": 3, "raw": true})
	hook["target"], target["url"], target["secret"] = target, url, secret
	rest["groups"] = some(routed(pick(c, "g", "h")), forward, hook)
	topic := named(pick(c, "t", "t", "u"), object{"tags": tags(), "attributes": c.some(object{"DisplayName": pick(c, "x", "y"), "SignatureVersion": "2"})})
	subscription := c.some(object{
		"dead_letter_queue": sink, "delivery": object{"max_in_flight": 4},
		"attributes": c.some(object{"RawMessageDelivery": true, "FilterPolicy": object{"k": []string{pick(c, "x", "y")}}}),
	})
	subscription["queue"] = pick(c, sink, "theirs")
	topic["subscriptions"] = some(subscription)
	alarm := named(pick(c, "late", "late", "slow"), object{
		"description": "x", "queue": sink, "for_seconds": 5, "resolve_for_seconds": 6, "resolve_threshold": 1, "severity": "info", "enabled": false,
	})
	alarm["metric"], alarm["comparison"], alarm["threshold"] = "available_messages", ">", pick(c, 10, 20)
	return jsonText(object{"owner": "mine", "queues": append(some(jobs, rest), sqs(sink)), "topics": some(topic), "alarms": some(alarm)})
}

// Applying A and then B with pruning equals B alone, beside the objects of another file and of an application.
func testPruneConverges(t *testing.T, c chooser) {
	emptyProjects(t)
	others := func() {
		applies(t, `{owner: other, queues: [{name: theirs, sqs_attributes: {DelaySeconds: 1}, tags: {a: b}, groups: [g]}], topics: [{name: news, subscriptions: [theirs]}],
			alarms: [{name: late, metric: queued_messages, comparison: ">", threshold: 1}]}`, "")
		succeeds(t, "", "queue create application")
	}
	others()
	url := "http://" + porttest.Address(t) // which gets no request
	a, b := randomFile(c, url), randomFile(c, url)
	expect(t, a, exitOK, "", "apply -")
	plan := expect(t, b, exitOK, "", prunes)
	expect(t, b, exitOK, "", "apply - --check")
	got := succeeds(t, "", "export")
	t.Setenv("DMS_PROJECT_ID", os.Getenv("DMS_PROJECT2_ID"))
	for _, name := range []string{"DMS_ACCESS_KEY", "DMS_SECRET_KEY", "DMS_TOKEN"} {
		t.Setenv(name, os.Getenv(name+"2"))
	}
	others()
	expect(t, b, exitOK, "", "apply -")
	if diff := cmp.Diff(succeeds(t, "", "export"), got); diff != "" {
		t.Errorf("A: %s\nB: %s\n%s\nexport (-B +A then B):\n%s", a, b, plan, diff)
	}
}

func testOwnership(t *testing.T) {
	emptyProjects(t)
	const alone = "{owner: a, queues: [stays]}"
	applies(t, "queues: [{name: old, groups: [g], tags: {k: v}}]", "create")
	expect(t, "queues: [old]", exitDrift, "tag k: v: it has no owner", "apply - --check")
	expect(t, "queues: [stays]", exitFailure, "need an owner", prunes)
	applies(t, "{owner: a, queues: [stays, recreated, {name: old, groups: [g]}]}", "adopt it with --adopt")
	succeeds(t, "", "queue delete recreated")
	succeeds(t, "", "queue create recreated")
	expect(t, alone, exitOK, "it has no owner", "apply - --check")
	expect(t, alone, exitOK, "", prunes)
	succeeds(t, "", "queue show recreated")

	expect(t, "{owner: a, queues: [{name: old, groups: [g]}, {name: recreated, external: true}]}", exitOK, "adopt the queue; adopt group g", "apply - --adopt")
	expect(t, "{owner: b, queues: [old]}", exitFailure, `belongs to "a"`, "apply - --adopt")
	expect(t, "{owner: b, queues: [{name: old, external: true, tags: {k: w}}]}", exitFailure, "only groups", "apply -")
	applies(t, "{owner: b, queues: [{name: old, external: true, groups: [theirs]}]}", "add group theirs")
	expect(t, "owner: a", exitFailure, "an empty file prunes nothing", prunes)
	expect(t, alone, exitFailure, "add --yes", "apply - --prune")
	expect(t, alone, exitOK, `its group "theirs" stays`, prunes)
	if groups := succeeds(t, "theirs", "group list old -o json"); strings.Contains(groups, `"g"`) {
		t.Errorf("the owner's group was not pruned: %s", groups)
	}
	expect(t, alone, exitDrift, "", "apply - --check")
	expect(t, "{owner: b, queues: [b]}", exitOK, "old/theirs", prunes)
	expect(t, alone, exitOK, "delete", prunes)
	fails(t, "not found", "queue show old")
	succeeds(t, "", "queue show recreated")
	expect(t, "{owner: b, queues: [b, stays]}", exitOK, "adopt the queue", "apply - --adopt=a")
	expect(t, "{owner: b, queues: [b, {name: stays, external: true}]}", exitOK, "give up", "apply -")
	expect(t, "{owner: b, queues: [b]}", exitOK, "", prunes)
	succeeds(t, "", "queue show stays")
}

func testNeededQueues(t *testing.T) {
	emptyProjects(t)
	applies(t, `{owner: a, queues: [stays, unused, target, subscriber, fallback, watched, {name: dead, dead_letter_queue: deader, max_consume_count: 1}, deader]}`, "")
	applies(t, `{queues: [{name: theirs, dead_letter_queue: dead, max_consume_count: 1, groups: [{name: g, target: target}]}],
		topics: [{name: t, subscriptions: [{queue: subscriber, dead_letter_queue: fallback}]}],
		alarms: [{name: x, queue: watched, metric: queued_messages, comparison: ">", threshold: 1}]}`, "")
	expect(t, "{owner: a, queues: [stays]}", exitOK, `it is the dead-letter queue of "dead"`, prunes)
	for _, name := range []string{"target", "subscriber", "fallback", "watched", "dead", "deader"} {
		succeeds(t, "", "queue show", name)
	}
	fails(t, "not found", "queue show unused")
}

func testPruneMessages(t *testing.T) {
	emptyProjects(t)
	const alone = "{owner: a, queues: [stays]}"
	for name, fill := range map[string]func(){
		"stored":  func() { sqsQuery(t, "Action=SendMessage&QueueUrl=q&MessageBody=m", "<MessageId>") },
		"delayed": func() { sqsQuery(t, "Action=SendMessage&QueueUrl=q&MessageBody=m&DelaySeconds=900", "<MessageId>") },
		"in flight": func() {
			sqsQuery(t, "Action=SendMessage&QueueUrl=q&MessageBody=m", "<MessageId>")
			receives(t, "q", "m")
		},
		"dead": func() {
			sqsQuery(t, "Action=SendMessage&QueueUrl=q&MessageBody=m", "<MessageId>")
			succeeds(t, "", "message dead-letter q sqs 1")
			succeeds(t, "", "queue purge q")
		},
	} {
		t.Log(name)
		applies(t, "{owner: a, queues: [stays, {name: q, sqs_attributes: {}, max_consume_count: 5}]}", "create")
		fill()
		expect(t, alone, exitFailure, "loses 1 message", prunes)
		succeeds(t, "", "queue show q")
		expect(t, alone, exitOK, "", prunes+" --delete-messages")
		fails(t, "not found", "queue show q")
	}
	applies(t, "{owner: a, queues: [{name: stays, groups: [g]}]}", "")
	succeeds(t, "", "message send stays m")
	expect(t, alone, exitFailure, "loses 1 message", prunes)
	expect(t, "{owner: a, queues: [{name: stays, groups: [g], retention_hours: 1}]}", exitFailure, "loses up to 1 message", prunes)
}

func testConfirmedPlan(t *testing.T) {
	a := emptyProjects(t)
	const alone = "{owner: a, queues: [stays]}"
	confirmAfter := func(change func(), want string) {
		t.Helper()
		plan, err := a.ApplyDefinitions(t.Context(), []byte(alone), definitions.Options{DryRun: true, Prune: "plan"})
		a.must(err)
		change()
		before := succeeds(t, "", "export")
		_, err = a.ApplyDefinitions(t.Context(), []byte(alone), definitions.Options{Prune: plan.Prune, DeleteMessages: true})
		if err == nil || !strings.Contains(err.Error(), want) || succeeds(t, "", "export") != before {
			t.Errorf("got %v; want %q and no change", err, want)
		}
	}
	applies(t, "{owner: a, queues: [full, empty]}", "")
	succeeds(t, "", "message send full m")
	confirmAfter(func() { applies(t, "{owner: a, queues: [new]}", "") }, "has changed since the plan")
	confirmAfter(func() { succeeds(t, "", "message send empty m") }, `"empty" has messages`)
	confirmAfter(func() { succeeds(t, "", "group create full theirs") }, "has changed since the plan")
	if err := a.rest(http.MethodPost, "/definitions?prune=true", json.RawMessage(`{"owner":"a","queues":["stays"]}`), nil); err == nil {
		t.Error("pruning succeeded without a plan")
	}
}

func testVariables(t *testing.T) {
	emptyProjects(t)
	const secret = "canary-0123456789abcdef"
	dir := t.TempDir()
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	write("key", secret+"\r\n")
	file := func(description, path string) string {
		return write("d.yaml", `variables: [HOST, TEXT]
secrets: [TOKEN, {name: KEY, file: key}]
queues:
- name: q
  description: `+description+`
  groups: [{name: g, delivery: {paused: true}, target: {url: "http://${HOST}/`+path+`", secret: "${KEY}", authorization: "Bearer ${TOKEN}"}}]`)
	}
	t.Setenv("HOST", porttest.Address(t))
	t.Setenv("TEXT", `a: "b" #c`)
	fails(t, "line 2: TOKEN: the environment variable is not set", "apply", file("x", ""))
	t.Setenv("TOKEN", secret)
	fails(t, "line 5: plans would show this secret", "apply", file("${KEY}", ""))
	fails(t, "line 6: plans would show this secret", "apply", file("x", "${TOKEN}"))
	path := file("${TEXT} ${HOME}", "?t=${TOKEN}")
	if out := succeeds(t, "t=HIDDEN", "apply", path); strings.Contains(out, "canary") {
		t.Errorf("the plan shows a secret:\n%s", out)
	}
	succeeds(t, `a: \"b\" #c ${HOME}`, "export -o json")
	succeeds(t, "unchanged", "apply --check", path)
	write("key", secret+"2")
	expect(t, "", exitDrift, "replace the secret", "apply --check", path)
	fails(t, `only "dms apply" reads`, "api POST /definitions", `{"variables":["TEXT"],"queues":[{"name":"q","description":"${TEXT}"}]}`)
	expect(t, "topics: [{name: t, subscriptions: [a, b, c, d, e]}]", exitOK, "(and 2 more of this kind)", "apply - --dry-run")
}

// A denied removal prevents all changes.
func TestPruneObeysAccessPolicies(t *testing.T) {
	service(t)
	const guarded = `{name: guarded, sqs_attributes: {Policy: {Statement: [{Effect: Deny, Principal: "*", Resource: "*", Action: ["sqs:DeleteQueue", "sqs:UntagQueue"]}]}}`
	applies(t, "{owner: a, queues: [free, "+guarded+", tags: {k: v}}]}", "create")
	before := succeeds(t, "", "export")
	expect(t, "{owner: a, queues: [new]}", exitFailure, "DeleteQueue", prunes)
	expect(t, "{owner: a, queues: ["+guarded+"}]}", exitFailure, "UntagQueue", prunes)
	succeeds(t, before, "export")
}
