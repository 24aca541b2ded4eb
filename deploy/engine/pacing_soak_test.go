//go:build soak

package engine_test

import (
	"fmt"
	"testing"

	"dms/deploy/engine/enginetest"
)

// With two members down, the third neither campaigns nor restarts, and every stream has a leader again when one of them is back.
func TestALoneMemberWithManyStreamsHoldsNoElections(t *testing.T) {
	t.Parallel()
	const streams = 150
	c := enginetest.Start(t)
	project := enginetest.NewProject()
	project.Limits.Queues = streams
	c.Provision(t, project)
	conn, err := c.Accounts().Connect(t.Context(), project.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	js := enginetest.JetStream(t, conn)
	for i := range streams {
		if _, err := js.CreateStream(t.Context(), streamConfig(i)); err != nil {
			t.Fatal(err)
		}
	}
	account, err := c.Accounts().ID(project.ID)
	if err != nil {
		t.Fatal(err)
	}
	lone := c.Servers()[0]
	terms := func() (sum uint64) {
		status, err := lone.Raftz(account)
		if err != nil {
			t.Fatal(err)
		}
		for _, g := range status[account] {
			sum += g.Term
		}
		return sum
	}
	c.Kill(1)
	c.Kill(2)
	enginetest.Wait(t, func() string {
		if paced := lone.Load().PacedElections; paced < streams {
			return fmt.Sprintf("%d elections are paced", paced)
		}
		return ""
	})
	// The meta group is not paced, so it serves as a clock: during three of its campaigns, any unpaced group would
	// campaign once.
	before, start := terms(), lone.ClusterTerm()
	enginetest.Wait(t, func() string {
		if lone.ClusterTerm() < start+3 {
			return "the cluster's group does not campaign"
		}
		return ""
	})
	if campaigns := terms() - before; campaigns > streams/10 {
		t.Errorf("%d campaigns without a route", campaigns)
	}

	c.Restart(t, 1)
	for i := range streams {
		enginetest.Wait(t, func() string {
			if _, err := js.Publish(t.Context(), fmt.Sprintf("q.%d.m", i), nil); err != nil {
				return err.Error()
			}
			return ""
		})
	}
	enginetest.Wait(t, func() string {
		if paced := lone.Load().PacedElections; paced > 0 {
			return fmt.Sprintf("%d elections are still paced", paced)
		}
		return ""
	})
}
