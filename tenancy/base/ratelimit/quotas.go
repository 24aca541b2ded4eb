package ratelimit

import (
	"sync"
	"time"

	"dms/tenancy"
)

// A rate quota applies to all nodes together, but each node decides alone. The nodes therefore exchange how much each project asks of
// them, and each node admits its share of the quota. A node that cannot reach the others admits the whole quota.

// Kind says which rate quotas apply to a request.
type Kind int

const (
	// Send is a request that sends or publishes messages. Both quotas apply.
	Send Kind = iota
	// Other is a request that does not move messages. It has its own allowance, so that a flood of sends leaves room for it.
	Other
	// Exempt is a request that consumers need.
	Exempt
)

// The resources that a project's quotas limit.
const (
	sendRequests = iota
	sendBytes
	otherRequests
	resources
)

const (
	// minOtherRequests is the lowest allowance, per second, of the requests of kind Other. The console and the CLI stay usable with it.
	minOtherRequests = 100
	// savedSeconds is how much of its share a project can save up. It exceeds the wait of a client that obeys Retry-After.
	savedSeconds = 2
	// idleAfter is when the counts of a project without requests are evicted.
	idleAfter = time.Hour
)

func quotasOf(l tenancy.Limits) (perSecond [resources]float64) {
	perSecond[sendRequests], perSecond[sendBytes] = float64(l.RequestsPerSecond), float64(l.BytesPerSecond)
	if l.RequestsPerSecond > 0 {
		perSecond[otherRequests] = float64(max(l.RequestsPerSecond, minOtherRequests))
	}
	return perSecond
}

// Quotas enforces the rate quotas of projects on one node, and counts their traffic. It is safe for concurrent use, and its zero
// value is ready for use.
type Quotas struct {
	projects sync.Map // of *account, by project ID
}

// account is the state of one project.
type account struct {
	mu         sync.Mutex
	allowances [resources]allowance
	counts     counts
}

// allowance is a token bucket that can go into debt, because a request can be larger than the whole burst.
type allowance struct {
	quota  float64 // per second, on all nodes; 0 means none
	share  float64 // per second, on this node
	tokens float64
	at     time.Time
}

// advance adds the tokens that are due. A changed quota starts with a full bucket, so that an old debt does not outlast it.
func (a *allowance) advance(quota float64, now time.Time) {
	if quota != a.quota {
		*a = allowance{quota: quota, share: quota, tokens: savedSeconds * quota, at: now}
	}
	if now.After(a.at) {
		a.tokens += a.share * now.Sub(a.at).Seconds()
		a.at = now
	}
	a.tokens = min(a.tokens, savedSeconds*a.share)
}

func (a *allowance) usedUp() bool { return a.quota > 0 && a.tokens < 0 }

func (q *Quotas) lock(id tenancy.ProjectID, now time.Time) *account {
	found, ok := q.projects.Load(id)
	if !ok {
		found, _ = q.projects.LoadOrStore(id, new(account))
	}
	a := found.(*account)
	a.mu.Lock()
	a.counts.advance(now)
	return a
}

// Exceeded names the quota that rejects a request.
type Exceeded int

const (
	None Exceeded = iota
	SendRequests
	SendBytes
	OtherRequests
)

// Admit counts a request of the given size, and charges it to the project's quotas unless one of them is used up.
func (q *Quotas) Admit(p tenancy.Project, kind Kind, size int64, now time.Time) Exceeded {
	var cost [resources]int64
	switch kind {
	case Exempt:
		return None
	case Send:
		cost[sendRequests], cost[sendBytes] = 1, max(size, 1)
	case Other:
		cost[otherRequests] = 1
	}
	a := q.lock(p.ID, now)
	defer a.mu.Unlock()
	second, exceeded := a.counts.current(), None
	for r, quota := range quotasOf(p.Limits) {
		a.allowances[r].advance(quota, now)
		second.demand[r] += cost[r]
		if cost[r] > 0 && a.allowances[r].usedUp() {
			exceeded = Exceeded(r + 1)
		}
	}
	if exceeded != None {
		return exceeded
	}
	for r := range cost {
		a.allowances[r].tokens -= float64(cost[r])
	}
	second.sends += cost[sendRequests]
	second.sentBytes += cost[sendBytes]
	return None
}

// ChargeBytes corrects the size of an admitted send. bytes can be negative.
func (q *Quotas) ChargeBytes(id tenancy.ProjectID, bytes int64, now time.Time) {
	a := q.lock(id, now)
	defer a.mu.Unlock()
	a.allowances[sendBytes].tokens -= float64(bytes)
	second := a.counts.current()
	second.demand[sendBytes] = max(second.demand[sendBytes]+bytes, 0)
	second.sentBytes = max(second.sentBytes+bytes, 0)
}

// Result is how a request has ended.
type Result int

const (
	Served      Result = iota // or failed for a reason other than a limit
	RateLimited               // by a rate quota of the project
	Rejected                  // by another limit
)

// Count counts a finished request.
func (q *Quotas) Count(id tenancy.ProjectID, result Result, now time.Time) {
	a := q.lock(id, now)
	defer a.mu.Unlock()
	a.counts.add(result)
}

// each calls f for each project, with its lock held. It evicts idle projects.
func (q *Quotas) each(now time.Time, f func(tenancy.ProjectID, *account)) {
	for key, value := range q.projects.Range {
		a := value.(*account)
		a.mu.Lock()
		a.counts.advance(now)
		if now.Unix()-a.counts.lastUsed > int64(idleAfter/time.Second) {
			q.projects.Delete(key)
		} else {
			f(key.(tenancy.ProjectID), a)
		}
		a.mu.Unlock()
	}
}

// Demand is what a project has recently asked of one node, per second and including rejected requests, by resource.
type Demand [resources]float64

// Demands returns the demand of each project that has a rate quota, and has recently had requests or a reduced share.
func (q *Quotas) Demands(now time.Time) map[tenancy.ProjectID]Demand {
	all := make(map[tenancy.ProjectID]Demand)
	q.each(now, func(id tenancy.ProjectID, a *account) {
		demand := a.counts.demand()
		for r, allowed := range a.allowances {
			if allowed.quota > 0 && (demand[r] > 0 || allowed.share < allowed.quota) {
				all[id] = demand
			}
		}
	})
	return all
}

// Divide sets this node's share of each quota, from the results of Demands on the other nodes.
func (q *Quotas) Divide(others []map[tenancy.ProjectID]Demand, now time.Time) {
	q.each(now, func(id tenancy.ProjectID, a *account) {
		for r, own := range a.counts.demand() {
			elsewhere := 0.0
			for _, node := range others {
				elsewhere += node[id][r]
			}
			allowed := &a.allowances[r]
			allowed.advance(allowed.quota, now)
			allowed.share = share(allowed.quota, own, elsewhere)
		}
	})
}

// share returns a node's part of a quota. While the project is within the quota, the node may use all that the others leave.
// Beyond the quota, the parts are proportional to the demands.
func share(quota, own, elsewhere float64) float64 {
	if own+elsewhere <= quota {
		return quota - elsewhere
	}
	return quota * own / (own + elsewhere)
}
