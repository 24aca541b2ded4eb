package coordinator

import (
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy"

	"github.com/google/go-cmp/cmp"
)

// addGroup returns the node with a second group.
func (s testNode) addGroup(t *testing.T) testNode {
	t.Helper()
	g := schema.NewGroup("second", time.Now())
	if _, err := s.Store.Change(t.Context(), s.q, func(r *schema.Record) error {
		return r.AddGroupsWithin([]schema.Group{g}, tenancy.Limits{GroupsPerQueue: 2})
	}); err != nil {
		t.Fatal(err)
	}
	s.group = g.ID
	return s
}

func TestRemovalKeepsMessagesForGroupThatJustBegan(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal, Keep: domain.KeepUnread})
	b := a.addGroup(t)
	a.send(t, "1", "2")
	a.settle(t, a.consume(t, 2, 5*time.Second), 0, 1)
	c := a.CoordinatorOf(a.q.Ref.Queue)
	settled := c.settledByAll()
	if settled.Count(0) != 2 {
		t.Fatalf("the first group has settled %v", settled)
	}
	got := b.consume(t, 1, 5*time.Second).bodies()
	if err := c.removeSettled(t.Context(), settled, copied{}); err != nil {
		t.Fatal(err)
	}
	got = append(got, b.consume(t, 1, 5*time.Second).bodies()...)
	if d := cmp.Diff([]string{"1", "2"}, got); d != "" {
		t.Errorf("the second group gets (-want +got):\n%s", d)
	}
	if retained := c.RetainedRange(); retained.Removed != 0 {
		t.Errorf("messages up to %d were removed", retained.Removed)
	}
}

// The journal still has a group that was deleted while the queue had no coordinator.
func TestADeletedGroupKeepsNoMessages(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal, Keep: domain.KeepUnread})
	deleted := a.addGroup(t)
	a.send(t, "1")
	deleted.consume(t, 1, 5*time.Second)
	a.end()
	if _, err := b.Store.Change(t.Context(), b.q, func(r *schema.Record) error { return r.RemoveGroup(deleted.group) }); err != nil {
		t.Fatal(err)
	}
	b.settle(t, b.consume(t, 1, 5*time.Second), 0)
	enginetest.Wait(t, func() string {
		retained, err := b.retainedRangeOf(t.Context(), b.q)
		if err != nil {
			return err.Error()
		}
		return cmp.Diff(uint64(1), retained.Removed)
	})
}

func TestRemovalStartsBeforeTheCoordinatorSeesTheNewSetting(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "1")
	a.settle(t, a.consume(t, 1, 5*time.Second), 0)
	r, err := b.Store.Change(t.Context(), b.q, func(r *schema.Record) error {
		r.Attributes.Change(domain.QueueChange{Keep: new(domain.KeepUnread)})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	a.q.Trims.Store(false) // the notification of the change is late
	b.StartRemoving(t.Context(), b.q, r)
	enginetest.Wait(t, func() string {
		retained, err := b.retainedRangeOf(t.Context(), b.q)
		if err != nil {
			return err.Error()
		}
		return cmp.Diff(uint64(1), retained.Removed)
	})
}
