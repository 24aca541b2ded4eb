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

func TestTheDataFormatIsRaisedOnlyWhenEveryNodeConfirms(t *testing.T) {
	t.Parallel()
	c, ctx := deploytest.Start(t), t.Context()
	store, raise := c.Node(t, 0).FormatGate()
	r, err := store.Get(ctx, "format")
	if err == nil {
		_, err = store.Put(ctx, "format", []byte(`{"format":3,"engine":"2.15.2"}`), r.Revision)
	}
	if err != nil {
		t.Fatal(err)
	}
	c.Stop(t, 2) // a stopped node, like an older version, does not confirm the new format
	if raise(ctx) == nil {
		t.Fatal("the format was raised without the third node")
	}
	c.Restart(t, 2)
	deploytest.WaitWithin(t, 3*time.Minute, "the format is raised", func() (string, bool) {
		err := raise(ctx)
		return fmt.Sprint(err), err == nil
	})
	if err := store.CheckFormat(ctx, engine.FormatSleep, engine.Version); !errors.Is(err, control.ErrNewerData) {
		t.Errorf("an older version can still start: %v", err)
	}
}

func TestFiltersWaitUntilEveryNodeIsUpgraded(t *testing.T) {
	testGroupChangeWaitsForUpgrade(t, engine.FormatAside, `{"filter":"true"}`)
}

func TestDeliveryPoliciesWaitUntilEveryNodeIsUpgraded(t *testing.T) {
	testGroupChangeWaitsForUpgrade(t, engine.FormatTargets, `{"delivery":{"paused":true}}`)
}

func testGroupChangeWaitsForUpgrade(t *testing.T, oldFormat int, patch string) {
	t.Parallel()
	c, ctx := deploytest.Start(t), t.Context()
	store, _ := c.Node(t, 0).FormatGate()
	r, err := store.Get(ctx, "format")
	if err == nil {
		_, err = store.Put(ctx, "format", fmt.Appendf(nil, `{"format":%d,"engine":"2.15.2"}`, oldFormat), r.Revision)
	}
	if err != nil {
		t.Fatal(err)
	}
	via := c.Manager(t, 0)
	_, group := via.MakeQueue()
	c.Stop(t, 2) // a stopped node, like an older version, does not confirm the new format
	via.Must(503, "PATCH", group, patch, nil)
	c.Restart(t, 2)
	deploytest.WaitWithin(t, 3*time.Minute, "the change is accepted", func() (string, bool) {
		status := via.Do("PATCH", group, patch, nil)
		return fmt.Sprint(status), status == 200
	})
	if err := store.CheckFormat(ctx, oldFormat, engine.Version); !errors.Is(err, control.ErrNewerData) {
		t.Errorf("an older version can still start: %v", err)
	}
}
