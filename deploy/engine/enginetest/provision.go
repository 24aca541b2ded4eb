package enginetest

import (
	"context"
	"errors"
	"testing"
	"time"

	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/base/tick"
)

// Provision creates the project's account, or updates its limits.
func (c *Cluster) Provision(t testing.TB, p tenancy.Project) {
	t.Helper()
	if err := c.ProvisionVia(t.Context(), 0, p); err != nil {
		t.Fatal(err)
	}
}

// ProvisionVia is Provision through server i. Like the service, it retries while servers are slow to fsync the account.
func (c *Cluster) ProvisionVia(ctx context.Context, i int, p tenancy.Project) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	for {
		err := c.accounts[i].Provision(ctx, p)
		if !errors.Is(err, accounts.ErrUnavailable) || !tick.Sleep(ctx, 20*time.Millisecond) {
			return err
		}
	}
}

// TempProject provisions a project until the test ends. Otherwise the elections of hundreds of idle groups stall later tests.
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
