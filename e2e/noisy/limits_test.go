package noisy

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// documentedLimits returns the rows of all tables in reference/limits.md, as "section: first column".
func documentedLimits(t *testing.T) (all []string) {
	page, err := os.ReadFile("../../deploy/docs/reference/limits.md")
	check(t, err)
	section, inTable := "", false
	for line := range strings.Lines(string(page)) {
		switch {
		case strings.HasPrefix(line, "#"):
			section = strings.Trim(line, "# \n")
		case strings.HasPrefix(line, "|---"):
			inTable = true
		case !strings.HasPrefix(line, "|"):
			inTable = false
		case inTable:
			all = append(all, section+": "+strings.TrimSpace(strings.Split(line, "|")[1]))
		}
	}
	return all
}

func TestEveryDocumentedLimitHasARow(t *testing.T) {
	covered := durations()
	for _, r := range allRows() {
		covered = append(covered, r.limits...)
	}
	documented := documentedLimits(t)
	for _, limit := range documented {
		if !slices.Contains(covered, limit) {
			t.Errorf("no row exceeds the limit %q", limit)
		}
	}
	for _, limit := range covered {
		if !slices.Contains(documented, limit) {
			t.Errorf("limits.md has no entry %q", limit)
		}
	}
}

// durations are the limits on time. They are not counts, and what accumulates during them has a limit of its own.
func durations() []string {
	return []string{
		"Messages (REST): `delay_time`", "Messages (REST): `Idempotency-Key` window", "Messages (REST): `time_wait`", "Messages (REST): `ack_wait`",
		"Queues and groups: `retention_hours`", "Queues and groups: Dead-letter retention",
		"SQS: `MessageRetentionPeriod`", "SQS: `VisibilityTimeout`", "SQS: `DelaySeconds`", "SQS: `WaitTimeSeconds`",
		"SQS: FIFO deduplication window", "SQS: Presigned URL lifetime", "SNS: Time to confirm a subscription", "SQS: [Temporary credentials](../guide/workload-identity.md#lifetime)",
	}
}
