package coordinator

import (
	"context"
	"errors"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"
)

// Reading the outcome counts of a queue's groups, and announcing a purge or seek, on any node.

// reportRequest requests the status of targets, or outcomes if it has Groups.
type reportRequest struct {
	Groups   map[domain.GroupID]origin `json:"groups,omitempty"`
	Retained Retained                  `json:"retained,omitzero"`
	Removal  *Removal                  `json:"removal,omitempty"`
}

// Retained is the range of sequences that a queue retains.
type Retained struct {
	First     uint64 `json:"first,omitempty"`
	Last      uint64 `json:"last,omitempty"`
	DeadFirst uint64 `json:"dead_first,omitempty"` // of the stream with the redriven messages; 0 if unknown
}

// Removal announces a purge or a seek, which would otherwise hide the difference between expired and skipped messages.
type Removal struct {
	Kind    domain.Kind `json:"kind"`              // domain.Live or domain.Redriven
	First   uint64      `json:"first"`             // earlier messages have expired
	Through uint64      `json:"through,omitempty"` // messages up to here will be purged from the stream
}

func originsOf(groups []schema.Group) map[domain.GroupID]origin {
	all := make(map[domain.GroupID]origin, len(groups))
	for _, g := range groups {
		all[g.ID] = originOf(g)
	}
	return all
}

// Outcomes returns the outcomes of a queue's groups. It reads the journal unless a coordinator responds, because starting one
// would keep the queue from hibernating.
func (m *Manager) Outcomes(ctx context.Context, q *store.Queue, r *schema.Record, at Retained) (map[domain.GroupID]domain.GroupOutcomes, error) {
	req := reportRequest{Groups: originsOf(r.Groups), Retained: at}
	if report := m.reportIfServed(ctx, q, req); report.Outcomes != nil || len(r.Groups) == 0 {
		return report.Outcomes, nil
	}
	offline, err := m.ReadOfflineState(ctx, q, nil)
	if err != nil {
		return nil, err
	}
	offline.OpenTallies(r)
	return offline.outcomes(req), nil
}

// reportIfServed returns an empty report unless the queue has a coordinator.
func (m *Manager) reportIfServed(ctx context.Context, q *store.Queue, req reportRequest) (report RouteReport) {
	if c := m.CoordinatorOf(q.Ref.Queue); c != nil {
		responses := make(chan RouteReport, 1)
		c.report(req, func(r RouteReport, _ error) { responses <- r })
		select {
		case report = <-responses:
		case <-ctx.Done():
		}
		return report
	}
	last, _, err := m.lastPage(ctx, q.Ref.Queue)
	if node := last.Node(); err == nil && m.node.peers != nil && node != "" && !last.Ended {
		report, _ = callNode(ctx, m, q, node, methodReportTargets, req, "")
	}
	return report
}

// AnnounceRemoval must precede a purge or a seek that concerns the groups. A failure only makes the counts inexact, so it is logged.
func (m *Manager) AnnounceRemoval(ctx context.Context, q *store.Queue, groups []schema.Group, r Removal) {
	if len(groups) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout/2)
	defer cancel()
	if _, err := Call(ctx, m, q, methodReportTargets, reportRequest{Groups: originsOf(groups), Removal: &r}); err != nil {
		m.Store.LimitedLog.Warn(ctx, "failed to announce a purge or seek to the queue coordinator; skipped and expired messages may be miscounted", store.ErrAttr(err))
	}
}

// report does not count as use of the coordinator, unless it announces a removal.
func (c *Coordinator) report(req reportRequest, respond func(RouteReport, error)) {
	if req.Removal != nil {
		c.recordRemoval(req, func(err error) { respond(RouteReport{}, err) })
		return
	}
	if req.Groups == nil {
		c.reportTargets(respond)
		return
	}
	c.mu.Lock()
	defer c.unlock()
	c.stopIfFenced()
	c.openOrigins(req.Groups)
	reply := func() { respond(RouteReport{Outcomes: c.outcomes(req)}, nil) }
	if c.needsExpiryCount(req.Retained.First) {
		c.countExpired(reply)
	} else {
		reply()
	}
}

func (c *Coordinator) recordRemoval(req reportRequest, done func(error)) {
	if err := c.lockOpen(); err != nil {
		done(err)
		return
	}
	defer c.unlock()
	c.openOrigins(req.Groups)
	for id := range req.Groups {
		if g := c.groups[id]; g != nil {
			buf := g.buffer(req.Removal.Kind)
			buf.openCounters(req.Groups[id])
			buf.countRemoved(max(req.Removal.First, 1)-1, groupstate.Expired)
			buf.ExpectPurge(req.Removal.Through)
			buf.SaveCounters() // the record may be about to lose the group's origin
		}
	}
	c.whenJournaled(done)
}

