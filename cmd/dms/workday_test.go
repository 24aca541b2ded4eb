package main

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dms/tenancy/base/testkit"
)

// shows checks a command's output with runs of spaces collapsed.
func shows(t *testing.T, line string, parts ...string) string {
	t.Helper()
	out := regexp.MustCompile(` +`).ReplaceAllString(succeeds(t, "", line), " ")
	for _, part := range parts {
		if !strings.Contains(out, part) {
			t.Errorf("dms %s lacks %q:\n%s", line, part, out)
		}
	}
	return out
}

func testTopicCommands(t *testing.T, _ string) {
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer hook.Close()
	succeeds(t, "", "topic create news")
	fails(t, "already exists", "topic create news")
	succeeds(t, "no subscriptions", "topic publish news unheard")
	for _, q := range []string{"news-eu", "news-us", "news-gone"} {
		succeeds(t, "", "queue create --sqs", q)
	}
	succeeds(t, "subscribed news-eu to news", `topic subscribe news --queue news-eu --filter-policy {"region":["EU"]}`)
	succeeds(t, "", `topic subscribe news --queue news-us --raw --filter-scope body --filter-policy {"region":["us"]} --dead-letter-queue news-eu`)
	succeeds(t, "", "topic subscribe news --queue news-gone")
	succeeds(t, "", "topic subscribe news --url", hook.URL+"/in", "--secret-file", writeTemp(t, "0123456789abcdef"), "--filter", `attributes.region == "us"`)
	for line, problem := range map[string]string{
		"topic create a.b":                                          "topic name",
		"topic subscribe news --queue absent":                       "not found",
		"topic subscribe news --queue news-eu":                      "already subscribed",
		"topic filter news news-eu {":                               "JSON object",
		`topic filter news news-eu {"region":"eu"}`:                 `FilterPolicy: "region" must be an array`,
		"topic unsubscribe news absent":                             "no subscription",
		"queue create news-eu --sqs":                                "exists",
		"queue create x --sqs --visibility-timeout 1d":              "VisibilityTimeout",
		"queue create x --sqs --sqs-attribute Absent=1":             "Absent",
		"topic test news x --filter-policy {\"region\":\"eu\"}":     "400",
		"topic filter news " + hook.URL + " attributes.region.==.x": "400",
	} {
		fails(t, problem, line)
	}
	for line, problem := range map[string]string{
		"topic create plain --fifo":                      ".fifo",
		"topic subscribe news":                           "either --queue or --url",
		"topic subscribe news --queue a --filter true":   "--filter requires --url",
		"topic subscribe news --url " + hook.URL:         "--secret-file",
		"topic filter news news-eu {} --clear":           "cannot be combined",
		"queue create x --retention 90m":                 "whole hours",
		"queue create x --visibility-timeout 1m":         "requires --sqs",
		"queue create x --sqs --dead-letter-queue other": "together",
	} {
		expect(t, "", exitUsage, problem, line)
	}

	shows(t, "topic test news hello -a region=eu", "news-eu filtered out", "news-gone delivered no filter", "/in filtered out")
	shows(t, `topic test news hello -a region=eu --filter-policy {"region":["eu"]}`, "match")
	succeeds(t, "", `topic filter news news-eu {"region":["eu"]}`)
	succeeds(t, "", "topic filter news", hook.URL+"/in", `attributes.region == "eu"`)
	succeeds(t, "", `topic filter news news-us {"region":["ca"]}`)
	shows(t, "topic filter news news-us -o yaml", `["ca"]`, "MessageBody")
	succeeds(t, "", "queue delete news-gone")
	const publish = "topic publish news hello -a region=eu --subject greeting --dedup-id once"
	id := succeeds(t, "", publish)
	succeeds(t, id, publish)
	eventuallyMatches(t, `/in +healthy +0 +1 +0 +0 .*\nnews-eu +healthy +0 +1 +0 +0 .*\nnews-gone +(failing|dead_letters) +0 +0 +0 +1 +0 .*\nnews-us +healthy +0 +0 +1 +0 +0 +0 +yes `,
		"topic", "subscriptions", "news")
	succeeds(t, "greeting", "message list news-eu -o json")
	succeeds(t, "outcome: filtered", "message show topic:news", strings.TrimSpace(id))
	succeeds(t, "no match: ", "message match topic:news --group news-us --id", strings.TrimSpace(id))
	testMessageTable(t, strings.TrimSpace(id))
	shows(t, "topic subscriptions news -o json", `"available_messages"`, `"dead_letter_queue_name": "news-eu"`)
	succeeds(t, "news-eu\nnews-gone\n", "__complete topic filter news", "")
	succeeds(t, "", "group pause topic:news news-eu")
	eventuallyMatches(t, `news-eu .* paused `, "topic", "subscriptions", "news")
	succeeds(t, "", "topic filter news news-us --clear")
	shows(t, "topic filter news news-us", "no filter")
	succeeds(t, "", "topic unsubscribe news", hook.URL+"/in")
	if out := shows(t, "topic subscriptions news"); strings.Contains(out, hook.URL) {
		t.Errorf("the URL is still subscribed:\n%s", out)
	}

	succeeds(t, "pending", "topic subscribe news --sns --url", hook.URL+"/sns")
	succeeds(t, "", "topic filter news", hook.URL+"/sns", `{"region":["jp"]}`)
	eventuallyMatches(t, `/sns +unconfirmed .*\["jp"\]`, "topic", "subscriptions", "news")
	shows(t, "topic test news hello -a region=jp", "/sns skipped the subscription is pending confirmation")
	succeeds(t, "", "topic filter news --clear", hook.URL+"/sns")
	shows(t, "topic test news hello", "/sns skipped the subscription is pending confirmation")
	succeeds(t, "", "topic unsubscribe news", hook.URL+"/sns")
	shows(t, "audit list --queue topic:news", "setSubscriptionAttributes ok topic news, group news-eu: FilterPolicy", "topic news, group news-eu: delivery.paused false -> true",
		"deleteGroup ok topic news, group "+hook.URL)

	succeeds(t, "", "topic create news.fifo --fifo")
	shows(t, "topic show news.fifo", "Type: FIFO topic", "ARN: arn:aws:sns:")
	expect(t, "", exitUsage, "--group-key", "topic publish news.fifo x")
	for _, line := range []string{"topic delete news", "topic delete news.fifo", "queue delete news-eu", "queue delete news-us"} {
		succeeds(t, "", line)
	}
}

