package enginetest

import (
	"context"
	"testing"

	"dms/tenancy"
)

// TempProject provisions a new project and deletes it when the test ends. Without that, a shared
// cluster collects hundreds of idle Raft groups, whose elections stall later tests on a busy machine.
func (c *Cluster) TempProject(t testing.TB) tenancy.Project {
	t.Helper()
	p := NewProject()
	c.Provision(t, p)
	t.Cleanup(func() {
		if err := c.Accounts().Delete(context.Background(), p.ID); err != nil {
			t.Logf("the test's project was not deleted: %v", err)
		}
	})
	return p
}
