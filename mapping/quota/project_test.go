package quota

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"dms/tenancy"
)

// Nodes are queried for their usage after a node outage, but not while a project fills and drains normally.
func TestNodesAreQueriedWhenUsageMayBeUnderstated(t *testing.T) {
	t.Parallel()
	const limit, full = 1000, 900
	for what, c := range map[string]struct {
		all, own int64
		nodes    int
		want     bool
	}{
		"all have everything":                     {3 * full, full, 3, false},
		"sent a moment ago":                       {3 * full, full + limit/20, 3, false},
		"one is down and counts nothing":          {2 * full, full, 3, true},
		"this one has just come back":             {2*full + 100, 100, 3, true},
		"another one has just come back":          {2*full + 100, full, 3, true},
		"this one has just come back, much room":  {2 * limit / 3, 0, 3, false},
		"what this one stores cannot be told yet": {3 * full, 0, 3, true},
		"replicas on some of five nodes":          {3 * full, full, 5, true},
		"five nodes, much room":                   {2 * limit / 3, 0, 5, false},
	} {
		if got := mayMissReplica(c.all, c.own, limit, c.nodes); got != c.want {
			t.Errorf("%s: %t", what, got)
		}
	}
}

// Nodes of earlier versions do not respond to usage queries.
func TestUnsupportedUsageQueryIsNotRepeatedForEachSend(t *testing.T) {
	t.Parallel()
	asked := 0
	h := hostWithUsage(func(ctx context.Context) (int64, error) {
		asked++
		<-ctx.Done()
		return 0, ctx.Err()
	})
	f := &h.replicas
	for range 100 {
		if got := f.get(); got != 0 {
			t.Fatalf("nobody told %d", got)
		}
	}
	if asked != 1 {
		t.Errorf("asked %d times", asked)
	}
}

// Nodes that lag briefly underreport their usage, so the query is repeated soon.
func TestSupportedUsageQueryIsRetriedSoon(t *testing.T) {
	t.Parallel()
	var failed error
	h := hostWithUsage(func(context.Context) (int64, error) { return 7, failed })
	f := &h.replicas
	f.get()
	f.until, failed = time.Time{}, context.DeadlineExceeded
	if got := f.get(); got != 7 || time.Until(f.until) > usageRefreshAge {
		t.Errorf("%d counts, and nodes are asked again after %v; want 7 and %v at most", got, time.Until(f.until), usageRefreshAge)
	}
}

func TestRecentSendsCountTowardsQuota(t *testing.T) {
	t.Parallel()
	var r recentBytes
	now := time.Now()
	r.add(now, 5)
	r.add(now.Add(usageLag/2), 3)
	for after, want := range map[time.Duration]int64{usageLag / 2: 8, usageLag: 8, 2 * usageLag: 0} {
		c := r
		if got := c.sum(now.Add(after)); got != want {
			t.Errorf("%d bytes count after %v, want %d", got, after, want)
		}
	}
}

// usageQuery replaces the query of the other nodes' usage.
type usageQuery struct {
	Node
	query func(context.Context) (int64, error)
}

func (u usageQuery) MaxUsage(ctx context.Context, _ tenancy.ProjectID) (int64, error) {
	return u.query(ctx)
}

func hostWithUsage(query func(context.Context) (int64, error)) *Project {
	return NewProject(context.Background(), Config{Node: usageQuery{query: query}, Log: slog.New(slog.DiscardHandler)})
}