// needsExpiryCount reports whether a message before first may still be acknowledged, which must not replace its expiry. Other expired
// messages are counted when the group passes them. The caller holds Coordinator.mu.
func (c *Coordinator) needsExpiryCount(first uint64) bool {
	if c.base == nil || first == 0 { // an OfflineState changes nothing
		return false
	}
	for _, buf := range c.liveBuffers {
		if buf.HasUncountedDelivery(first - 1) {
			return true
		}
	}
	return false
}

// countExpired queries the replicas for the queue's first sequence in the background, because one alone may be corrupt, and
// counts the messages before it. Then it calls done with Coordinator.mu held. The caller holds Coordinator.mu.
func (c *Coordinator) countExpired(done func()) {
	c.spawn(func() {
		ctx, cancel := context.WithTimeout(c.base, jsclient.AttemptFor)
		defer cancel()
		first, err := c.firstSeq(ctx)
		c.mu.Lock()
		defer c.unlock()
		if errors.Join(err, c.endedBy) == nil && first > 0 {
			for _, buf := range c.liveBuffers {
				buf.countRemoved(first-1, groupstate.Expired)
			}
		}
		done()
	})
}

// outcomes returns the counts of the requested groups. The caller holds Coordinator.mu, or is the only user of an OfflineState.
func (c *Coordinator) outcomes(req reportRequest) map[domain.GroupID]domain.GroupOutcomes {
	all := make(map[domain.GroupID]domain.GroupOutcomes, len(req.Groups))
	for id := range req.Groups {
		g := c.groups[id]
		if g == nil {
			continue
		}
		live, backlog, redriven, _ := g.counters(req.Retained)
		o := domain.GroupOutcomes{FilterErrors: int64(live.FilterErrors)}
		o.OutcomeCounts, o.Redriven.OutcomeCounts = countsOf(live.SinceSeek()), countsOf(redriven.Total)
		o.Backlog, o.Incomplete, o.Redriven.Incomplete = int64(backlog), o.Unknown > 0, redriven.Partial
		all[id] = o
	}
	return all
}

// counters returns false if the group does not count yet. The caller holds Coordinator.mu.
func (g *servedGroup) counters(at Retained) (live groupstate.Counters, backlog uint64, redriven groupstate.Counters, ok bool) {
	if buf := g.buffers[domain.Live]; buf != nil {
		live, backlog, ok = buf.Account(g.coord.space.retained.firstSeq(at.First), at.Last, buf.absent())
	}
	if buf := g.buffers[domain.Redriven]; buf != nil {
		redriven, _, _ = buf.Account(at.DeadFirst, 0, nil)
	}
	return live, backlog, redriven, ok
}

// Totals are a group's counts since its creation, of live and redriven messages together.
type Totals struct {
	Outcomes     groupstate.Counts `json:"o"`
	FilterErrors uint64            `json:"e,omitempty"`
}

func (t Totals) Stats() domain.OutcomeTotals {
	return domain.OutcomeTotals{Known: true, OutcomeCounts: countsOf(t.Outcomes), FilterErrors: int64(t.FilterErrors)}
}

// totals returns nil if the group does not count yet. The caller holds Coordinator.mu.
func (g *servedGroup) totals(at Retained) *Totals {
	live, _, redriven, ok := g.counters(at)
	if !ok {
		return nil
	}
	t := &Totals{live.Total, live.FilterErrors}
	for o, n := range redriven.Total {
		t.Outcomes[o] += n
	}
	return t
}

func countsOf(c groupstate.Counts) domain.OutcomeCounts {
	return domain.OutcomeCounts{
		Acknowledged: int64(c[groupstate.Acknowledged]), DeadLettered: int64(c[groupstate.DeadLettered]), Filtered: int64(c[groupstate.Filtered]),
		Discarded: int64(c[groupstate.Discarded]), Skipped: int64(c[groupstate.Skipped]), Expired: int64(c[groupstate.Expired]), Unknown: int64(c[groupstate.Unknown]),
	}
}

// OpenTallies starts counting for the groups of the queue's record that the journal has no counts for.
func (s *OfflineState) OpenTallies(r *schema.Record) {
	s.mu.Lock()
	defer s.unlock()
	s.openOrigins(originsOf(r.Groups))
}
