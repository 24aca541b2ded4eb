package maintenance

import (
	"context"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/registry"
)

func TestCreateAbsentKeepsExistingLimits(t *testing.T) {
	t.Parallel()
	c, p := enginetest.Start(t), enginetest.NewProject()
	reg, err := registry.Open(t.Context(), registry.Options{
		Conn: c.Conn(t, accounts.Control), Remove: c.Accounts().Delete, Defaults: p.Limits, TotalBytes: 1 << 30,
		Provision: func(ctx context.Context, p tenancy.Project) error { return c.ProvisionVia(ctx, 0, p) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer reg.Close()
	other := p
	other.Limits.Queues++
	for _, wanted := range []tenancy.Project{p, other} {
		if err := createAbsent(t.Context(), reg, wanted); err != nil {
			t.Fatal(err)
		}
		if got, err := reg.Project(p.ID); err != nil || got.Limits != p.Limits {
			t.Errorf("the project has %+v, %v, want %+v", got.Limits, err, p.Limits)
		}
	}
}
