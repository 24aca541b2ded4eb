package layout

import (
	"testing"

	"dms/mapping/dms"
)

func TestAPauseKeepsItsStartTime(t *testing.T) {
	const earlier = 1000
	var (
		running    = dms.Routing{Target: &dms.GroupTarget{}}
		byPolicy   = dms.Routing{Delivery: dms.DeliveryPolicy{Paused: true}}
		byTarget   = dms.Routing{Target: &dms.GroupTarget{Paused: true}}
		throttled  = dms.Routing{Delivery: dms.DeliveryPolicy{Paused: true, Rate: 5}}
		keepTarget = dms.Routing{Filter: "true"}
	)
	for _, c := range []struct {
		name     string
		from, to dms.Routing
		want     string
	}{
		{"pause the group", running, byPolicy, "new"},
		{"pause the target", running, byTarget, "new"},
		{"change a paused group", byPolicy, throttled, "kept"},
		{"change a group with a paused target", byTarget, keepTarget, "kept"},
		{"exchange the pauses", byPolicy, byTarget, "kept"},
		{"resume the group", byPolicy, dms.Routing{}, "none"},
		{"resume the target", byTarget, running, "none"},
	} {
		var g Group
		g.SetRouting(c.from)
		g.PausedAt = earlier // version 0.6.0 leaves it behind when it resumes a group
		g.SetRouting(c.to)
		got := "new"
		switch g.PausedAt {
		case 0:
			got = "none"
		case earlier:
			got = "kept"
		}
		if got != c.want {
			t.Errorf("%s: the start time is %s, want %s", c.name, got, c.want)
		}
	}
}
