package keystore

import (
	"strings"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

func TestAnExpiringSecretCannotTakeOverALongerLivedKey(t *testing.T) {
	s := newService()
	store, p, ctx := s.open(t, 0, nil), enginetest.NewProject(), t.Context()
	soon := s.now().Add(time.Hour).UTC().Truncate(time.Second)
	key := func(role tenancy.Role, expires time.Time) tenancy.Identity {
		n := roles(role)
		n.Expires = expires
		k, secret := mustCreate(t, store, p, n)
		id, _ := opens(t, store, s.now, k.ID, secret)
		return id
	}
	expiring, permanent, replaced := key(tenancy.Manager, soon), key(tenancy.Manager, time.Time{}), key(tenancy.Manager, time.Time{})
	if _, _, err := store.Rotate(ctx, p.ID, replaced.KeyID, permanent, time.Hour, ""); err != nil {
		t.Fatal(err)
	}
	rotate := func(by tenancy.Identity, id string) error {
		_, _, err := store.Rotate(ctx, p.ID, id, by, MaxOverlap, "")
		return err
	}
	change := func(c tenancy.KeyChange) func(tenancy.Identity, string) error {
		return func(by tenancy.Identity, id string) error {
			_, err := store.Change(ctx, p.ID, id, by, c)
			return err
		}
	}
	wider, narrower := roles(tenancy.Manager).KeyScope, roles(tenancy.Viewer).KeyScope
	producer := func(expires time.Time) string { return key(tenancy.Producer, expires).KeyID }
	temporary := manager(p.ID)
	temporary.Session = &tenancy.RoleSession{Expires: soon}
	for _, c := range []struct {
		name    string
		by      tenancy.Identity
		act     func(tenancy.Identity, string) error
		key     string
		allowed bool
	}{
		{"rotate a permanent key", expiring, rotate, producer(time.Time{}), false},
		{"rotate a later key", expiring, rotate, producer(soon.Add(time.Second)), false},
		{"rotate a key with the same expiry", expiring, rotate, producer(soon), true},
		{"rotate the own key with its old secret", replaced, rotate, replaced.KeyID, false},
		{"rotate with a permanent key", permanent, rotate, producer(time.Time{}), true},
		{"rotate with temporary credentials", temporary, rotate, producer(time.Time{}), false},
		{"rotate as a user", manager(p.ID), rotate, producer(time.Time{}), true},
		{"widen a permanent key", expiring, change(tenancy.KeyChange{Scope: &wider}), producer(time.Time{}), false},
		{"widen with an old secret", replaced, change(tenancy.KeyChange{Scope: &wider}), producer(time.Time{}), false},
		{"widen and shorten a permanent key", expiring, change(tenancy.KeyChange{Scope: &wider, Expires: &soon}), producer(time.Time{}), true},
		{"narrow a permanent key", expiring, change(tenancy.KeyChange{Scope: &narrower}), producer(time.Time{}), true},
		{"describe a permanent key", expiring, change(tenancy.KeyChange{Description: new("x")}), producer(time.Time{}), true},
		{"rotate the own key", expiring, rotate, expiring.KeyID, true},
	} {
		if err := c.act(c.by, c.key); c.allowed && err != nil || !c.allowed && !isCode(err, errcode.AccessDenied) {
			t.Errorf("%s: got %v, want allowed = %t", c.name, err, c.allowed)
		}
	}
}

func TestARepeatedRequestCreatesNoSecondKey(t *testing.T) {
	s := newService()
	one, two, p := s.open(t, 0, nil), s.open(t, 1, nil), enginetest.NewProject()
	n := roles(tenancy.Viewer)
	n.Request = "r"
	first, secret := mustCreate(t, one, p, n)
	if again, same := mustCreate(t, two, p, n); again.ID != first.ID || same != secret {
		t.Errorf("the repetition got the key %s, want %s with the same secret", again.ID, first.ID)
	}
	other := manager(p.ID)
	other.Subject += "2"
	if k, _, err := one.Create(t.Context(), p, other, n); err != nil || k.ID == first.ID {
		t.Errorf("another caller got the key %s, %v", k.ID, err)
	}
	s.pass(tenancy.RetryWindow)
	if _, late, err := one.Create(t.Context(), p, manager(p.ID), n); late != "" || !isCode(err, errcode.KeyReused) {
		t.Errorf("a late repetition: %v", err)
	}
}

func TestRemovingAnExpiryNeverBringsItForward(t *testing.T) {
	s := newService()
	store, p := s.open(t, 0, nil), enginetest.NewProject()
	n := roles(tenancy.Viewer)
	n.Expires = s.now().Add(1000 * time.Hour).UTC().Truncate(time.Second)
	k, _ := mustCreate(t, store, p, n)
	temporary := manager(p.ID)
	temporary.Session = &tenancy.RoleSession{Expires: s.now().Add(time.Hour)}
	changed, err := store.Change(t.Context(), p.ID, k.ID, temporary, tenancy.KeyChange{Expires: new(time.Time)})
	if err != nil || !changed.Expires.Equal(n.Expires) {
		t.Errorf("got %v and %v, want %v", changed.Expires, err, n.Expires)
	}
}

func TestExtendingAKeyDoesNotReviveItsFormerSecret(t *testing.T) {
	for _, steps := range []string{"shorten expire rotate extend", "shorten rotate expire extend", "rotate shorten expire extend", "shorten rotate extend expire"} {
		s := newService()
		store, p := s.open(t, 0, nil), enginetest.NewProject()
		k, former := mustCreate(t, store, p, roles(tenancy.Producer))
		current := former
		for step := range strings.FieldsSeq(steps) {
			var err error
			switch step {
			case "shorten":
				_, err = store.Change(t.Context(), p.ID, k.ID, manager(p.ID), tenancy.KeyChange{Expires: new(s.now().Add(time.Minute))})
			case "extend":
				_, err = store.Change(t.Context(), p.ID, k.ID, manager(p.ID), tenancy.KeyChange{Expires: new(s.now().Add(48 * time.Hour))})
			case "rotate":
				_, current, err = store.Rotate(t.Context(), p.ID, k.ID, manager(p.ID), 24*time.Hour, "")
			case "expire":
				s.pass(2 * time.Minute)
			}
			if err != nil {
				t.Fatalf("%s: %s: %v", steps, step, err)
			}
		}
		if _, ok := opens(t, store, s.now, k.ID, former); ok {
			t.Errorf("%s: the former secret is accepted", steps)
		}
		if _, ok := opens(t, store, s.now, k.ID, current); !ok {
			t.Errorf("%s: the current secret is rejected", steps)
		}
	}
}
