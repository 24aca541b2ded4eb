package registry

import (
	"errors"
	"testing"

	"dms/tenancy"
)

func TestAccountNumbersAreNotReused(t *testing.T) {
	s, first, second := newService(), newID(), newID()
	collide := func(o *Options) {
		o.AccountOf = func(id tenancy.ProjectID) string {
			if id == first || id == second {
				return "111122223333"
			}
			return string(id)
		}
	}
	expect := func(when string, r *Registry, want tenancy.ProjectID) {
		t.Helper()
		if _, err := r.Admit(t.Context(), second, ""); !errors.Is(err, tenancy.ErrNoProject) {
			t.Errorf("%s: a second project with the number is admitted: %v", when, err)
		}
		if got := r.OfAccount("111122223333"); got != want {
			t.Errorf("%s: the number means %q, want %q", when, got, want)
		}
	}
	r, other := s.open(t, 0, collide), s.open(t, 1, collide)
	mustAdmit(t, r, first)
	expect("on another node", other, first)
	if err := r.Delete(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	expect("after a deletion and a restart", s.open(t, 2, collide), "")
	mustAdmit(t, r, first)
	expect("after the project was recreated", r, first)
}
