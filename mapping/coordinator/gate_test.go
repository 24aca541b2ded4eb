package coordinator

import (
	"math/rand/v2"
	"testing"
	"time"

	"dms/mapping/domain"
)

var gateStart = time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)

// Consumers of any eagerness stay within the rate in every window, also across takeovers. Eager ones reach it.
func TestGateKeepsEveryWindowWithinTheRate(t *testing.T) {
	type lease struct {
		at time.Time
		n  int
	}
	for seed, rate := range []float64{domain.MinDeliveryRate, 0.3, 1, 2.5, 100, 20_000} {
		for _, eager := range []bool{false, true} {
			random, policy, now := rand.New(rand.NewPCG(uint64(seed), 0)), domain.DeliveryPolicy{Rate: rate}, gateStart
			var g gate
			var leases []lease
			total := 0
			g.configure(policy, now)
			for range 1000 {
				n, wake := g.allowance(now, 0)
				if n = min(n, 1+random.IntN(100)); n > 0 {
					g.take(n, now, 0)
					leases, total = append(leases, lease{now, n}), total+n
				}
				switch {
				case eager && n == 0:
					now = wake
				case eager:
				case random.IntN(20) == 0:
					g = gate{spentAt: g.spentAt}
					g.configure(policy, now)
				default:
					now = now.Add(time.Duration(random.ExpFloat64() * max(1/rate, 0.3) * float64(time.Second)))
				}
			}
			for i, first := range leases {
				sum := 0
				for _, last := range leases[i:] {
					if sum += last.n; float64(sum) > rate*last.at.Sub(first.at).Seconds()+max(rate, 1)+1e-6 {
						t.Fatalf("rate %v: %d messages within %v", rate, sum, last.at.Sub(first.at))
					}
				}
			}
			if earned := rate * now.Sub(gateStart).Seconds(); eager && float64(total) < 0.99*earned-1 {
				t.Errorf("rate %v: %d messages in %v", rate, total, now.Sub(gateStart))
			}
		}
	}
}

func TestGateAllowance(t *testing.T) {
	type policy = domain.DeliveryPolicy
	const unlimited = 1<<31 - 1
	for name, c := range map[string]struct {
		policy    policy
		lastLease time.Duration // before the coordinator started; 0 is never
		play      func(*gate)
		after     time.Duration
		inFlight  int
		want      int
		wait      time.Duration
		throttle  domain.Throttle
	}{
		"no policy":                          {want: unlimited},
		"paused":                             {policy: policy{Paused: true, Rate: 5, MaxInFlight: 1}, after: time.Hour, inFlight: 1},
		"below max_in_flight":                {policy: policy{MaxInFlight: 20}, inFlight: 17, want: 3},
		"above a lowered max_in_flight":      {policy: policy{MaxInFlight: 2, Rate: 5}, inFlight: 17, throttle: domain.ThrottledInFlight},
		"a first coordinator has no burst":   {policy: policy{Rate: 100}, want: 1},
		"a successor has no token":           {policy: policy{Rate: 100}, lastLease: time.Second, wait: 10 * time.Millisecond, throttle: domain.ThrottledByRate},
		"a rare poll has earned one":         {policy: policy{Rate: 0.001}, lastLease: 20 * time.Minute, want: 1},
		"a rare poll has earned half of one": {policy: policy{Rate: 0.001}, lastLease: 500*time.Second + ClocksApart, wait: 500 * time.Second, throttle: domain.ThrottledByRate},
		"the burst is one second":            {policy: policy{Rate: 100}, after: time.Hour, want: 100},
		"or one message":                     {policy: policy{Rate: 0.5}, after: time.Hour, want: 1},
		"a lower rate lowers the burst": {policy: policy{Rate: 100}, after: time.Minute, want: 3, play: func(g *gate) {
			g.configure(policy{Rate: 3}, gateStart.Add(time.Minute))
		}},
		"a higher rate earns nothing at once": {policy: policy{Rate: 3}, after: time.Minute, want: 3, play: func(g *gate) {
			g.configure(policy{Rate: 100}, gateStart.Add(time.Minute))
		}},
		"a refund is capped": {policy: policy{Rate: 2}, want: 2, play: func(g *gate) { g.refund(9) }},
		"a default rate":     {after: time.Hour, want: 7, play: func(g *gate) { g.setDefaultRate(7, gateStart) }},
		"the policy wins":    {policy: policy{Rate: 50}, after: time.Hour, want: 50, play: func(g *gate) { g.setDefaultRate(7, gateStart) }},
		"recently throttled": {policy: policy{Rate: 2}, after: 4 * time.Second, want: 2, throttle: domain.ThrottledByRate, play: func(g *gate) { g.take(1, gateStart, 1) }},
		"throttled long ago": {policy: policy{Rate: 2}, after: 5 * time.Second, want: 2, play: func(g *gate) { g.take(1, gateStart, 1) }},
	} {
		var g gate
		if c.lastLease > 0 {
			g.spentAt = gateStart.Add(-c.lastLease)
		}
		if g.configure(c.policy, gateStart); c.play != nil {
			c.play(&g)
		}
		now := gateStart.Add(c.after)
		n, wake := g.allowance(now, c.inFlight)
		if wait, throttle := max(wake.Sub(now), 0).Round(time.Millisecond), g.throttle(now, c.inFlight); n != c.want || wait != c.wait || throttle != c.throttle {
			t.Errorf("%s: allows %d, waits %v, throttled by %q; want %d, %v, %q", name, n, wait, throttle, c.want, c.wait, c.throttle)
		}
	}
}
