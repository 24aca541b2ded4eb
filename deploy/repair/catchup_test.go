package repair

import (
	"testing"
	"time"

	"dms/deploy/engine"
)

func TestOnlyManyExpiredIDsJustifyARestart(t *testing.T) {
	copied := func(n uint64, age time.Duration) []engine.CatchUp {
		return []engine.CatchUp{{Stream: "q_1", Copied: n, Reached: time.Now().Add(-age)}}
	}
	for name, c := range map[string]struct {
		atRestart, now []engine.CatchUp
		want           bool
	}{
		"no catch-up":     {nil, nil, false},
		"expired IDs":     {nil, copied(4e6, time.Hour), true},
		"valid IDs":       {nil, copied(4e6, 0), false},
		"little progress": {copied(4e6, time.Hour), copied(4.1e6, time.Hour), false},
		"started over":    {copied(4e6, time.Hour), copied(3e6, time.Hour), false},
		"filled again":    {copied(4e6, time.Hour), copied(8e6, time.Hour), true},
	} {
		if got := restartHelps(c.atRestart, c.now, 1<<30); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
