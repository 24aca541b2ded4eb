package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"dms/facade/client"
	"dms/facade/definitions"
	"dms/facade/openapitest"
	"dms/facade/service/sqsqueue"
	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/porttest"

	"github.com/google/go-cmp/cmp"
)

// sampleDefinitions refers to each object before defining it.
const sampleDefinitions = `
alarms:
- {name: late, queue: orders, group: billing, metric: available_messages, comparison: ">", threshold: 10, resolve_threshold: 2, for_seconds: 1.001}
- {name: late, queue: jobs, group: sqs, metric: available_messages, comparison: ">", threshold: 20}
queues:
- name: jobs
  dead_letter_queue: jobs-dlq
  max_consume_count: 200
  sqs_attributes: {VisibilityTimeout: 60, MessageRetentionPeriod: 300}
- name: jobs-dlq
  sqs_attributes:
    RedriveAllowPolicy: '{"redrivePermission":"byQueue","sourceQueueArns":["arn:aws:sqs:eu-west-1:000000000000:jobs"]}'
- {name: events.fifo, sqs_attributes: {ContentBasedDeduplication: true, DeduplicationScope: messageGroup}}
- {name: clicks, groups: [a, b, {name: c, filter: 'body == "c"'}, {name: copy, filter: 'body == "eu"', target: {queue: clicks-eu}}]}
- {name: clicks-eu, sqs_attributes: {}, groups: [{name: sqs, filter: 'body != "x"'}]}
- {name: ledger, queue_mode: FIFO, sqs_attributes: {VisibilityTimeout: 5}, sqs_group: false}
- {name: orders, description: Café, retention_hours: 24, max_consume_count: 3, groups: [billing], tags: {team: shop}}
`

// sqsQuery sends an unsigned SQS request and checks parts of the response.
func sqsQuery(t *testing.T, form string, parts ...string) string {
	t.Helper()
	resp, err := http.Post(os.Getenv("DMS_ENDPOINT"), "application/x-www-form-urlencoded", strings.NewReader(form))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	for _, part := range parts {
		if err != nil || !strings.Contains(string(body), part) {
			t.Errorf("%s: got %s, %v; want %s", form, body, err, part)
		}
	}
	return string(body)
}

// receives waits for the next message of the SQS group, and checks its body.
func receives(t *testing.T, queue, body string) {
	t.Helper()
	var got string
	testkit.Eventually(t, func() (string, bool) {
		got = sqsQuery(t, "Action=ReceiveMessage&WaitTimeSeconds=5&QueueUrl="+queue)
		return got, strings.Contains(got, "<Body>")
	})
	if !strings.Contains(got, "<Body>"+body+"<") {
		t.Errorf("received %s, want the body %s", got, body)
	}
}

// applies applies a file, and checks that a second run has nothing to do.
func applies(t *testing.T, file, part string) {
	t.Helper()
	expect(t, file, exitOK, part, "apply -")
	again := expect(t, file, exitOK, "", "apply -")
	if changes, _, _ := strings.Cut(again, "\n\n"); strings.Count(changes, " unchanged") != strings.Count(strings.TrimSpace(changes), "\n") {
		t.Errorf("the second run has changes:\n%s", again)
	}
}

func TestDefinitions(t *testing.T) {
	service(t, "--any-credentials", "--definitions", writeTemp(t, sampleDefinitions))
	t.Run("dev preloads a file", testPreloadedDefinitions)
	t.Run("export reproduces a project", testExportRoundTrip)
	t.Run("invalid files change nothing", testInvalidDefinitions)
	t.Run("updates delete nothing", testDefinitionUpdates)
	t.Run("earlier console exports", testFormat1)
	t.Run("responses match OpenAPI", testDefinitionResponses)
	t.Run("filters and targets", testDefinitionTargets)
	t.Run("delivery policies", testDefinitionPolicies)
	t.Run("manual", func(t *testing.T) {
		page, err := os.ReadFile("../../deploy/docs/guide/definitions.md")
		if err != nil {
			t.Fatal(err)
		}
		applies(t, strings.TrimPrefix(strings.Split(string(page), "```")[1], "yaml"), "create")
	})
}

func testPreloadedDefinitions(t *testing.T) {
	succeeds(t, `"quota": 1000`, "api GET /quotas")
	succeeds(t, "reservation: 1440", "queue show -o yaml orders")
	sqsQuery(t, "Action=GetQueueAttributes&QueueUrl=jobs&AttributeName.1=All", "VisibilityTimeout</Name><Value>60<", "Period</Name><Value>300<", ":200}")
	sqsQuery(t, "Action=ListDeadLetterSourceQueues&QueueUrl=jobs-dlq", "/jobs<")
	sqsQuery(t, "Action=SendMessage&QueueUrl=events.fifo&MessageGroupId=a&MessageBody=hello", "<MessageId>")
	receives(t, "events.fifo", "hello")
	applies(t, sampleDefinitions, "unchanged")
}

