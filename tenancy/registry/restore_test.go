package registry

import (
	"context"
	"errors"
	"testing"

	"dms/tenancy"
)

func restoreAs(p tenancy.Project) Restore {
	return Restore{Plan: func(context.Context, RestoreTarget) (tenancy.Project, Kept, error) { return p, Kept{}, nil }}
}

func restoring(t *testing.T, r *Registry, id tenancy.ProjectID) bool {
	t.Helper()
	_, restoring, err := r.RestoreState(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return restoring
}

func TestNobodyUsesAProjectThatIsBeingRestored(t *testing.T) {
	s := newService()
	one, two := s.open(t, 0, nil), s.open(t, 1, nil)
	p := tenancy.Project{ID: newID(), Name: "shop", Limits: small(), BoundOnly: true}
	mustAdmit(t, two, p.ID) // callers come before the restore begins
	if err := one.StartRestore(t.Context(), p.ID, restoreAs(p)); err != nil {
		t.Fatal(err)
	}
	for i, r := range []*Registry{one, two} {
		if _, err := r.Admit(t.Context(), p.ID, ""); !errors.Is(err, tenancy.ErrUnavailable) || !errors.Is(err, ErrRestoring) {
			t.Errorf("node %d admits callers: %v", i, err)
		}
		if err := r.Put(t.Context(), p); !errors.Is(err, ErrRestoring) {
			t.Errorf("node %d changes the project: %v", i, err)
		}
		if err := r.Resume(t.Context()); err != nil || !restoring(t, r, p.ID) || len(r.All()) > 0 {
			t.Errorf("node %d ends the restore: %v", i, err)
		}
	}
	if err := two.StartRestore(t.Context(), p.ID, restoreAs(p)); err != nil { // the first attempt was interrupted
		t.Fatal(err)
	}
	for range 2 {
		if err := two.EndRestore(t.Context(), p.ID); err != nil {
			t.Fatal(err)
		}
	}
	mustScan(t, one)
	if got, err := one.Project(p.ID); err != nil || got != p {
		t.Errorf("the project is %+v, %v; want %+v", got, err, p)
	}
}

func TestARestoreThatIsGivenUpCanBeDeleted(t *testing.T) {
	s := newService()
	r := s.open(t, 0, nil)
	p := tenancy.Project{ID: newID(), Limits: small()}
	if err := r.StartRestore(t.Context(), p.ID, restoreAs(p)); err != nil {
		t.Fatal(err)
	}
	if err := r.Delete(t.Context(), p.ID); err != nil {
		t.Fatal(err)
	}
	if err := r.EndRestore(t.Context(), p.ID); !errors.Is(err, tenancy.ErrNoProject) {
		t.Errorf("the restore of a deleted project ends with %v", err)
	}
	p.Limits.StoredBytes = 1 << 50
	if err := r.StartRestore(t.Context(), p.ID, restoreAs(p)); !errors.Is(err, ErrFull) {
		t.Errorf("a project is restored that has no room: %v", err)
	}
	if restoring(t, r, p.ID) {
		t.Error("the project without room is there")
	}
}

func TestAnUnconfirmedRestoreReopensTheProject(t *testing.T) {
	r, id, inUse := newService().open(t, 0, nil), newID(), errors.New("a queue was created")
	mustAdmit(t, r, id)
	before, _ := r.Project(id)
	err := r.StartRestore(t.Context(), id, Restore{
		Plan: func(context.Context, RestoreTarget) (tenancy.Project, Kept, error) {
			return tenancy.Project{ID: id, Name: "other", Limits: small()}, Kept{}, nil
		},
		Confirm: func(context.Context) error { return inUse },
	})
	if after, closed := r.Project(id); !errors.Is(err, inUse) || closed != nil || after != before {
		t.Errorf("after %v the project is %+v, %v; want %+v", err, after, closed, before)
	}
}
