package nodetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dms/mapping"
	"dms/tenancy/base/testkit"
)

// Recovery is how long tests wait for a restart, replacement or repair. A start alone can take minutes on a busy machine.
const Recovery = 3 * time.Minute

// WaitWithin polls the condition, and fails the test with its last state when that takes too long.
func WaitWithin(t testing.TB, limit time.Duration, what string, condition func() (state string, ok bool)) {
	t.Helper()
	testkit.WaitWithin(t, limit, func() (string, bool) {
		state, ok := condition()
		return "waiting for " + what + ": " + state, ok
	})
}

// WaitHibernated waits until no server has a stream of the queue, which is a path.
func (c *Cluster) WaitHibernated(t testing.TB, queue string) {
	t.Helper()
	WaitWithin(t, Recovery, "the queue to sleep", func() (string, bool) {
		var has []string
		for _, m := range c.Running() {
			all, err := m.Replicas()
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range all {
				if id := mapping.QueueOfStream(r.Stream); id != "" && strings.HasSuffix(queue, string(id)) {
					has = append(has, fmt.Sprintf("%s has %s with %d messages", m.Name(), r.Stream, r.Messages))
				}
			}
		}
		return strings.Join(has, ", "), len(has) == 0
	})
}
