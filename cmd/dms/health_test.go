package main

import (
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
	succeeds(t, "", advice+" --yes")
	testkit.Eventually(t, func() (string, bool) {
		_, stdout, _ := execute(t, "status")
		return stdout, !strings.Contains(stdout, q)
	})
}
