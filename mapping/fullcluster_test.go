package mapping

import (
	"fmt"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
)

// A cluster supports a limited number of Raft groups. Each queue uses one, as can each active consumer group of a
// NORMAL queue.
func TestFullClusterRejectsNewQueues(t *testing.T) {
	t.Parallel()
	c := enginetest.StartCarrying(t, 8)
	p := enginetest.NewProject()
	c.Provision(t, p)
	b := newBrokerOf(t, c, p, 0, 1)
	nodeOf(b).full = func() bool { return c.Servers()[0].Fuller(100) }
	var err error

	queue, first := newQueue(t, b, p, domain.NewQueue{})
	send(t, b, queue, "a", "b")
	acknowledge(t, b, first, domain.Live, acks(receiveExactly(t, b, first, 1)), 1)
	var others []domain.QueueRef
	for err == nil {
		var q domain.Queue
		if q, err = b.CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: fmt.Sprint("q", len(others)), Mode: domain.Normal}); err == nil {
			others = append(others, q.Ref)
		}
	}
	rejected := func(what string, do func() error) {
		t.Helper()
		begin := time.Now()
		if err := do(); !store.Has(err, errcode.QuotaExceeded) {
			t.Errorf("%s: %v, want a quota error", what, err)
		}
		testkit.AtMost(t, what, time.Since(begin), 5*time.Second)
	}
	free := func() {
		t.Helper()
		if err := b.DeleteQueue(t.Context(), others[0]); err != nil {
			t.Fatal(err)
		}
		others = others[1:]
	}
	groups, err := b.CreateGroupsAt(t.Context(), queue, []domain.NewGroup{{Name: "second"}})
	if err != nil {
		t.Fatal(err)
	}
	second := groups[0].Ref
	consume := func() error {
		batch, err := b.Receive(t.Context(), second, live(1, 30*time.Second))
		if err == nil && len(batch.Deliveries) == 0 {
			return fmt.Errorf("nothing, although messages wait")
		}
		return err
	}
	delayed := func() error {
		_, err := b.Send(t.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload("later"), Delay: time.Hour}}})
		return err
	}
	rejected("a queue", func() error {
		_, err := b.CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: "more", Mode: domain.FIFO})
		return err
	})
	rejected("a queue with dead letters", func() error {
		_, err := b.CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: "more", Mode: domain.FIFO, MaxConsumeCount: 1})
		return err
	})
	rejected("the first delayed message", delayed)

	// Existing queues keep working, including new groups and seeks.
	if err := consume(); err != nil {
		t.Errorf("the first consume of a group: %v", err)
	}
	if _, err := b.MoveGroup(t.Context(), first, domain.Position{To: domain.AtBegin}, false); err != nil {
		t.Errorf("move: %v", err)
	}
	receiveExactly(t, b, first, 2)

	free()
	if err := delayed(); err != nil {
		t.Errorf("with room for one more a delayed message is refused: %v", err)
	}
}
