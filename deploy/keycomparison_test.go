package deploy

import (
	"strings"
	"testing"
)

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
	if own := report("1a 2a"); own.conflicts(sealingReport{Key: "2a"}) || !own.conflicts(sealingReport{Key: "2b"}) {
		t.Error("a node that reports only its active key must conflict exactly if that key is unknown")
	}
}
