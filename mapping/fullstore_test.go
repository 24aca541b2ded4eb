package mapping

import (
	"fmt"
	"sync/atomic"
	"testing"

	"dms/mapping/dms"
	"dms/tenancy/seal"
	"dms/tenancy/testkit"
)

func TestDeadLettersWaitWhileTheDisksAreFull(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	p := projectWithQuota(t, 64<<20)
	b, err := New(Options{
		Tenants: tenants{cluster.Accounts(), p}, SealingKeys: []seal.Key{{ID: 1, Secret: [32]byte{1}}}, Log: testLog(t),
		HasSpace: func(int64) bool { return !full.Load() },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close(t.Context())
	queue, group := newQueue(t, b, p, dms.NewQueue{MaxConsumeCount: 1})
	send(t, b, queue, "fails", "succeeds")

	full.Store(true)
	kill(t, b, group, 1)
	acknowledge(t, b, group, dms.Live, acks(receiveExactly(t, b, group, 1)), 1)
	if c := counters(t, b, group); c.DeadAvailable != 0 {
		t.Errorf("a dead letter was stored on full disks: %+v", c)
	}
	full.Store(false)
	testkit.Eventually(t, func() (string, bool) {
		c := counters(t, b, group)
		return fmt.Sprintf("%+v", c), c.DeadAvailable == 1 && c.Available == 0
	})
}
