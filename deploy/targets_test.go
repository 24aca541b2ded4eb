package deploy_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"dms/deploy/deploytest"
	"dms/deploy/engine"
	"dms/mapping/control"
)

func TestFiltersWaitUntilEveryNodeIsUpgraded(t *testing.T) {
	t.Parallel()
	c, ctx := deploytest.Start(t), t.Context()
	store, _ := c.Node(t, 0).FormatGate()
	r, err := store.Get(ctx, "format")
	if err == nil {
		_, err = store.Put(ctx, "format", []byte(`{"format":4,"engine":"2.15.2"}`), r.Revision)
	}
	if err != nil {
		t.Fatal(err)
	}
	via := c.Manager(t, 0)
	_, group := via.MakeQueue()
	c.Stop(t, 2) // like an older version, it does not answer
	via.Must(503, "PATCH", group, `{"filter":"true"}`, nil)
	c.Restart(t, 2)
	deploytest.WaitWithin(t, 3*time.Minute, "the filter is accepted", func() (string, bool) {
		status := via.Do("PATCH", group, `{"filter":"true"}`, nil)
		return fmt.Sprint(status), status == 200
	})
	if err := store.CheckFormat(ctx, engine.FormatAside, engine.Version); !errors.Is(err, control.ErrNewerData) {
		t.Errorf("an older version can still start: %v", err)
	}
}
