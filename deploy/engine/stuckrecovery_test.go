package engine_test

import (
	"fmt"
	"testing"

	"dms/deploy/engine/enginetest"
)

// The tests of e2e/outage cover replicas that really are stuck.
func TestARunningReplicaThatRetriesACatchUpIsNotStuck(t *testing.T) {
	members, s := startFour(t)
	c := &processCluster{}
	c.js, c.account = s.connect(t, members[0])
	enginetest.Wait(t, func() string { _, err := c.js.CreateStream(t.Context(), streamConfig(0)); return problem(err) })
	enginetest.Wait(t, func() string {
		if _, ok := c.publish(t.Context(), 0, "a message"); !ok {
			return "the stream takes no message"
		}
		return ""
	})
	enginetest.Wait(t, func() string {
		for _, m := range members {
			if have, _ := m.ReplicasOf(c.account); len(have) == 1 && have[0].Led && have[0].Last > 1 {
				m.LogCatchupRetry(c.account, streamName(0))
				stuck, err := m.StuckInRecovery()
				if len(stuck) > 0 {
					t.Fatalf("%v would restart the server", stuck)
				}
				return problem(err)
			}
		}
		_, ok := c.publish(t.Context(), 0, "another") // once it is stored, the first has been reported as applied
		return fmt.Sprint("no leader has two messages: ", ok)
	})
}