func testViews(t *testing.T, q string) {
	succeeds(t, "", "queue create view-dlq.fifo --sqs --fifo")
	succeeds(t, "", "queue create view.fifo --sqs --retention 2d --visibility-timeout 90s --dead-letter-queue view-dlq.fifo --max-consume-count 3 --description \x1b[31m")
	shows(t, "queue show view.fifo", "Type: FIFO SQS queue", "Retention: 2d, or until consumed", "1 MiB through SQS", "Visibility timeout: 1m30s",
		"after 3 failed attempts, to view-dlq.fifo", "URL: https://", "ARN: arn:aws:sqs:", `Description: \x1b[31m`)
	shows(t, "queue show view.fifo -o yaml", "reservation: 2880", "max_msg_size_byte: 524288")
	succeeds(t, "", "queue create view-rest --retention 7d")
	shows(t, "queue show view-rest", "Retention: 7d\n", "Dead letters: off")
	shows(t, "quota", "Storage: ", "%)", "Queues: ", " of 100\n")
	for _, name := range []string{"view.fifo", "view-dlq.fifo", "view-rest"} {
		succeeds(t, "", "queue delete", name)
	}

	shows(t, "audit list --action deleteQueue", "deleteQueue ok queue view-rest\n")
	if out := shows(t, "audit list --since 1d --queue "+q, "queue "+q+", group g\n"); strings.Contains(out, "view-rest") {
		t.Errorf("--queue lists another queue:\n%s", out)
	}
	shows(t, "audit list -o json", `"hash"`, `"sequence"`)

	succeeds(t, "", "project create twin --stored 16MiB")
	fails(t, "the name is taken", "project create twin")
	fails(t, "the name is taken", "project update twin --name first")
	succeeds(t, "", "project update twin --name twin")
	succeeds(t, "", "project delete twin")

	for line, want := range map[string]string{"queue list -o": "yaml\n", "key create --role": "viewer\n", "status --profile": "default\n", "profile use": "default\n"} {
		succeeds(t, want, "__complete "+line, "")
	}
}

func testTailFilter(t *testing.T, q string) {
	ctx, stop := context.WithCancel(t.Context())
	var out testkit.Buffer
	done := make(chan int)
	go func() {
		done <- runWith(ctx, nil, &out, &out, "message tail", q, "--filter", `attributes.region == "eu"`)
	}()
	testkit.Eventually(t, func() (string, bool) { // the command starts at the newest message
		succeeds(t, "", "message send -a region=us", q, "other")
		succeeds(t, "", "message send -a region=eu", q, "wanted")
		return out.String(), strings.Contains(out.String(), "wanted")
	})
	succeeds(t, "", "message send -a region=eu", slices.Concat([]string{q}, slices.Repeat([]string{"many"}, 300), []string{"last"})...)
	testkit.Eventually(t, func() (string, bool) { return out.String(), strings.Contains(out.String(), "last") })
	stop()
	if code, text := <-done, out.String(); code != exitOK || strings.Count(text, "many") != 300 || strings.Contains(text, "other") || strings.Contains(text, "deleted") {
		t.Errorf("exit code %d:\n%s", code, text)
	}
}

func testBench(t *testing.T, _ string) {
	type latency struct {
		Samples  int64
		P50, Max float64
	}
	var r struct {
		Sent, Received int64
		Send           latency `json:"send_latency_ms"`
		EndToEnd       latency `json:"end_to_end_latency_ms"`
	}
	for _, load := range []string{"--batch 5 --rate 20", "--batch 20 --rate 20 --size 32"} {
		if err := json.Unmarshal([]byte(succeeds(t, "", "bench --duration 3s -o json "+load)), &r); err != nil {
			t.Fatal(err)
		}
		if r.Sent < 1 || r.Sent > 60 || r.Received != r.Sent || r.EndToEnd.Samples != r.Sent || r.Send.P50 <= 0 || r.Send.P50 > r.Send.Max {
			t.Errorf("%s: %+v", load, r)
		}
	}
	for _, flags := range []string{"--duration 2h", "--size 1", "--batch 0", "--rate -1", "--consumers 0", "--size 200000 --batch 10"} {
		expect(t, "", exitUsage, "--", "bench "+flags)
	}

	ctx, interrupt := context.WithCancel(t.Context())
	var out testkit.Buffer
	done := make(chan int)
	go func() { done <- runWith(ctx, nil, &out, &out, "bench --duration 1m --rate 10") }()
	testkit.Eventually(t, func() (string, bool) {
		return out.String(), strings.Contains(out.String(), "sending to queue dms-bench-")
	})
	interrupt()
	if code, text := <-done, out.String(); code != exitFailure || !strings.Contains(text, "interrupted") || !strings.Contains(text, "P99") {
		t.Errorf("exit code %d after an interrupt:\n%s", code, text)
	}
	if list := succeeds(t, "", "queue list"); strings.Contains(list, "dms-bench-") {
		t.Errorf("a queue was left behind:\n%s", list)
	}
}
