package coordinator

import (
	"context"
	"maps"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"
)

// Applying changes of filters and targets. Record announcements can be lost, so every change is also sent as a request.

type syncRequest struct {
	Revisions map[domain.GroupID]uint32 `json:"revisions"` // in the sender's record
	Last      uint64                    `json:"last"`      // messages are stored up to this sequence; 0 if unknown
}

// RouteReport is a coordinator's progress with the targets of its queue.
type RouteReport struct {
	Targets map[domain.GroupID]TargetReport `json:"targets"`
	Removed uint64                          `json:"removed"` // see RetainedRange
	// Sheddable are the messages that only refused subscriptions of other projects may still need; see shed.go.
	Sheddable groupstate.SeqRanges `json:"sheddable,omitempty"`

	FilterFailures map[domain.GroupID]domain.FilterFailure `json:"filter_failures,omitempty"`
	Throttled      map[domain.GroupID]domain.Throttle      `json:"throttled,omitempty"`

	Outcomes map[domain.GroupID]domain.GroupOutcomes `json:"outcomes,omitempty"` // instead of the others; see reportRequest
}

type TargetReport struct {
	Status domain.TargetStatus `json:"status"`
	Behind bool                `json:"behind"` // it is not paused, and may have undelivered messages up to the requested sequence
}

// SyncRoutes starts a coordinator if necessary, and waits until it applies r or a later record. It also announces last; see syncRequest.
func (s *Manager) SyncRoutes(ctx context.Context, q *store.Queue, r *schema.Record, last uint64) (RouteReport, error) {
	req := syncRequest{Revisions: make(map[domain.GroupID]uint32), Last: last}
	for _, g := range r.Groups {
		if g.Revision > 0 {
			req.Revisions[g.ID] = g.Revision
		}
	}
	return Call(ctx, s, q, methodSyncRoutes, req)
}

func (h *Coordinator) syncRoutes(req syncRequest, respond func(RouteReport, error)) {
	finish := func() {
		h.announce(req.Last)
		if err := h.lockOpen(); err != nil {
			respond(RouteReport{}, err)
			return
		}
		defer h.unlock()
		report := h.routeReport(req.Last)
		h.mustWrite = h.mustWrite || !h.isExclusive(time.Now()) // a replaced coordinator must not confirm
		h.whenJournaled(func(err error) { respond(report, err) })
	}
	if maps.Equal(h.revisions(), req.Revisions) {
		finish()
		return
	}
	h.spawn(func() {
		ctx, cancel := context.WithTimeout(h.s.Store.Base, jsclient.FailoverTimeout)
		defer cancel()
		r, err := h.s.Store.LatestRecord(ctx, h.Q)
		if err == nil {
			h.ApplyRoutes(r)
			err = h.ForgetDeleted(ctx, r)
		}
		if err != nil {
			respond(RouteReport{}, err)
			return
		}
		finish()
	})
}

func (h *Coordinator) revisions() map[domain.GroupID]uint32 {
	h.mu.Lock()
	defer h.unlock()
	all := make(map[domain.GroupID]uint32)
	for id, g := range h.groups {
		if revision := g.revision(); revision > 0 {
			all[id] = revision
		}
	}
	return all
}

// ApplyRoutes applies the filters and targets of a record, except those that are known to be outdated.
func (h *Coordinator) ApplyRoutes(r *schema.Record) {
	h.mu.Lock()
	defer h.unlock()
	h.openOrigins(originsOf(r.Groups))
	topic := h.Q.Settings(r).SQS
	for _, stored := range r.Groups {
		if _, deleted := h.deletedAt[stored.ID]; deleted || stored.Revision == 0 || h.endedBy != nil {
			continue
		}
		g := h.group(stored.ID)
		g.hasRedriven = g.hasRedriven || stored.Redriven
		if !g.setRoute(stored.Revision, stored.Routing(), topic) {
			continue
		}
		if stored.Target == nil {
			if g.hasPolls() {
				g.recheck() // the new policy may allow them
			}
			continue
		}
		if g.forwarder == nil {
			g.addForwarder(stored.Start)
		}
		if p := g.pusher(); p != nil {
			p.configure(h.Q.Settings(r).SQS)
		}
		signal(g.forwarder.reconfigured)
		g.newMessages(domain.Live, domain.Redriven)
	}
}

// deletedGroupTTL is much longer than a cached record can be outdated.
const deletedGroupTTL = 10 * time.Minute

// recordDeleted keeps an outdated record from reviving a group, which would deliver its messages again. The caller holds h.mu.
func (h *Coordinator) recordDeleted(id domain.GroupID) {
	if h.deletedAt == nil {
		h.deletedAt = make(map[domain.GroupID]time.Time)
	}
	maps.DeleteFunc(h.deletedAt, func(_ domain.GroupID, at time.Time) bool { return time.Since(at) > deletedGroupTTL })
	h.deletedAt[id] = time.Now()
}

// routeReport reports on the targets' progress up to sequence last. The caller holds h.mu.
func (h *Coordinator) routeReport(last uint64) RouteReport {
	report := RouteReport{Targets: make(map[domain.GroupID]TargetReport), Removed: h.space.retained.Removed, FilterFailures: h.lastFilterFailures()}
	report.Throttled = h.throttledGroups()
	for id, g := range h.groups {
		if f := g.forwarder; f != nil {
			behind := g.buffer(domain.Live).Floor() < last || g.hasRedriven && g.buffer(domain.Redriven).mayHaveUnsettled()
			report.Targets[id] = TargetReport{f.status, behind && !f.status.NeedsSecret && !f.status.NeedsAuthorization && !g.paused()}
			if !g.paused() {
				report.Sheddable = report.Sheddable.Union(f.sheddable)
			}
		}
	}
	return report
}

// ReportTargets returns an empty report unless the queue has a coordinator. Starting one would keep the queue from hibernating.
func (s *Manager) ReportTargets(ctx context.Context, q *store.Queue) RouteReport {
	return s.reportIfServed(ctx, q, reportRequest{})
}
