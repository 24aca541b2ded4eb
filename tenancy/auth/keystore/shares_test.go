package keystore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"

	"github.com/nats-io/nats.go/jetstream"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// assumeRevoked adds revocations to one node's mirror.
func assumeRevoked(s *Store, project tenancy.ProjectID, by tenancy.Identity, n int, until time.Time) {
	data := jsclient.JSON(revocation{Until: until, By: callerOf(by), Project: project})
	for i := range n {
		s.learn(kv.Record{Key: fmt.Sprint(kindRevoked, project, by.Subject, i), Value: data})
	}
}

func TestRevocationsHaveASharePerProject(t *testing.T) {
	s := newService()
	one, two := s.open(t, 0, nil), s.open(t, 1, nil)
	full, other := enginetest.NewProject(), enginetest.NewProject()
	alice, end := manager(full.ID), s.now().Add(time.Hour)
	assumeRevoked(one, full.ID, alice, maxRevocations-1, end)
	must(t, two.Revoke(t.Context(), "last", end, alice))
	mustScan(t, one)

	bob, unscoped, both := alice, alice, manager(other.ID)
	bob.Subject = "bob"
	unscoped.Grants, unscoped.Offers = nil, alice.Grants
	both.Grants[full.ID] = alice.Grants[full.ID]
	for _, c := range []struct {
		token string
		by    tenancy.Identity
		ok    bool
	}{
		{"last", alice, true},
		{"one-more", alice, false},
		{"unscoped", unscoped, false},
		{"another-member", bob, true},
		{"another-project", manager(other.ID), true},
		{"both-projects", both, true},
		{"no-project", tenancy.Identity{Subject: "carol"}, true},
		{tenancy.NewTemporaryKeyID(full.ID), both, false},
		{tenancy.NewTemporaryKeyID(other.ID), both, true},
	} {
		err := one.Revoke(t.Context(), c.token, end, c.by)
		if (err == nil) != c.ok || one.Revoked(c.token) != c.ok ||
			!c.ok && (!isCode(err, errcode.TooManyRequests) || !strings.Contains(err.Error(), "delete the access key")) {
			t.Errorf("%s: %v", c.token, err)
		}
	}
	assumeRevoked(one, full.ID, tenancy.Identity{Subject: "dave"}, revocationReserve, end)
	if err := one.Revoke(t.Context(), "beyond-the-reserve", end, bob); !isCode(err, errcode.TooManyRequests) {
		t.Errorf("beyond the reserve: %v", err)
	}
	k, _ := mustCreate(t, one, full, roles(tenancy.Viewer))
	must(t, one.Delete(t.Context(), full.ID, k.ID))

	for _, stored := range []bool{true, false} { // a record outlasts its token
		s.pass(time.Hour + time.Minute)
		mustScan(t, one)
		if err := one.Revoke(t.Context(), "later", s.now().Add(time.Hour), alice); (err != nil) != stored {
			t.Errorf("records are stored: %t; error: %v", stored, err)
		}
	}
}

func TestTombstonesLimitOnlyTheCreationOfKeys(t *testing.T) {
	s := newService()
	one, two := s.open(t, 0, nil), s.open(t, 1, nil)
	p := enginetest.NewProject()
	for i := range maxTombstones - 1 {
		one.learn(kv.Record{Key: fmt.Sprint(kindKey, i), Note: string(p.ID), Revision: 1, Ends: s.now().Add(markTTL)})
	}
	first, _ := mustCreate(t, one, p, roles(tenancy.Viewer))
	second, _ := mustCreate(t, one, p, roles(tenancy.Viewer))
	must(t, two.Delete(t.Context(), p.ID, first.ID))
	if _, _, err := one.Create(t.Context(), p, manager(p.ID), roles(tenancy.Viewer)); !isCode(err, errcode.TooManyRequests) {
		t.Errorf("create: %v", err)
	}
	_, _, err := one.Rotate(t.Context(), p.ID, second.ID, manager(p.ID), 0, "")
	must(t, err)
	must(t, one.DeleteAll(t.Context(), p.ID))
	mustCreate(t, one, enginetest.NewProject(), roles(tenancy.Viewer))
	s.pass(markTTL + time.Minute)
	mustCreate(t, one, p, roles(tenancy.Viewer))
}

