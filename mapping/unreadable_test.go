package mapping

import (
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/dms"
	"dms/tenancy/seal"
)

// Without a quorum nothing can be handed out, and a poll does not say that there is nothing.
func TestAPollOfAGroupThatCannotBeReadIsToldSo(t *testing.T) {
	t.Parallel()
	c := enginetest.Start(t)
	p := enginetest.NewProject()
	c.Provision(t, p)
	b, err := New(Options{Tenants: tenants{c.AccountsVia(0), p}, SealingKeys: []seal.Key{{ID: 1, Secret: [32]byte{1}}}, Log: testLog(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close(t.Context()) //nolint:errcheck // before the cluster ends
	queue, group := newQueue(t, b, p, dms.NewQueue{})
	receive(t, b, group, live(1, time.Second))
	send(t, b, queue, "a")
	c.Kill(1)
	c.Kill(2)
	_, err = b.Receive(t.Context(), group, live(1, time.Second))
	wantCode(t, err, dms.Unavailable)
	c.Restart(t, 1)
	c.Restart(t, 2)
	enginetest.Wait(t, func() string {
		if batch, err := b.Receive(t.Context(), group, live(1, time.Second)); err != nil || len(batch.Deliveries) != 1 {
			return "after the outage nothing comes"
		}
		return ""
	})
}
