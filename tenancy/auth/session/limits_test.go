package session_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/tenancy"
	"dms/tenancy/auth/session"
	"dms/tenancy/base/testkit"
)

func TestLiveSessionsAreBounded(t *testing.T) {
	account, clock := enginetest.NewProject().ID, testkit.NewClock(time.Now())
	nodes := []*session.Store{open(t, account, 0, clock), open(t, account, 1, clock)}
	signIn := func(n int, project tenancy.ProjectID, owner string, kib int) (secrets []string) {
		for i := range n {
			clock.Advance(time.Second)
			secret, err := nodes[i%2].Start(t.Context(), tenancy.Session{Project: project, Owner: owner, Access: strings.Repeat("x", max(kib-1, 0)<<10)})
			if err != nil {
				t.Error(err)
			}
			secrets = append(secrets, secret)
		}
		return secrets
	}
	wantLive := func(what string, want int, secrets ...string) {
		t.Helper()
		clock.Advance(3 * time.Second) // beyond the nodes' caches
		got := 0
		for _, secret := range secrets {
			if _, err := nodes[0].Find(t.Context(), secret); err == nil {
				got++
			}
		}
		if got != want {
			t.Errorf("%s: %d sessions are live, want %d", what, got, want)
		}
	}
	bystander := signIn(1, "other", "key", 1)

	manager, script := signIn(1, "count", "manager", 1), signIn(32, "count", "script", 1)
	clock.Advance(time.Minute)
	nodes[0].Use(t.Context(), script[0], find(t, nodes[0], script[0]))
	if err := nodes[1].Stop(t.Context(), script[31]); err != nil {
		t.Fatal(err)
	}
	script = append(script, signIn(2, "count", "script", 1)...)
	wantLive("one key", 32, script...)
	wantLive("its least recently used session", 0, script[1])
	wantLive("its oldest session, which is in use", 1, script[0])
	wantLive("another key", 1, manager...)

	var wg sync.WaitGroup
	racing := make([][]string, 4)
	for i := range racing {
		wg.Go(func() { racing[i] = signIn(2, "race", "script", 50) })
	}
	wg.Wait()
	wantLive("concurrent sign-ins of 50 KiB", 5, append(append(racing[0], racing[1]...), append(racing[2], racing[3]...)...)...)

	grown := signIn(5, "growth", "user", 1)
	for _, secret := range grown {
		clock.Advance(time.Second)
		_, err := nodes[0].Change(t.Context(), secret, func(one tenancy.Session) (tenancy.Session, error) {
			one.Access = strings.Repeat("x", 59<<10)
			return one, nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	wantLive("sessions that a refresh has grown to 60 KiB", 4, grown...)

	for _, c := range []struct {
		project                 tenancy.ProjectID
		owners, each, kib, want int
	}{{"bytes", 5, 5, 50, 20}, {"many", 9, 29, 1, 255}} {
		light := signIn(1, c.project, "manager", 1)
		var all []string
		for i := range c.owners {
			all = append(all, signIn(c.each, c.project, fmt.Sprint("key", i), c.kib)...)
		}
		wantLive("project "+string(c.project), c.want, all...)
		wantLive("the smallest holder in project "+string(c.project), 1, light...)
	}
	wantLive("another project", 1, bystander...)
}
