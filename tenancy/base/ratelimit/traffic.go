package ratelimit

import (
	"time"

	"dms/tenancy"
)

const (
	// trafficSeconds is the time over which the reported rates are averaged.
	trafficSeconds = 10
	// demandSeconds is the same for the demand. It is short, so that the shares follow clients that move between nodes.
	demandSeconds = 3
	// recentMinutes is for how long rejections are reported.
	recentMinutes = 15
)

// Traffic describes the requests of a project. Nodes exchange it, and the API reports it.
type Traffic struct {
	Requests  float64 `json:"requests_per_second"` // including rejected ones
	Sends     float64 `json:"sends_per_second"`    // within the rate quotas
	SentBytes float64 `json:"sent_bytes_per_second"`
	Rejected  float64 `json:"rejected_per_second"` // by any limit

	RecentlyRejected    int64 `json:"recently_rejected"`     // in the last 15 minutes
	RecentlyRateLimited int64 `json:"recently_rate_limited"` // those among them that exceeded a rate quota
}

// Plus returns the traffic of two nodes together.
func (t Traffic) Plus(o Traffic) Traffic {
	return Traffic{
		t.Requests + o.Requests, t.Sends + o.Sends, t.SentBytes + o.SentBytes, t.Rejected + o.Rejected,
		t.RecentlyRejected + o.RecentlyRejected, t.RecentlyRateLimited + o.RecentlyRateLimited,
	}
}

// Totals are the numbers of a project's requests on one node, by Result.
type Totals [Rejected + 1]int64

// Traffic returns this node's traffic of one project or, with "", of all projects.
func (q *Quotas) Traffic(only tenancy.ProjectID, now time.Time) map[tenancy.ProjectID]Traffic {
	all := make(map[tenancy.ProjectID]Traffic)
	q.each(now, func(id tenancy.ProjectID, a *account) {
		if only == "" || id == only {
			all[id] = a.counts.traffic()
		}
	})
	return all
}

// Totals returns the totals of the projects that have made a request in the last hour.
func (q *Quotas) Totals(now time.Time) map[tenancy.ProjectID]Totals {
	all := make(map[tenancy.ProjectID]Totals)
	q.each(now, func(id tenancy.ProjectID, a *account) { all[id] = a.counts.totals })
	return all
}

// counts has a project's requests of the last seconds and minutes, in rings that the Unix time indexes.
type counts struct {
	now, lastUsed int64                         // Unix seconds
	seconds       [trafficSeconds + 1]perSecond // one of them is incomplete
	minutes       [recentMinutes]Totals
	totals        Totals
}

type perSecond struct {
	results          Totals
	sends, sentBytes int64
	demand           [resources]int64
}

// advance clears the entries that the passing time reuses.
func (c *counts) advance(now time.Time) {
	next := now.Unix()
	if c.now == 0 {
		c.now, c.lastUsed = next, next
	}
	for s := max(c.now+1, next-trafficSeconds); s <= next; s++ {
		*c.at(s) = perSecond{}
	}
	for m := max(c.now/60+1, next/60-recentMinutes+1); m <= next/60; m++ {
		c.minutes[m%recentMinutes] = Totals{}
	}
	c.now = next // also if the clock has gone back
}

func (c *counts) at(second int64) *perSecond {
	return &c.seconds[uint64(second)%uint64(len(c.seconds))]
}

func (c *counts) current() *perSecond { return c.at(c.now) }

func (c *counts) add(r Result) {
	c.lastUsed = c.now
	c.current().results[r]++
	c.minutes[c.now/60%recentMinutes][r]++
	c.totals[r]++
}

func (c *counts) demand() (d Demand) {
	for s := c.now - demandSeconds; s < c.now; s++ {
		for r, n := range c.at(s).demand {
			d[r] += float64(n) / demandSeconds
		}
	}
	return d
}

func (c *counts) traffic() (t Traffic) {
	for s := c.now - trafficSeconds; s < c.now; s++ {
		at := c.at(s)
		rejected := at.results[RateLimited] + at.results[Rejected]
		t.Requests += float64(at.results[Served]+rejected) / trafficSeconds
		t.Rejected += float64(rejected) / trafficSeconds
		t.Sends += float64(at.sends) / trafficSeconds
		t.SentBytes += float64(at.sentBytes) / trafficSeconds
	}
	for _, m := range c.minutes {
		t.RecentlyRejected += m[RateLimited] + m[Rejected]
		t.RecentlyRateLimited += m[RateLimited]
	}
	return t
}
