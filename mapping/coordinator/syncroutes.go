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
	Removed uint64                          `json:"removed"` // the stream's messages up to this sequence have left the queue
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

// SyncRoutes starts a coordinator if necessary, and waits until it applies r or a later record. It also announces that messages
// are stored up to sequence last, which is 0 if unknown.
func (m *Manager) SyncRoutes(ctx context.Context, q *store.Queue, r *schema.Record, last uint64) (RouteReport, error) {
	req := syncRequest{Revisions: make(map[domain.GroupID]uint32), Last: last}
	for _, g := range r.Groups {
		if g.Revision > 0 {
			req.Revisions[g.ID] = g.Revision
		}
	}
	return Call(ctx, m, q, methodSyncRoutes, req)
}

func (c *Coordinator) syncRoutes(req syncRequest, respond func(RouteReport, error)) {
	finish := func() {
		c.announce(req.Last)
		if err := c.lockOpen(); err != nil {
			respond(RouteReport{}, err)
			return
		}
		defer c.unlock()
		report := c.routeReport(req.Last)
		c.mustWrite = c.mustWrite || !c.isExclusive(time.Now()) // a replaced coordinator must not confirm
		c.whenJournaled(func(err error) { respond(report, err) })
	}
	if maps.Equal(c.revisions(), req.Revisions) {
		finish()
		return
	}
	c.spawn(func() {
		ctx, cancel := context.WithTimeout(c.store.Base, jsclient.FailoverTimeout)
		defer cancel()
		r, err := c.store.LatestRecord(ctx, c.Queue)
		if err == nil {
			c.ApplyRoutes(r)
			err = c.ForgetDeleted(ctx, r)
		}
		if err != nil {
			respond(RouteReport{}, err)
			return
		}
		finish()
	})
}

func (c *Coordinator) revisions() map[domain.GroupID]uint32 {
	c.mu.Lock()
	defer c.unlock()
	all := make(map[domain.GroupID]uint32)
	for id, g := range c.groups {
		if revision := g.revision(); revision > 0 {
			all[id] = revision
		}
	}
	return all
}

// ApplyRoutes applies the filters and targets of a record, except those that are known to be outdated.
func (c *Coordinator) ApplyRoutes(r *schema.Record) {
	c.mu.Lock()
	defer c.unlock()
	c.openOrigins(originsOf(r.Groups))
	topic := c.Queue.Settings(r).SQS
	for _, stored := range r.Groups {
		if _, deleted := c.deletedAt[stored.ID]; deleted || stored.Revision == 0 || c.endedBy != nil {
			continue
		}
		g := c.group(stored.ID)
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
			p.configure(c.Queue.Settings(r).SQS)
		}
		signal(g.forwarder.reconfigured)
		g.newMessages(domain.Live, domain.Redriven)
	}
}

// deletedGroupTTL is much longer than a cached record can be outdated.
const deletedGroupTTL = 10 * time.Minute

// recordDeleted keeps an outdated record from reviving a group, which would deliver its messages again. The caller holds Coordinator.mu.
func (c *Coordinator) recordDeleted(id domain.GroupID) {
	if c.deletedAt == nil {
		c.deletedAt = make(map[domain.GroupID]time.Time)
	}
	maps.DeleteFunc(c.deletedAt, func(_ domain.GroupID, at time.Time) bool { return time.Since(at) > deletedGroupTTL })
	c.deletedAt[id] = time.Now()
}

// routeReport reports on the targets' progress up to sequence last. The caller holds Coordinator.mu.
func (c *Coordinator) routeReport(last uint64) RouteReport {
	report := RouteReport{Targets: make(map[domain.GroupID]TargetReport), Removed: c.space.retained.Removed, FilterFailures: c.lastFilterFailures()}
	report.Throttled = c.throttledGroups()
	for id, g := range c.groups {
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
func (m *Manager) ReportTargets(ctx context.Context, q *store.Queue) RouteReport {
	return m.reportIfServed(ctx, q, reportRequest{})
}
