package ratelimit_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/ratelimit"
)

var quotaStart = time.Unix(1_800_000_000, 0)

// simulate offers sends to each node at its rate for 70 s, and returns each node's admitted rate after the first 10 s.
func simulate(limits tenancy.Limits, size int64, offered ...float64) []float64 {
	const step, warmUp, measured = time.Millisecond, 10 * time.Second, time.Minute
	p := tenancy.Project{ID: "p", Limits: limits}
	nodes, due, admitted := make([]ratelimit.Quotas, len(offered)), make([]float64, len(offered)), make([]float64, len(offered))
	for passed := time.Duration(0); passed < warmUp+measured; passed += step {
		now := quotaStart.Add(passed)
		for i := range nodes {
			for due[i] += offered[i] * step.Seconds(); due[i] >= 1; due[i]-- {
				if nodes[i].Admit(p, ratelimit.Send, size, now) == ratelimit.None && passed >= warmUp {
					admitted[i] += 1 / measured.Seconds()
				}
			}
		}
		if passed%(500*time.Millisecond) != 0 {
			continue
		}
		var demands []map[tenancy.ProjectID]ratelimit.Demand
		for i := range nodes {
			demands = append(demands, nodes[i].Demands(now))
		}
		for i := range nodes {
			nodes[i].Divide(slices.Concat(demands[:i], demands[i+1:]), now)
		}
	}
	return admitted
}

func TestNodesShareAQuota(t *testing.T) {
	requests := func(n int) tenancy.Limits { return tenancy.Limits{RequestsPerSecond: n} }
	for name, c := range map[string]struct {
		limits        tenancy.Limits
		size          int64
		offered, want []float64
	}{
		"no quota":                {tenancy.Limits{}, 100, []float64{2000, 10}, []float64{2000, 10}},
		"an even flood":           {requests(300), 100, []float64{2000, 2000, 2000}, []float64{100, 100, 100}},
		"a flood at one node":     {requests(300), 100, []float64{2000, 0, 0}, []float64{300, 0, 0}},
		"an uneven flood":         {requests(300), 100, []float64{1000, 400, 100}, []float64{200, 80, 20}},
		"just within the quota":   {requests(300), 100, []float64{280, 10, 5}, []float64{280, 10, 5}},
		"less than one for each":  {requests(2), 100, []float64{50, 50, 50, 50}, []float64{0.5, 0.5, 0.5, 0.5}},
		"bytes":                   {tenancy.Limits{BytesPerSecond: 1 << 20}, 1 << 12, []float64{1000, 1000}, []float64{128, 128}},
		"sends beyond the burst":  {tenancy.Limits{BytesPerSecond: 1 << 20}, 2 << 20, []float64{20, 20}, []float64{0.25, 0.25}},
		"the lower of two quotas": {tenancy.Limits{RequestsPerSecond: 50, BytesPerSecond: 1 << 20}, 1 << 12, []float64{500, 500}, []float64{25, 25}},
	} {
		got := simulate(c.limits, c.size, c.offered...)
		for i, want := range c.want {
			if math.Abs(got[i]-want) > want/50+0.02 {
				t.Errorf("%s: the nodes admit %.2f per second, want %v", name, got, c.want)
			}
		}
	}
}

func TestOnlySendsUseUpTheQuotaOfSends(t *testing.T) {
	var q ratelimit.Quotas
	p := tenancy.Project{ID: "p", Limits: tenancy.Limits{RequestsPerSecond: 1, BytesPerSecond: 1024}}
	expect := func(kind ratelimit.Kind, size int64, want ratelimit.Exceeded) {
		t.Helper()
		if got := q.Admit(p, kind, size, quotaStart); got != want {
			t.Fatalf("a request of kind %d exceeds quota %d, want %d", kind, got, want)
		}
	}
	expect(ratelimit.Send, 1<<20, ratelimit.None)
	expect(ratelimit.Send, 1, ratelimit.SendBytes)
	for range 201 { // a burst of two seconds, and one on credit
		expect(ratelimit.Other, 1<<20, ratelimit.None)
	}
	expect(ratelimit.Other, 0, ratelimit.OtherRequests)
	expect(ratelimit.Exempt, 1<<20, ratelimit.None)

	p.Limits.BytesPerSecond = 2048 // the debt of 17 minutes ends with its quota
	expect(ratelimit.Send, 1, ratelimit.None)
	q.ChargeBytes(p.ID, 1<<20, quotaStart)
	expect(ratelimit.Send, 1, ratelimit.SendBytes)
}

func TestTrafficFadesAndIsEvicted(t *testing.T) {
	var q ratelimit.Quotas
	for range 20 {
		q.Admit(tenancy.Project{ID: "p"}, ratelimit.Send, 100, quotaStart)
		q.Count("p", ratelimit.Served, quotaStart)
		q.Count("p", ratelimit.RateLimited, quotaStart)
		q.Count("p", ratelimit.Rejected, quotaStart)
	}
	recent := ratelimit.Traffic{RecentlyRejected: 40, RecentlyRateLimited: 20}
	for _, c := range []struct {
		after time.Duration
		want  ratelimit.Traffic
	}{
		{10 * time.Second, recent.Plus(ratelimit.Traffic{Requests: 6, Sends: 2, SentBytes: 200, Rejected: 4})},
		{11 * time.Second, recent}, {14 * time.Minute, recent}, {15 * time.Minute, ratelimit.Traffic{}},
	} {
		if got := q.Traffic("p", quotaStart.Add(c.after))["p"]; got != c.want {
			t.Errorf("after %v: got %+v, want %+v", c.after, got, c.want)
		}
	}
	if got := q.Totals(quotaStart.Add(time.Hour))["p"]; got != (ratelimit.Totals{20, 20, 20}) {
		t.Errorf("totals after an hour: %v", got)
	}
	if got := q.Totals(quotaStart.Add(61 * time.Minute)); len(got) != 0 {
		t.Errorf("an idle project is kept: %v", got)
	}
}
