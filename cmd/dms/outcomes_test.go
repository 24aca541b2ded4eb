package main

import (
	"regexp"
	"testing"

	"dms/tenancy/base/testkit"
)

func eventuallyMatches(t *testing.T, pattern string, args ...string) {
	t.Helper()
	testkit.Eventually(t, func() (string, bool) {
		_, stdout, stderr := execute(t, args...)
		return stdout + stderr + "want " + pattern, regexp.MustCompile(pattern).MatchString(stdout)
	})
}

// testLostMessages publishes to a topic after its subscribed queues were deleted. Nothing is discarded.
func testLostMessages(t *testing.T, _ string) {
	succeeds(t, "", "apply", writeTemp(t, `
queues: [lost-a, lost-b, {name: lost-dlq, groups: [readers]}]
topics: [{name: lost, subscriptions: [lost-a, {queue: lost-b, dead_letter_queue: lost-dlq}]}]
alarms:
  - {name: kept, metric: dead_avail_messages, queue: "topic:lost", comparison: ">", threshold: 0, for_seconds: 0}
  - {name: letters, metric: dead_avail_messages, queue: lost-dlq, comparison: ">", threshold: 0, for_seconds: 0}
`))
	succeeds(t, "", "queue delete lost-a")
	succeeds(t, "", "queue delete lost-b")
	succeeds(t, "3 sent", "message send topic:lost a b c")

	eventuallyMatches(t, `topic:lost +lost-a +(failing|dead_letters) .* 0 +0 +0 +0 +3 `, "status")
	eventuallyMatches(t, `lost-dlq +readers +dead_letters +dead_letter_queue .* 3 +3 +0 +0 +3 `, "status")
	eventuallyMatches(t, `lost-a +3 +0 +0 +0 +3 +0 +0 +0 +0 +0\n`, "group", "outcomes", "topic:lost")
	eventuallyMatches(t, `lost-b +3 +0 +0 +0 +3 +0 +0 +0 +0 +0\n`, "group", "outcomes", "topic:lost")
	eventuallyMatches(t, `kept +firing`, "alarm", "list")
	eventuallyMatches(t, `letters +firing`, "alarm", "list")

	succeeds(t, "", "alarm delete kept")
	succeeds(t, "", "alarm delete letters")
	succeeds(t, "", "topic delete lost --yes")
	succeeds(t, "", "queue delete lost-dlq")
}
