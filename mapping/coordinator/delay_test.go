package coordinator

import (
	"testing"
	"time"

	"dms/mapping/delay"
	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

// The successor may have purged the delayed messages that the replaced coordinator has in memory.
func TestReplacedCoordinatorMayNotMoveDelayedMessages(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	a.send(t, "a")
	a.consume(t, 1, 5*time.Second)
	c := a.CoordinatorOf(a.q.Ref.Queue)
	confirmAfterPause := func() error {
		c.locked(func() { c.lastWrite = time.Now().Add(-moverFenceAfter) })
		return c.confirmServing(t.Context())
	}
	if err := confirmAfterPause(); err != nil {
		t.Fatalf("the serving coordinator may not move messages: %v", err)
	}
	b.takeOver(t)
	if confirmAfterPause() == nil {
		t.Error("the replaced coordinator may move messages")
	}
}

// The successor has not held its mover, so it may have delivered messages that the purge has counted.
func TestPurgeIsNotConfirmedAfterItsCoordinatorHasChanged(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	notify := func(node testNode, n delay.Notice) error {
		_, err := Call(t.Context(), node.Manager, node.q, MethodDelay, n)
		return err
	}
	for _, n := range []delay.Notice{{Hold: "complete"}, {Hold: "complete", Purged: true}, {Hold: "interrupted"}} {
		if err := notify(a, n); err != nil {
			t.Fatalf("%+v: %v", n, err)
		}
	}
	b.takeOver(t)
	if err := notify(a, delay.Notice{Hold: "interrupted", Purged: true}); !store.Has(err, errcode.Unavailable) {
		t.Errorf("the end of the purge has the result %v, want Unavailable", err)
	}
}