func TestLastUseIsRemovedWithItsKey(t *testing.T) {
	store, p := newService().open(t, 0, nil), enginetest.NewProject()
	kept, _ := mustCreate(t, store, p, roles(tenancy.Viewer))
	deleted, _ := mustCreate(t, store, p, roles(tenancy.Viewer))
	store.Used(kept.ID)
	store.Used(deleted.ID)
	must(t, store.flushUsage(t.Context()))
	_, err := store.bucket.Overwrite(t.Context(), kindUsed+"DELETEDLONGAGO", []byte("1000"), usageTTL)
	must(t, err)
	must(t, store.Delete(t.Context(), p.ID, deleted.ID))
	enginetest.Wait(t, func() string {
		for id, want := range map[string]bool{kept.ID: true, deleted.ID: false, "DELETEDLONGAGO": false} {
			if i, err := store.bucket.Get(t.Context(), kindUsed+id); err != nil || (i.Value != nil) != want {
				return fmt.Sprintf("last use of %s: %q, %v", id, i.Value, err)
			}
		}
		return ""
	})
}

func TestABucketThatAnEarlierVersionFilledOpensWhole(t *testing.T) {
	s, p := newService(), enginetest.NewProject()
	conn, earlier := cluster.ConnVia(t, 0, s.account), bucket()
	earlier.MaxBytes = 2 << 20 // more records than one project may now have
	_, err := kv.Open(t.Context(), conn, earlier)
	must(t, err)
	js, err := jetstream.New(conn, jetstream.WithPublishAsyncTimeout(time.Minute))
	must(t, err)
	end := s.now().Add(time.Hour)
	data := jsclient.JSON(revocation{Until: end, By: callerOf(manager(p.ID))})
	var stored []string
	for sent, full := 0, false; !full; {
		batch := make(map[string]jetstream.PubAckFuture)
		for ; len(batch) < 500; sent++ {
			id := fmt.Sprintf("%036d", sent)
			batch[id], err = js.PublishAsync("$KV.credentials."+kindRevoked+id, data, jetstream.WithMsgTTL(2*time.Hour))
			must(t, err)
		}
		for id, ack := range batch {
			select {
			case <-ack.Ok():
				stored = append(stored, id)
			case err := <-ack.Err():
				if full = jsclient.Code(err) == jsclient.CodeStoreFailed; !full {
					t.Fatal(err)
				}
			}
		}
	}

	began := time.Now()
	store := s.open(t, 1, nil)
	t.Logf("opened %d records in %s", len(stored), time.Since(began))
	for _, id := range stored {
		if !store.Revoked(id) {
			t.Fatalf("token %s is valid again", id)
		}
	}
	old, err := kv.Open(t.Context(), conn, earlier) // as a node of that version does when it restarts
	must(t, err)
	must(t, store.Revoke(t.Context(), "another", end, manager(p.ID)))
	k, _ := mustCreate(t, store, p, roles(tenancy.Viewer))
	must(t, store.Delete(t.Context(), p.ID, k.ID))
	if i, err := old.Get(t.Context(), kindKey+k.ID); err != nil || i.Value != nil {
		t.Errorf("the deleted key reads as %q, %v", i.Value, err)
	}
}

func TestTheMirrorIsChargedToItsProjects(t *testing.T) {
	s, memory := newService(), tenancy.NewMemoryLedger(1<<30)
	store := s.open(t, 0, func(o *Options) { o.Memory = memory })
	p, other := enginetest.NewProject(), enginetest.NewProject()
	heldAfter := func(d time.Duration) int64 {
		s.pass(d)
		mustScan(t, store)
		return memory.Account(p.ID).Held(tenancy.MemoryStorage)
	}
	mustCreate(t, store, p, roles(tenancy.Viewer))
	key := heldAfter(pruneEvery)
	if key == 0 {
		t.Error("a key is not charged")
	}
	assumeRevoked(store, p.ID, manager(p.ID), 100, s.now().Add(time.Hour))
	assumeRevoked(store, other.ID, manager(other.ID), 7, s.now().Add(time.Hour))
	store.learn(kv.Record{Key: kindKey + "deleted", Note: string(p.ID), Revision: 1, Ends: s.now().Add(markTTL)})
	if got := heldAfter(pruneEvery) - key; got != 101*512 {
		t.Errorf("100 revocations and a tombstone are charged %d bytes", got)
	}
	if got := heldAfter(markTTL); got != key || len(memory.Charges()) != 1 {
		t.Errorf("after they have expired, the charges are %v, want only %d bytes", memory.Charges(), key)
	}
}
