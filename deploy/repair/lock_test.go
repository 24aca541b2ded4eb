package repair

import (
	"context"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/storage/control"
)

func TestRepairLockIsExclusiveAndReleasedAfterACrash(t *testing.T) {
	c := enginetest.Start(t)
	c.Provision(t, tenancy.Project{ID: accounts.Control, Limits: tenancy.Limits{Queues: 16, GroupsPerQueue: 1, StoredBytes: 64 << 20}})
	store, err := control.Open(t.Context(), c.Conn(t, accounts.Control))
	if err != nil {
		t.Fatal(err)
	}
	holder, other := newClusterLock(store, "n1", "first"), newClusterLock(store, "n10", "first")
	if _, err := holder.acquire(t.Context()); err != nil {
		t.Fatal(err)
	}
	for name, lock := range map[string]*clusterLock{"the same member": holder, "another member": other} {
		if err := lock.releaseAbandoned(t.Context()); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		_, err := lock.acquire(ctx)
		cancel()
		if err == nil {
			t.Fatalf("%s acquired a lock that is held", name)
		}
		if record, err := store.Get(t.Context(), repairKey); string(record.Value) != "n1.first" {
			t.Fatalf("%s changed the record to %q: %v", name, record.Value, err)
		}
	}

	restarted := newClusterLock(store, "n1", "second")
	if err := restarted.releaseAbandoned(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, lock := range []*clusterLock{other, other, restarted} {
		release, err := lock.acquire(ctx)
		if err != nil {
			t.Fatalf("%s did not acquire a free lock: %v", lock.node, err)
		}
		if err := release(); err != nil {
			t.Fatal(err)
		}
	}
}
