package node_test

import (
	"errors"
	"fmt"
	"testing"

	"dms/deploy"
	"dms/deploy/node/nodetest"
	"dms/deploy/upgrade"
	"dms/tenancy/storage/control"
)

func TestOnlyThePreviousReleaseIsAccepted(t *testing.T) {
	for version, accepted := range map[string]bool{
		"(devel)": false, "v0.0.0-20260101000000-ca962f006579": false, "0.2.0": false, "0.7.0": false,
		"0.8.0": true, "0.10.0": true, deploy.Build().Version: true,
	} {
		if err := upgrade.CheckPeer("n2", version); errors.Is(err, upgrade.ErrOlderNode) == accepted {
			t.Errorf("version %q: got %v, want accepted = %t", version, err, accepted)
		}
	}
}

func TestAStartingNodeRaisesTheDataFormat(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	store := c.Node(t, 0).Services().Records
	r, err := store.Get(t.Context(), "format")
	if err == nil {
		_, err = store.Put(t.Context(), "format", []byte(`{"format":3,"engine":"2.15.2"}`), r.Revision)
	}
	if err != nil {
		t.Fatal(err)
	}
	c.Stop(t, 2)
	c.Restart(t, 2)
	nodetest.WaitWithin(t, nodetest.Recovery, "format 7", func() (string, bool) {
		format, err := control.Format(t.Context(), store)
		return fmt.Sprint(format, err), format == 7
	})
}
