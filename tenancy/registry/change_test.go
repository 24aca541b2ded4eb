package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/tenancy"
	"dms/tenancy/base/stored"
	"dms/tenancy/base/stored/storedtest"

	"github.com/google/go-cmp/cmp"
)

func TestStorageThatCannotBeMadeIsTriedAgain(t *testing.T) {
	s := newService()
	one, two := s.open(t, 0, nil), s.open(t, 1, nil)
	s.storage.set(func(s *storage) { s.fail = errBroken })
	id := newID()
	if _, err := one.Admit(t.Context(), id, "demo"); !errors.Is(err, errBroken) || !errors.Is(err, tenancy.ErrUnavailable) {
		t.Fatalf("got %v, want errBroken and ErrUnavailable", err)
	}
	if _, err := one.Project(id); !errors.Is(err, tenancy.ErrNoProject) {
		t.Errorf("a project without storage: got %v, want ErrNoProject", err)
	}
	s.storage.set(func(s *storage) { s.fail = nil })
	// Any node goes on with it, even one that makes no projects of its own.
	two.opts.AutoProvision = false
	if got := mustAdmit(t, two, id); got.Name != "demo" {
		t.Errorf("got %+v", got)
	}
	if got := s.storage.limits(id); got != small() {
		t.Errorf("storage has %+v", got)
	}
}

