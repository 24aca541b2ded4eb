package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"dms/tenancy/base/testkit"
)

// testAFailingMessageIsNamed fails one message again and again on a queue without dead letters, and follows the advice of "dms status".
func testAFailingMessageIsNamed(t *testing.T, name string) {
	q := name + "-kept"
	succeeds(t, "", "queue create", q)
	succeeds(t, "", "group create", q, "g")
	succeeds(t, "1 sent", "message send", q, "good")
	succeeds(t, "good", "message consume --ack --max 1 --wait 60s", q, "g")
	succeeds(t, "1 sent", "message send", q, "bad")
	for range 5 {
		delivery := succeeds(t, "bad", "message consume -o json --max 1 --wait 60s --ack-wait 10m", q, "g")
		succeeds(t, "", "message fail", q, "g", regexp.MustCompile(`"handler": ?"([^"]+)"`).FindStringSubmatch(delivery)[1])
	}
	advice := "message skip " + q + " g 2"
	eventuallyMatches(t, q+" g: message 2 has failed 5 times; to remove it: dms "+advice+"\n", "status")
	eventuallyMatches(t, `FAILED ATTEMPTS +BODY\n2 .* 5 +bad\n`, "message", "list", "--group", "g", q)
	succeeds(t, `"failures": 5`, "message list -o json --group g", q)
	succeeds(t, "", advice+" --yes")
	testkit.Eventually(t, func() (string, bool) {
		_, stdout, _ := execute(t, "status")
		return stdout, !strings.Contains(stdout, q)
	})
}

// TestStatusListsEveryIssue has a node of its own, because it counts the issues of the whole project.
func TestStatusListsEveryIssue(t *testing.T) {
	serveTLS(t)
	succeeds(t, "no backlog and no dead letters\n", "status")
	succeeds(t, "", "queue create jobs")
	succeeds(t, "", "group create jobs g")
	succeeds(t, "3 sent", "message send jobs a b c")
	succeeds(t, "", "message consume --max 2 --wait 60s --ack-wait 1h jobs g")
	eventuallyMatches(t, `jobs g: consumer \S*FIRST at 127\.0\.0\.1 \(.+\) has held 2 messages since .+; if it hangs, restart it; the visibility timeout ends at .+\n`+
		`jobs g: to see all consumers and what they hold: dms group consumers jobs g\n$`, "status")

	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }))
	defer broken.Close()
	const rule = `{"name": %q, "severity": "critical", "metric": "available_messages", "comparison": ">", "threshold": %d, "webhooks": [%s]}`
	succeeds(t, "", "alarm create", writeTemp(t, fmt.Sprintf(rule, "quiet", 100, "")))
	succeeds(t, "", "alarm create", writeTemp(t, fmt.Sprintf(rule, "muted", 1, "")))
	succeeds(t, "", "alarm mute muted")
	succeeds(t, "", "alarm create", writeTemp(t, fmt.Sprintf(rule, "unheard", 1, `{"url": "`+broken.URL+`", "secret": "a secret of enough bytes"}`)))
	succeeds(t, "", "key create --role viewer --description old --expires-in 3s")
	succeeds(t, "", "key create --role viewer --description current --expires-in 1h")
	succeeds(t, "", "project update first --queues 1 --topics 0 --alarms 3")

	eventuallyMatches(t, `\n8 issues: 1 group in the table, and the following:\n`, "status")
	contains(t, succeeds(t, "", "status"),
		`- critical alarm "muted" is firing for jobs g, but is muted until `, `- critical alarm "unheard" is firing for jobs g`+"\n",
		`- a notification of alarm "unheard" has failed: `, ` (old) expired at `,
		"- the quota of queues is full: 1 of 1\n", "- the quota of topics is full: 0 of 0\n", "- the quota of alarms is full: 3 of 3\n")
	if out := succeeds(t, "warning: the quota of topics is full", "status -o json"); !json.Valid([]byte(out)) {
		t.Errorf("the output is not JSON: %s", out)
	}

	succeeds(t, "", "project update first --requests-per-second 1")
	testkit.Eventually(t, func() (string, bool) {
		for range 5 {
			execute(t, "message", "send", "jobs", "flood")
		}
		_, stdout, _ := execute(t, "status")
		return stdout, strings.Contains(stdout, " requests per second are being rejected")
	})
}
