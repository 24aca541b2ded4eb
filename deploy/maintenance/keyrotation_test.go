package maintenance

import (
	"strings"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/tenancy"
)

func TestOlderKeysAreReleasedAfterAllNodesAgree(t *testing.T) {
	ttl := sealedFor(config.Default())
	s := KeyRotation{needed: ttl}
	begin := time.Now()
	reports := func(keys string) (all []sealingReport) {
		for _, k := range keys {
			all = append(all, sealingReport{Key: string(k)})
		}
		return all
	}
	for i, step := range []struct {
		reports     []sealingReport
		after       time.Duration
		agree, free bool
	}{
		{reports("211"), 0, false, false},
		{reports("22"), time.Hour, false, false}, // an earlier version does not respond
		{reports("222"), 2 * time.Hour, true, false},
		{reports("22"), 3 * time.Hour, false, false},
		{reports("222"), 2*time.Hour + ttl - 1, true, false},
		{reports("221"), 2*time.Hour + ttl, false, false}, // one node started with the old keys
		{reports("222"), 100 * time.Hour, true, false},
		{reports("222"), 100*time.Hour + ttl, true, true},
		{reports("212"), 200 * time.Hour, false, false},
	} {
		now := begin.Add(step.after)
		agree := s.agree(step.reports, "2", 3-len(step.reports), now)
		if agree {
			s.freed(true, now)
		}
		if agree != step.agree || s.free.Load() != step.free {
			t.Errorf("step %d: agreed %t, free %t, want %t and %t", i, agree, s.free.Load(), step.agree, step.free)
		}
	}
	s.agree(reports("222"), "2", 0, begin)
	if s.freed(false, begin.Add(2*ttl)) || s.free.Load() {
		t.Error("the older keys are free although a stored secret needs them")
	}
	if !s.freed(true, begin.Add(2*ttl)) || s.freed(true, begin.Add(2*ttl)) {
		t.Error("that they are free is not said once")
	}
}

func TestOlderKeysOutlastTokensAndSessions(t *testing.T) {
	for ttl, want := range map[time.Duration]time.Duration{
		time.Hour: 25 * time.Hour, 12 * time.Hour: 25 * time.Hour, // tokens live longer
		100 * time.Hour: 101 * time.Hour, 168 * time.Hour: 169 * time.Hour,
	} {
		c := config.Default()
		c.Console.SessionTTL = ttl
		s := KeyRotation{needed: sealedFor(c)}
		begin := time.Now()
		s.agree([]sealingReport{{Key: "2"}}, "2", 0, begin)
		if s.freed(true, begin.Add(want-1)) || !s.freed(true, begin.Add(want)) {
			t.Errorf("with sessions of %s the older keys are needed for %s, want %s", ttl, s.needed, want)
		}
	}
}

func TestOlderSealingKeysOutlastConfirmationTokens(t *testing.T) {
	without, with := confirmationsSealedFor([]tenancy.Project{{}}), confirmationsSealedFor([]tenancy.Project{{}, {PubSub: true}})
	if without != 0 || with != 49*time.Hour {
		t.Errorf("got %v without HTTP delivery, and %v with it", without, with)
	}
}

func TestOnlyAWrongRotationIsAKeyConflict(t *testing.T) {
	// A key is its ID and a letter for its secret. The first key is active.
	report := func(keys string) sealingReport {
		r := sealingReport{Opens: strings.Fields(keys), Fingerprints: make(map[string]string)}
		for _, k := range r.Opens {
			r.Fingerprints[k[:1]] = k
		}
		r.Key = r.Opens[0]
		return r
	}
	for _, tt := range []struct {
		name, a, b string
		want       bool
	}{
		{"equal", "1a", "1a", false},
		{"adding a key", "1a 2a", "1a", false},
		{"activating it", "2a 1a", "1a 2a", false},
		{"removing the old key", "2a", "2a 1a", false},
		{"added on each node", "1a 2a", "1a 2b", true},
		{"activated on each node", "2a 1a", "2b 1a", true},
		{"activated before it was copied", "2a 1a", "1a", true},
		{"removed while it is in use", "2a", "1a 2a", true},
	} {
		a, b := report(tt.a), report(tt.b)
		if a.conflicts(b) != tt.want || b.conflicts(a) != tt.want {
			t.Errorf("%s: %t and %t, want %t", tt.name, a.conflicts(b), b.conflicts(a), tt.want)
		}
	}
}
