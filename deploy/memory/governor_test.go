package memory

import (
	"encoding/json"
	"log/slog"
	"slices"
	"testing"
	"time"

	"dms/tenancy"
)

const (
	mib                            = 1 << 20
	noisy, quiet tenancy.ProjectID = "noisy", "quiet"
)

func newTestGovernor() *Governor {
	return NewGovernor(256*mib, tenancy.NewMemoryLedger(256*mib), 1, slog.New(slog.DiscardHandler))
}

func wantThrottled(t *testing.T, g *Governor, step string, all bool, projects ...tenancy.ProjectID) {
	t.Helper()
	if g.ThrottlesAll() != all || !slices.Equal(g.Throttled(), projects) {
		t.Errorf("%s: throttled are all: %v, and %v; want %v, and %v", step, g.ThrottlesAll(), g.Throttled(), all, projects)
	}
	for _, p := range []tenancy.ProjectID{noisy, quiet} {
		if got := g.ledger.Account(p).Throttled(); got != slices.Contains(projects, p) {
			t.Errorf("%s: the ledger throttles %s: %v", step, p, got)
		}
	}
}

func TestPressureDropsThenThrottlesTheLargestThenAll(t *testing.T) {
	g, now := newTestGovernor(), time.Now()
	g.ledger.Account(noisy).Add(tenancy.MemoryGroups, 16*mib)
	g.ledger.Account(quiet).Add(tenancy.MemoryGroups, 5*mib)
	g.Step(now, false, false)
	wantThrottled(t, g, "no pressure", false)

	g.Step(now, true, false)
	wantThrottled(t, g, "new pressure", false)
	if got := g.ledger.Account(quiet).Limit(tenancy.MemoryReadAhead); got != 0 {
		t.Errorf("the read-ahead limit under pressure is %d", got)
	}
	now = now.Add(dropFor)
	g.Step(now, true, false)
	wantThrottled(t, g, "lasting pressure", false, noisy)
	g.Step(now, true, true)
	wantThrottled(t, g, "critical", true, noisy)

	g.ledger.Account(noisy).Add(tenancy.MemoryGroups, -16*mib)
	g.ledger.Account(quiet).Add(tenancy.MemoryGroups, -4*mib)
	g.Step(now, true, false)
	wantThrottled(t, g, "the estimate falls first", false, noisy)
	g.Step(now, false, false)
	wantThrottled(t, g, "the end", false)

	g.Step(now, true, false)
	g.Step(now.Add(dropFor), true, false)
	wantThrottled(t, g, "no project explains it", true)
}

func TestWritesThroughAPeerAreChargedAndThrottledThere(t *testing.T) {
	sender, replica, now := newTestGovernor(), newTestGovernor(), time.Now()
	exchange := func(from, to *Governor) {
		var r Report
		if data, err := json.Marshal(from.Report()); err != nil || json.Unmarshal(data, &r) != nil {
			t.Fatal(err)
		}
		to.hear(now, "peer", r)
	}
	held := func() int64 { return replica.ledger.Account(noisy).Held(tenancy.MemoryStorage) }
	const ids = 100_000
	for range ids {
		sender.ledger.Account(noisy).RecordWrite(10, true)
	}
	sender.Step(now, false, false)
	exchange(sender, replica)
	replica.SetStreams(map[tenancy.ProjectID]int{noisy: 1, quiet: 4})
	replica.Step(now, true, false)
	if want := int64(ids*(10+IDCost) + idleStreamCost); held() != want {
		t.Errorf("the replica charges %d bytes, want %d", held(), want)
	}
	now = now.Add(dropFor)
	replica.Step(now, true, false)
	exchange(replica, sender)
	sender.Step(now, false, false)
	wantThrottled(t, sender, "the peer's pressure", false, noisy)

	now = now.Add(idsKeptFor)
	sender.Step(now, false, false)
	exchange(sender, replica)
	replica.SetStreams(nil)
	if replica.Step(now, false, false); held() != 0 {
		t.Errorf("%d bytes stay charged after the deduplication window", held())
	}
}

func TestAPeerCannotThrottleTheClusterForever(t *testing.T) {
	for name, r := range map[string]Report{"all": {All: true}, "one": {Throttled: []tenancy.ProjectID{noisy}}} {
		g, now := newTestGovernor(), time.Now()
		report := func(r Report) {
			g.hear(now, "n2", r)
			g.Step(now, false, false)
		}
		report(r)
		wantThrottled(t, g, name+": a recent report", r.All, r.Throttled...)
		g.Step(now.Add(reportValidFor), false, false)
		wantThrottled(t, g, name+": an old report", false)
		now = now.Add(longestThrottle)
		report(r)
		wantThrottled(t, g, name+": permanent pressure", false)
		report(Report{})
		report(r)
		wantThrottled(t, g, name+": new pressure", r.All, r.Throttled...)
	}
}
