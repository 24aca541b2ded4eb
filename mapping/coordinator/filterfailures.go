package coordinator

import (
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
)

// countedRuns limits how many ranges of failed messages a route keeps.
const countedRuns = 256

// filterFailures tracks the messages that a route could not evaluate. Coordinator.mu guards it.
type filterFailures struct {
	last    domain.FilterFailure
	counted groupstate.SeqRanges // a message is evaluated again if its read or delivery is repeated
	gen     uint32               // of the group when they were counted
}

// recordFailure counts a message that the filter could not evaluate. The caller does not hold Coordinator.mu.
func (r *route) recordFailure(seq uint64, verdict domain.Verdict) {
	c, f := r.group.coord, &r.failures
	c.mu.Lock()
	defer c.unlock()
	f.last = domain.FilterFailure{Reason: verdict.Reason, OverLimit: verdict.OverLimit, At: time.Now()}
	buf := r.group.buffer(domain.Live)
	if f.gen != buf.Gen() {
		f.counted, f.gen = nil, buf.Gen()
	}
	if f.counted.Has(seq) {
		return
	}
	if f.counted.Add(seq, seq); len(f.counted) > countedRuns {
		f.counted = slices.Delete(f.counted, 0, 1)
	}
	buf.CountFilterErrors(1)
	if verdict.OverLimit {
		c.node.routed.TooCostly.Add(1)
	}
}

// lastFilterFailures returns the groups whose filters have failed. The caller holds Coordinator.mu.
func (c *Coordinator) lastFilterFailures() map[domain.GroupID]domain.FilterFailure {
	all := make(map[domain.GroupID]domain.FilterFailure)
	for id, g := range c.groups {
		if r := g.route.Load(); r != nil && r.failures.last.Reason != "" {
			all[id] = r.failures.last
		}
	}
	return all
}
