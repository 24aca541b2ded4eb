package enginetest

import (
	"context"
	"errors"
	"testing"
	"time"

	"dms/tenancy"
	"dms/tenancy/accounts"
)

// Provision creates the project's account, or gives it the project's limits.
func (c *Cluster) Provision(t testing.TB, p tenancy.Project) {
	t.Helper()
	if err := c.ProvisionVia(t.Context(), 0, p); err != nil {
		t.Fatal(err)
	}
}

// ProvisionVia is Provision through the member i. Like the service and its clients it asks again while too few members
// answer: each syncs the account before it does, and a disk that other tests use may take seconds for that.
func (c *Cluster) ProvisionVia(ctx context.Context, i int, p tenancy.Project) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for {
		err := c.accounts[i].Provision(ctx, p)
		if !errors.Is(err, accounts.ErrUnavailable) {
			return err
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return err
		}
	}
}
