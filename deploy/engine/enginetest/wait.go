package enginetest

import (
	"testing"

	"dms/deploy/engine"
	"dms/tenancy"
	"dms/tenancy/base/testkit"
)

// Wait polls condition until it returns "". After a minute it fails the test with the last returned problem.
func Wait(t testing.TB, condition func() (problem string)) {
	t.Helper()
	testkit.Wait(t, condition)
}

// WaitStreamLeader waits until a running server leads the project's stream, and returns that server's index.
func (c *Cluster) WaitStreamLeader(t testing.TB, id tenancy.ProjectID, stream string) int {
	t.Helper()
	account := c.account(t, id)
	return c.waitLeader(t, "stream "+stream, func(m *engine.Server) bool { return m.LeadsStream(account, stream) })
}

func (c *Cluster) account(t testing.TB, id tenancy.ProjectID) string {
	t.Helper()
	account, err := c.accounts[0].ID(id)
	if err != nil {
		t.Fatalf("account of project: %v", err)
	}
	return account
}

func (c *Cluster) waitLeader(t testing.TB, what string, leads func(*engine.Server) bool) int {
	t.Helper()
	leader := -1
	Wait(t, func() string {
		for i := range c.local.Size() {
			if m := c.local.Server(i); m != nil && leads(m) {
				leader = i
				return ""
			}
		}
		return "no leader of " + what
	})
	return leader
}

// StepDown makes the leader of the project's stream step down.
func (c *Cluster) StepDown(t testing.TB, id tenancy.ProjectID, stream string) {
	t.Helper()
	account := c.account(t, id)
	leader := c.WaitStreamLeader(t, id, stream)
	m := c.local.Server(leader)
	if m == nil {
		t.Fatalf("member %d went down", leader)
	}
	if err := m.StepDown(account, stream); err != nil {
		t.Fatalf("step down: %v", err)
	}
}
