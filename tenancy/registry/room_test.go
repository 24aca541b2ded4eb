package registry

import (
	"errors"
	"testing"

	"dms/tenancy"
)

func TestOvercommitLimitsOnlyGrowth(t *testing.T) {
	t.Parallel()
	s, id := newService(), newID()
	r := s.open(t, 0, func(o *Options) { o.TotalBytes, o.Overcommit = footprint, 2 })
	p := mustAdmit(t, r, id)
	p.Limits.StoredBytes++
	if err := r.Put(t.Context(), p); !errors.Is(err, ErrFull) {
		t.Errorf("one quota above the disk: got %v, want ErrFull", err)
	}
	mustAdmit(t, r, newID())
	if _, err := r.Admit(t.Context(), newID(), ""); !errors.Is(err, ErrFull) {
		t.Errorf("third project: got %v, want ErrFull", err)
	}
	strict := s.open(t, 1, func(o *Options) { o.TotalBytes = footprint })
	p.Limits.StoredBytes, p.Limits.Queues = 1<<20, 100
	if err := strict.Put(t.Context(), p); err != nil {
		t.Errorf("lower a quota while the sum is too high: %v", err)
	}
}

func TestListedProjectsAreCreatedBoundOnly(t *testing.T) {
	t.Parallel()
	admitted, created := newID(), newID()
	r := newService().open(t, 0, func(o *Options) { o.BoundOnly = map[tenancy.ProjectID]bool{admitted: true, created: true} })
	if err := r.Create(t.Context(), tenancy.Project{ID: created, Limits: small()}); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[tenancy.ProjectID]bool{admitted: true, created: true, newID(): false} {
		if got := mustAdmit(t, r, id).BoundOnly; got != want {
			t.Errorf("project %s: BoundOnly is %v, want %v", id, got, want)
		}
	}
}

func TestRoomThatAnotherNodeFreesIsUsableAtOnce(t *testing.T) {
	t.Parallel()
	s := newService()
	oneProject := func(o *Options) { o.TotalBytes = footprint }
	a, b := s.open(t, 0, oneProject), s.open(t, 1, oneProject)
	first := mustAdmit(t, a, newID())
	if _, err := b.Admit(t.Context(), newID(), ""); !errors.Is(err, ErrFull) {
		t.Fatalf("second project: got %v, want ErrFull", err)
	}
	if err := a.Delete(t.Context(), first.ID); err != nil {
		t.Fatal(err)
	}
	if err := b.Create(t.Context(), first); err != nil { // the ID is free too
		t.Fatalf("after a deletion: %v", err)
	}

	oneAndSmall := func(o *Options) { o.TotalBytes = footprint + tenancy.Limits{StoredBytes: 1 << 20}.Footprint() }
	a, b = s.open(t, 0, oneAndSmall), s.open(t, 1, oneAndSmall)
	second := tenancy.Project{ID: newID(), Limits: first.Limits}
	if err := b.Create(t.Context(), second); !errors.Is(err, ErrFull) {
		t.Fatalf("second project: got %v, want ErrFull", err)
	}
	first.Limits.StoredBytes = 1 << 20
	if err := errors.Join(a.Put(t.Context(), first), b.Create(t.Context(), second)); err != nil {
		t.Errorf("after lowering a quota: %v", err)
	}
}
