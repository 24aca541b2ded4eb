package middleware

import (
	"net/netip"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"dms/tenancy"
)

func TestAProjectEvictsOnlyItsOwnVerifiedClients(t *testing.T) {
	v, source, now := newVerifiedClients(), netip.MustParsePrefix("192.0.2.1/32"), time.Now()
	v.add(source, Token("quiet"), "quiet", now)
	for i := range maxVerified {
		v.add(source, Token(strconv.Itoa(i)), "noisy", now)
	}
	for token, want := range map[string]bool{"quiet": true, "0": false, "1": true} {
		if got := v.exempt(source, Token(token), now); got != want {
			t.Errorf("token %s is exempt: %v", token, got)
		}
	}
}

func TestStalledUploadsAreClosedFirstAndThenLargeOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newUploads(0, 0)
		start := func(declared int64) *upload {
			u := &upload{declared: declared, cancel: func() {}}
			s.grow(t.Context(), u, minUploads/3)
			return u
		}
		stalled := start(-1)
		<-time.After(2 * stalledAfter)
		small, large, growing := start(-1), start(minUploads), start(-1)
		if !stalled.closed || large.closed {
			t.Fatal("the stalled upload was not closed first")
		}
		grown := make(chan bool, 1)
		go func() { grown <- s.grow(t.Context(), growing, 1) }()
		if synctest.Wait(); len(grown) > 0 {
			t.Error("an upload grew before the closed ones had released their memory")
		}
		if s.end(stalled) || s.end(large) || !<-grown || !s.end(small) || !s.end(growing) {
			t.Error("the wrong uploads were closed")
		}
		if s.held != 0 || s.closing != 0 || len(s.open)+len(s.bySource) != 0 {
			t.Errorf("%d and %d bytes are still counted", s.held, s.closing)
		}
	})
}

func TestAFullPoolHasAReserveForOtherProjects(t *testing.T) {
	p := newPools(Capacity{}, Limits{})[Admin]
	for i, want := range []int{96, 32, 4, 4, 4, 4, 4, 4, 4, 4, 0} {
		admitted := 0
		for p.enter(tenancy.ProjectID(strconv.Itoa(i)), time.Now()) == nil {
			admitted++
		}
		if admitted != want {
			t.Errorf("project %d got %d slots, want %d", i, admitted, want)
		}
	}
}