func testExportRoundTrip(t *testing.T) {
	sqsQuery(t, "Action=CreateQueue&QueueName=native", "<QueueUrl>")
	exported := succeeds(t, "name: native", "export")
	for _, part := range []string{"dead_letter_queue: jobs-dlq", "group: billing", "resolve_threshold: 2", "for_seconds: 1.001", "team: shop", "Café"} {
		if !strings.Contains(exported, part) {
			t.Errorf("the export lacks %q:\n%s", part, exported)
		}
	}
	asJSON := succeeds(t, "", "export -o json")
	t.Setenv("DMS_PROJECT_ID", os.Getenv("DMS_PROJECT2_ID"))
	for _, name := range []string{"DMS_ACCESS_KEY", "DMS_SECRET_KEY", "DMS_TOKEN"} {
		t.Setenv(name, os.Getenv(name+"2"))
	}
	expect(t, exported, exitOK, "create", "apply --dry-run -")
	succeeds(t, "queues: []\nalarms: []", "export")
	applies(t, asJSON, "create")
	want := strings.ReplaceAll(exported, "008965518274", sqsqueue.Account(os.Getenv("DMS_PROJECT_ID")))
	if diff := cmp.Diff(want, succeeds(t, "", "export")); diff != "" {
		t.Errorf("export (-source +copy):\n%s", diff)
	}
	succeeds(t, "applyDefinitions", "audit list")
}

func testInvalidDefinitions(t *testing.T) {
	before := succeeds(t, "", "export")
	var many strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&many, "- q%d\n", i)
	}
	var policies strings.Builder
	for i := range 90 {
		fmt.Fprintf(&policies, `{queue: q%d, attributes: {FilterPolicy: '{"k":["%s"]}'}},`, i, strings.Repeat("x", 3000))
	}
	const alarm = `alarms: [{name: x, metric: available_messages, comparison: ">", threshold: 1, `
	for _, c := range []struct{ rest, want string }{
		{"- {name: b, retention_hours: 720}\n- c", `line 3: queue "b": retention_hours must be 1 to 336`},
		{"- {name: b, grops: [g]}", `line 3: unknown field "grops"`},
		{"- a", "already defined on line 2"},
		{"- b c", `queue "b c": name:`},
		{"- {name: orders, groups: [" + strings.Join(strings.Split("abcdefghijklmnopqrstu", ""), ", ") + "]}", "the limit is 20"},
		{"- {name: b, sqs_attributes: {VisibilityTimeout: -1}}", "VisibilityTimeout"},
		{"- {name: b, sqs_attributes: {dms.forgot: x}}", "Unknown Attribute"},
		{"- {name: b, dead_letter_queue: c, max_consume_count: 1}", `"c" is neither in the file nor in the project`},
		{"- {name: b, dead_letter_queue: jobs-dlq, max_consume_count: 1}", "does not admit"},
		{"- {name: b.fifo, dead_letter_queue: a, max_consume_count: 1}", "same queue_mode"},
		{"- {name: b, groups: [{name: g, filter: '('}]}", `queue "b": group g:`},
		{"- {name: b, groups: [{name: g, target: c}]}", `target queue "c" is neither`},
		{"- {name: b, groups: [{name: g, target: clicks}]}", "forwarded only once"},
		{"topics: [{name: t, subscriptions: [clicks]}]", "forwarded only once"},
		{"topics:\n- name: t\n  subscriptions:\n  - a\n  - {queue: b c}", `line 7: topic "t": "b c" is not a valid queue name`},
		{"topics: [{name: t, subscriptions: [" + policies.String() + "]}]", `line 3: topic "t": the filters and targets`},
		{many.String(), "queue limit is 1000"},
		{alarm + "queue: a, group: g}]", `alarm "x": group "g" of queue "a" is neither`},
		{alarm + "severity: high}]", "severity must be"},
	} {
		expect(t, "queues:\n- a\n"+c.rest, exitFailure, c.want, "apply -")
	}
	fails(t, "dry_run=true", "api POST /definitions?dryrun=true", `{"queues":["a"]}`)
	if diff := cmp.Diff(before, succeeds(t, "", "export")); diff != "" {
		t.Errorf("export (-before +after):\n%s", diff)
	}
}

