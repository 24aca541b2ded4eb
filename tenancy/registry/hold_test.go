package registry

import (
	"testing"

	"dms/tenancy"
)

func TestHoldAllIncludesAnUnfinishedRestore(t *testing.T) {
	s := newService()
	one, two := s.open(t, 0, nil), s.open(t, 1, nil)
	inUse, restoring := newID(), tenancy.Project{ID: newID(), Limits: small()}
	mustAdmit(t, two, inUse)
	if err := two.StartRestore(t.Context(), restoring.ID, restoreAs(restoring)); err != nil {
		t.Fatal(err)
	}
	if n, err := one.HoldAll(t.Context()); n != 2 || err != nil {
		t.Fatalf("held %d projects, want 2: %v", n, err)
	}
	if err := two.EndRestore(t.Context(), restoring.ID); err != nil {
		t.Fatal(err)
	}
	mustScan(t, two)
	for _, id := range []tenancy.ProjectID{inUse, restoring.ID} {
		if !two.Status(id).Held {
			t.Errorf("project %s is not held", id)
		}
	}
}