func TestOldLimitsHoldUntilNewOnesDo(t *testing.T) {
	s := newService()
	r := s.open(t, 0, nil)
	p := mustAdmit(t, r, newID())
	wider := p
	wider.Limits.Queues = 100
	s.storage.set(func(s *storage) { s.fail = errBroken })
	if err := r.Put(t.Context(), wider); !errors.Is(err, errBroken) {
		t.Fatalf("got %v, want errBroken", err)
	}
	if got := mustAdmit(t, r, p.ID); got.Limits != p.Limits {
		t.Errorf("limits are %+v, want the old ones", got.Limits)
	}
	if err := r.Resume(t.Context()); !errors.Is(err, errBroken) {
		t.Errorf("resume while broken: got %v", err)
	}
	s.storage.set(func(s *storage) { s.fail = nil })
	other := s.open(t, 1, nil)
	if err := other.Resume(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i, node := range []*Registry{r, other} {
		mustScan(t, node)
		if got := mustAdmit(t, node, p.ID); got.Limits != wider.Limits {
			t.Errorf("node %d: limits are %+v, want the new ones", i, got.Limits)
		}
	}
	if got := s.storage.limits(p.ID); got != wider.Limits {
		t.Errorf("storage has %+v", got)
	}
}

func TestDeletionIsTakenUpAgain(t *testing.T) {
	s := newService()
	r := s.open(t, 0, nil)
	kept, gone := mustAdmit(t, r, newID()), mustAdmit(t, r, newID())
	s.storage.set(func(s *storage) { s.fail = errBroken })
	if err := r.Delete(t.Context(), gone.ID); !errors.Is(err, errBroken) {
		t.Fatalf("got %v, want errBroken", err)
	}
	// From the first step of the deletion on nobody gets in, and it is not made anew.
	for i, node := range []*Registry{r, s.open(t, 1, nil)} {
		if _, err := node.Admit(t.Context(), gone.ID, ""); !errors.Is(err, tenancy.ErrNoProject) {
			t.Errorf("node %d: got %v, want ErrNoProject", i, err)
		}
		if err := node.Put(t.Context(), gone); !errors.Is(err, tenancy.ErrNoProject) {
			t.Errorf("node %d: put: got %v, want ErrNoProject", i, err)
		}
	}
	s.storage.set(func(s *storage) { s.fail = nil })
	if err := s.open(t, 2, nil).Resume(t.Context()); err != nil {
		t.Fatal(err)
	}
	mustScan(t, r)
	if diff := cmp.Diff([]tenancy.Project{kept}, r.All()); diff != "" {
		t.Errorf("projects (-want +got):\n%s", diff)
	}
	if _, created := s.storage.count(); created != 1 {
		t.Errorf("there is storage of %d projects, want 1", created)
	}
	if err := r.Delete(t.Context(), gone.ID); err != nil {
		t.Errorf("delete what is gone: %v", err)
	}
	if err := r.Delete(t.Context(), newID()); err != nil {
		t.Errorf("delete what never was: %v", err)
	}
	mustAdmit(t, r, gone.ID)
}

func TestADeletionGoesOnUntilItIsDone(t *testing.T) {
	s := newService()
	r := s.open(t, 0, nil)
	p := mustAdmit(t, r, newID())
	s.storage.set(func(s *storage) { s.fail = errBroken })
	if err := r.Delete(t.Context(), p.ID); !errors.Is(err, errBroken) {
		t.Fatalf("got %v, want errBroken", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var nodes sync.WaitGroup
	defer nodes.Wait()
	defer cancel()
	for i := range 2 {
		node := s.open(t, i, nil)
		nodes.Go(func() { node.finish(ctx, 10*time.Millisecond, 50*time.Millisecond) })
	}
	before := mustRead(t, r, p.ID).revision
	enginetest.Wait(t, func() string {
		if now := mustRead(t, r, p.ID).revision; now < before+4 {
			return "nobody tries again while it fails"
		}
		return ""
	})
	s.storage.set(func(s *storage) { s.fail = nil })
	enginetest.Wait(t, func() string {
		if e := mustRead(t, r, p.ID); e.rec != nil {
			return fmt.Sprintf("the record is still there: %+v", *e.rec)
		}
		return ""
	})
	if _, created := s.storage.count(); created != 0 {
		t.Errorf("there is storage of %d projects, want none", created)
	}
}

// A node that takes up a deletion may be so late that another one has finished it, and the
// project was made anew.
func TestADeletionThatIsTakenUpLateLeavesWhatWasMadeAnew(t *testing.T) {
	s := newService()
	late, other := s.open(t, 0, nil), s.open(t, 1, nil)
	id := mustAdmit(t, late, newID()).ID
	s.storage.set(func(s *storage) { s.fail = errBroken })
	if err := late.Delete(t.Context(), id); !errors.Is(err, errBroken) {
		t.Fatalf("got %v, want errBroken", err)
	}
	s.storage.set(func(s *storage) { s.fail = nil })
	goOn, err := late.locks.Take(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	resumed := make(chan error, 1)
	go func() { resumed <- late.Resume(t.Context()) }()
	enginetest.Wait(t, func() string {
		if late.locks.Users(id) < 2 {
			return "nobody takes up the deletion"
		}
		return ""
	})
	if err := other.Delete(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	mustAdmit(t, other, id)
	goOn()
	if err := <-resumed; err != nil {
		t.Error(err)
	}
	if e := mustRead(t, other, id); !e.usable() {
		t.Errorf("the new project is gone: %+v", e.rec)
	}
	if _, created := s.storage.count(); created != 1 {
		t.Errorf("there is storage of %d projects, want 1", created)
	}
}

func mustRead(t *testing.T, r *Registry, id tenancy.ProjectID) entry {
	t.Helper()
	e, err := r.read(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func TestNodesThatDeleteTheSameProject(t *testing.T) {
	s := newService()
	nodes := []*Registry{s.open(t, 0, nil), s.open(t, 1, nil), s.open(t, 2, nil)}
	id := mustAdmit(t, nodes[0], newID()).ID
	var wg sync.WaitGroup
	for i, r := range nodes {
		wg.Go(func() {
			if err := r.Delete(t.Context(), id); err != nil {
				t.Errorf("node %d: %v", i, err)
			}
		})
	}
	wg.Wait()
	if _, created := s.storage.count(); created != 0 {
		t.Errorf("there is storage of %d projects, want none", created)
	}
}

func TestNodesThatChangeTheSameProjectAgreeInTheEnd(t *testing.T) {
	s := newService()
	nodes := []*Registry{s.open(t, 0, nil), s.open(t, 1, nil)}
	p := mustAdmit(t, nodes[0], newID())
	var wg sync.WaitGroup
	for i := range 10 {
		wg.Go(func() {
			q := p
			q.Name, q.Limits.Queues = fmt.Sprint("change ", i), i+1
			if err := nodes[i%2].Put(t.Context(), q); err != nil {
				t.Errorf("change %d: %v", i, err)
			}
		})
	}
	wg.Wait()
	var got []tenancy.Project
	for i, r := range nodes {
		mustScan(t, r)
		e := r.get(p.ID)
		if !e.settled() {
			t.Errorf("node %d: something is left to do: %+v", i, e.rec)
		}
		got = append(got, mustAdmit(t, r, p.ID))
	}
	if got[0] != got[1] {
		t.Errorf("nodes differ: %+v, %+v", got[0], got[1])
	}
	if created := s.storage.limits(p.ID); created != got[0].Limits {
		t.Errorf("storage has %+v, the record %+v", created, got[0].Limits)
	}
	if want := fmt.Sprint("change ", got[0].Limits.Queues-1); got[0].Name != want {
		t.Errorf("two changes are mixed: %+v", got[0])
	}
}

func TestProjectWithoutRoomLeavesNothingBehind(t *testing.T) {
	s := newService()
	r := s.open(t, 0, func(o *Options) { o.TotalBytes = 2*footprint + footprint/2 })
	kept := []tenancy.Project{mustAdmit(t, r, newID()), mustAdmit(t, r, newID())}
	id := newID()
	for range 2 {
		if _, err := r.Admit(t.Context(), id, ""); !errors.Is(err, ErrFull) || errors.Is(err, tenancy.ErrUnavailable) {
			t.Fatalf("got %v, want ErrFull alone", err)
		}
	}
	if e := r.get(id); e.rec != nil {
		t.Errorf("its record is %+v", e.rec)
	}
	if _, created := s.storage.count(); created != 2 {
		t.Errorf("there is storage of %d projects, want 2", created)
	}
	// A project that is in use keeps what it has when there is no room for more.
	wider := kept[0]
	wider.Name, wider.Limits.StoredBytes = "wider", 1<<40
	if err := r.Put(t.Context(), wider); !errors.Is(err, ErrFull) {
		t.Fatalf("got %v, want ErrFull", err)
	}
	e := r.get(wider.ID)
	if got := mustAdmit(t, r, wider.ID); got != kept[0] || !e.settled() {
		t.Errorf("after a change that does not fit: %+v, %+v", got, e.rec)
	}
	// Deleting one makes room.
	if err := r.Delete(t.Context(), kept[1].ID); err != nil {
		t.Fatal(err)
	}
	mustAdmit(t, r, id)
}

func TestProjectsNeverPromiseMoreThanThereIs(t *testing.T) {
	s := newService()
	const room = 3
	var nodes []*Registry
	for i := range 3 {
		nodes = append(nodes, s.open(t, i, func(o *Options) { o.TotalBytes = room * footprint }))
	}
	var wg sync.WaitGroup
	for i := range 24 {
		wg.Go(func() {
			if _, err := nodes[i%3].Admit(t.Context(), newID(), ""); err != nil && !errors.Is(err, ErrFull) {
				t.Errorf("got %v, want nil or ErrFull", err)
			}
		})
	}
	wg.Wait()
	for i, r := range nodes {
		mustScan(t, r)
		if got := len(r.All()); got > room {
			t.Errorf("node %d: there are %d projects, room is for %d", i, got, room)
		}
		if used := r.Committed(); used > room*footprint {
			t.Errorf("node %d: projects may hold %d bytes, room is for %d", i, used, room*footprint)
		}
	}
	// All that were refused are out of the way of those that fit.
	for len(nodes[0].All()) < room {
		mustAdmit(t, nodes[0], newID())
	}
}

func TestWhatALaterVersionAddedIsKept(t *testing.T) {
	storedtest.Keeps(t, new(record))
	s := newService()
	r := s.open(t, 0, nil)
	p := tenancy.Project{ID: newID(), Name: "renamed", Limits: small()}
	text := `{"name":"x","limits":{"queues":1,"groups_per_queue":2,"stored_bytes":1048576,"later":4},` +
		`"applied":{"queues":1,"groups_per_queue":2,"stored_bytes":1048576,"later":3},"also":{"new":true}}`
	if _, err := r.bucket.Write(t.Context(), string(p.ID), []byte(text), 0, 0); err != nil {
		t.Fatal(err)
	}
	if err := r.Put(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	i, err := r.bucket.Get(t.Context(), string(p.ID))
	if err != nil {
		t.Fatal(err)
	}
	// This version has not applied what it does not know.
	want := fmt.Sprintf(`{"name":"renamed","limits":{"queues":3,"groups_per_queue":2,"stored_bytes":67108864,"later":4},`+
		`"applied":{"queues":3,"groups_per_queue":2,"stored_bytes":67108864,"later":3},"layout":%d,"created":"0001-01-01T00:00:00Z","delivery":true,"also":{"new":true}}`, tenancy.Layout)
	if string(i.Value) != want {
		t.Errorf("the record is\n%s, want\n%s", i.Value, want)
	}
}

func TestARecordThatCannotBeReadStopsItsProjectAlone(t *testing.T) {
	s := newService()
	before := s.open(t, 0, nil)
	whole, bad := mustAdmit(t, before, newID()), mustAdmit(t, before, newID())
	i, err := before.bucket.Overwrite(t.Context(), string(bad.ID), []byte(`{"limits":"of a later version"}`), 0)
	if err != nil {
		t.Fatal(err)
	}
	named := stored.NewUnreadable(slog.New(slog.DiscardHandler))
	r := s.open(t, 1, func(o *Options) { o.Unreadable = named })
	if got := mustAdmit(t, r, whole.ID); got != whole {
		t.Errorf("the other project is %+v, want %+v", got, whole)
	}
	mustAdmit(t, r, newID())
	if err := r.Resume(t.Context()); err != nil {
		t.Errorf("resume: %v", err)
	}
	if got, want := named.Records(), []string{"project " + string(bad.ID)}; !slices.Equal(got, want) {
		t.Errorf("named are %v, want %v", got, want)
	}
	_, admitted := r.Admit(t.Context(), bad.ID, "demo")
	_, shown := r.Project(bad.ID)
	for what, err := range map[string]error{
		"admit": admitted, "show": shown, "put": r.Put(t.Context(), bad), "create": r.Create(t.Context(), bad), "switch": r.SetBoundOnly(t.Context(), bad.ID, true),
	} {
		if !errors.Is(err, stored.ErrUnreadable) || !errors.Is(err, tenancy.ErrUnavailable) {
			t.Errorf("%s: %v, want ErrUnreadable and ErrUnavailable", what, err)
		}
	}
	if now, err := r.bucket.Get(t.Context(), string(bad.ID)); err != nil || now.Revision != i.Revision {
		t.Errorf("the record was written over: %+v, %v", now, err)
	}
	// It can be given up.
	if err := r.Delete(t.Context(), bad.ID); err != nil {
		t.Fatal(err)
	}
	if got := named.Records(); len(got) > 0 {
		t.Errorf("still named: %v", got)
	}
	mustAdmit(t, r, bad.ID)
}
