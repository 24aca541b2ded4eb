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

// Outcomes reads the journal unless a coordinator responds, because starting one would keep the queue from hibernating.
func (s *Manager) Outcomes(ctx context.Context, q *store.Queue, r *schema.Record, at Retained) (map[domain.GroupID]domain.GroupOutcomes, error) {
	req := reportRequest{Groups: originsOf(r.Groups), Retained: at}
	if report := s.reportIfServed(ctx, q, req); report.Outcomes != nil || len(r.Groups) == 0 {
		return report.Outcomes, nil
	}
	offline, err := s.ReadOfflineState(ctx, q, nil)
	if err != nil {
		return nil, err
	}
	offline.OpenTallies(r)
	return offline.outcomes(req), nil
}

// reportIfServed returns an empty report unless the queue has a coordinator.
func (s *Manager) reportIfServed(ctx context.Context, q *store.Queue, req reportRequest) (report RouteReport) {
	if h := s.CoordinatorOf(q.Ref.Queue); h != nil {
		responses := make(chan RouteReport, 1)
		h.report(req, func(r RouteReport, _ error) { responses <- r })
		select {
		case report = <-responses:
		case <-ctx.Done():
		}
		return report
	}
	last, _, err := s.lastPage(ctx, q.Ref.Queue)
	if node := last.Node(); err == nil && s.n.peers != nil && node != "" && !last.Ended {
		report, _ = callNode(ctx, s, q, node, methodReportTargets, req, "")
	}
	return report
}

// AnnounceRemoval must precede a purge or a seek that concerns the groups. A failure only makes the counts inexact, so it is logged.
func (s *Manager) AnnounceRemoval(ctx context.Context, q *store.Queue, groups []schema.Group, r Removal) {
	if len(groups) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout/2)
	defer cancel()
	if _, err := Call(ctx, s, q, methodReportTargets, reportRequest{Groups: originsOf(groups), Removal: &r}); err != nil {
		s.Store.LimitedLog.Warn(ctx, "failed to announce a purge or seek to the queue coordinator; skipped and expired messages may be miscounted", store.ErrAttr(err))
	}
}

// report does not count as use of the coordinator, unless it announces a removal.
func (h *Coordinator) report(req reportRequest, respond func(RouteReport, error)) {
	if req.Removal != nil {
		h.recordRemoval(req, func(err error) { respond(RouteReport{}, err) })
		return
	}
	if req.Groups == nil {
		h.reportTargets(respond)
		return
	}
	h.mu.Lock()
	defer h.unlock()
	h.stopIfFenced()
	h.openOrigins(req.Groups)
	reply := func() { respond(RouteReport{Outcomes: h.outcomes(req)}, nil) }
	if h.needsExpiryCount(req.Retained.First) {
		h.countExpired(reply)
	} else {
		reply()
	}
}

func (h *Coordinator) recordRemoval(req reportRequest, done func(error)) {
	if err := h.lockOpen(); err != nil {
		done(err)
		return
	}
	defer h.unlock()
	h.openOrigins(req.Groups)
	for id := range req.Groups {
		if g := h.groups[id]; g != nil {
			v := g.buffer(req.Removal.Kind)
			v.openCounters(req.Groups[id])
			v.countRemoved(max(req.Removal.First, 1)-1, groupstate.Expired)
			v.ExpectPurge(req.Removal.Through)
			v.SaveCounters() // the record may be about to lose the group's origin
		}
	}
	h.whenJournaled(done)
}

// needsExpiryCount reports whether a message before first may still be acknowledged, which must not replace its expiry. Other expired
// messages are counted when the group passes them. The caller holds h.mu.
func (h *Coordinator) needsExpiryCount(first uint64) bool {
	if h.base == nil || first == 0 { // an OfflineState changes nothing
		return false
	}
	for _, v := range h.liveBuffers {
		if v.HasUncountedDelivery(first - 1) {
			return true
		}
	}
	return false
}

// countExpired queries the replicas for the queue's first sequence in the background, because one alone may be corrupt, and
// counts the messages before it. Then it calls done with h.mu held. The caller holds h.mu.
func (h *Coordinator) countExpired(done func()) {
	h.spawn(func() {
		ctx, cancel := context.WithTimeout(h.base, jsclient.AttemptFor)
		defer cancel()
		first, err := h.firstSeq(ctx)
		h.mu.Lock()
		defer h.unlock()
		if errors.Join(err, h.endedBy) == nil && first > 0 {
			for _, v := range h.liveBuffers {
				v.countRemoved(first-1, groupstate.Expired)
			}
		}
		done()
	})
}

// outcomes returns the counts of the requested groups. The caller holds h.mu, or is the only user of an OfflineState.
func (h *Coordinator) outcomes(req reportRequest) map[domain.GroupID]domain.GroupOutcomes {
	all := make(map[domain.GroupID]domain.GroupOutcomes, len(req.Groups))
	for id := range req.Groups {
		g := h.groups[id]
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

// counters returns false if the group does not count yet. The caller holds h.mu.
func (g *servedGroup) counters(at Retained) (live groupstate.Counters, backlog uint64, redriven groupstate.Counters, ok bool) {
	if v := g.buffers[domain.Live]; v != nil {
		live, backlog, ok = v.Account(g.h.space.retained.firstSeq(at.First), at.Last, v.absent())
	}
	if v := g.buffers[domain.Redriven]; v != nil {
		redriven, _, _ = v.Account(at.DeadFirst, 0, nil)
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

// totals returns nil if the group does not count yet. The caller holds h.mu.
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
func (u *OfflineState) OpenTallies(r *schema.Record) {
	u.mu.Lock()
	defer u.unlock()
	u.openOrigins(originsOf(r.Groups))
}