func testDefinitionUpdates(t *testing.T) {
	applies(t, "queues: [{name: orders, retention_hours: 48, groups: [audit], tags: {tier: gold}}]", "add group audit")
	succeeds(t, "billing", "group list orders")
	succeeds(t, "shop", "queue tag list orders")
	before := succeeds(t, "max_consume_count: 3", "queue show -o yaml orders")
	for _, setting := range []string{"retention_hours: 1", "keep: until_consumed", "queue_mode: FIFO"} {
		expect(t, "queues: [{name: orders, "+setting+"}]", exitFailure, "of 1 object cannot", "apply -")
	}
	succeeds(t, before, "queue show -o yaml orders")

	applies(t, "queues: [{name: jobs, max_consume_count: 2, sqs_attributes: {VisibilityTimeout: 90, MessageRetentionPeriod: 600}}]", "update")
	sqsQuery(t, "Action=GetQueueAttributes&QueueUrl=jobs&AttributeName.1=All", ">90<", ">600<", ":2}")
	applies(t, "alarms: [{name: late, queue: orders, threshold: 15}]", `threshold: "10" -> "15"`)
	succeeds(t, "group: billing", "export")
	succeeds(t, "", "queue delete jobs-dlq")
	succeeds(t, `not exported: queue "jobs": its dead-letter queue`, "export")
}

func testDefinitionTargets(t *testing.T) {
	succeeds(t, "2 sent", "message send clicks us eu")
	receives(t, "clicks-eu", "eu")
	expect(t, "queues: [{name: clicks, groups: [{name: a, target: clicks-eu}]}]", exitFailure, "stays without a target", "apply -")
	succeeds(t, "", "queue delete clicks-eu")
	succeeds(t, "group copy, whose target queue was deleted", "export")
	applies(t, "queues: [{name: clicks, groups: [{name: copy, target: clicks-eu, delivery: {paused: true}}]}, clicks-eu]", "forward copy to clicks-eu")
	succeeds(t, `filter: body == "eu"`, "export")
	succeeds(t, "paused: true", "export")
}

func testFormat1(t *testing.T) {
	succeeds(t, "", "queue create half") // as an interrupted import has left it
	applies(t, `{"format":1,"queues":[
		{"name":"half","queue_mode":"NORMAL","redrive_policy":"disable","groups":["g"],"tags":[{"key":"k","value":"v"}]},
		{"name":"whole","queue_mode":"FIFO","redrive_policy":"enable","max_consume_count":7,"keep":"until_consumed","retention_hours":72,"groups":[],"tags":[]}],
		"alarms":[{"name":"old","description":"","metric":"queued_messages","comparison":">","threshold":5,"for_seconds":0,"severity":"minor","enabled":true,"queue":"whole"}]}`,
		"add group g; set tag k=v")
	succeeds(t, "max_consume_count: 7", "queue show -o yaml whole")
}

func testDefinitionResponses(t *testing.T) {
	transport, err := openapitest.NewTransport(nil)
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.New(client.Options{
		Endpoint: os.Getenv("DMS_ENDPOINT"), Project: os.Getenv("DMS_PROJECT_ID"), Token: client.Fixed(os.Getenv("DMS_TOKEN")), HTTP: &http.Client{Transport: transport},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Call(t.Context(), http.MethodGet, "/definitions", nil, nil); err != nil {
		t.Error(err)
	}
	if _, err := c.ApplyDefinitions(t.Context(), []byte("owner: a"+sampleDefinitions), definitions.Options{DryRun: true, Prune: "plan"}); err != nil {
		t.Error(err)
	}
}

// testDefinitionWebhooks uses a disabled alarm, which sends nothing.
func testDefinitionWebhooks(t *testing.T, q string) {
	url := "http://" + porttest.Address(t) + "/private"
	file := func(secret string) string {
		return fmt.Sprintf(`alarms: [{name: %s, enabled: false, metric: queued_messages, comparison: ">", threshold: 1, webhooks: [{url: %q, secret: %q}]}]`, q, url, secret)
	}
	applies(t, file(""), "webhook 1 is not added")
	expect(t, file("short"), exitFailure, "secret must have", "apply --dry-run -")
	applies(t, file("confidential-one"), "add webhook 1")
	applies(t, file("confidential-two"), "replace the secret")
	exported := succeeds(t, url, "export")
	if strings.Contains(exported, "confidential") {
		t.Errorf("the export has a secret:\n%s", exported)
	}
	applies(t, exported, "")
	expect(t, file("confidential-two"), exitOK, "unchanged", "apply -")
	bare, _, _ := strings.Cut(file(""), ", webhooks")
	expect(t, "owner: "+q+"\n"+bare+"}]", exitOK, "reset webhooks", prunes+" --adopt")
	if strings.Contains(succeeds(t, "", "export"), url) {
		t.Error("pruning has kept the webhook")
	}
	succeeds(t, "", "alarm delete", q)
}
