package schema

import (
	"testing"

	"dms/mapping/domain"
)

func TestAPauseKeepsItsStartTime(t *testing.T) {
	const earlier = 1000
	var (
		running    = domain.Routing{Target: &domain.GroupTarget{}}
		byPolicy   = domain.Routing{Delivery: domain.DeliveryPolicy{Paused: true}}
		byTarget   = domain.Routing{Target: &domain.GroupTarget{Paused: true}}
		throttled  = domain.Routing{Delivery: domain.DeliveryPolicy{Paused: true, Rate: 5}}
		keepTarget = domain.Routing{Filter: "true"}
	)
	for _, c := range []struct {
		name     string
		from, to domain.Routing
		want     string
	}{
		{"pause the group", running, byPolicy, "new"},
		{"pause the target", running, byTarget, "new"},
		{"change a paused group", byPolicy, throttled, "kept"},
		{"change a group with a paused target", byTarget, keepTarget, "kept"},
		{"exchange the pauses", byPolicy, byTarget, "kept"},
		{"resume the group", byPolicy, domain.Routing{}, "none"},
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
