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
