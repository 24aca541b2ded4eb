package rest

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/monitor/overview"
	"dms/monitor/sample"
	"dms/tenancy"
)

const (
	// sampleGrace covers a change of the monitoring leader. A sample is recent for three intervals plus this time.
	sampleGrace = 15 * time.Second
	// sampleTimeout keeps an unavailable history from delaying the live counts.
	sampleTimeout = 2 * time.Second
)

// latestSample caches a project's sample until the next one is due.
type latestSample struct {
	at   time.Time
	rows map[domain.GroupID]sample.Row
}

// recentRows returns the rows of the project's groups, or nil if no recent sample can be read.
func (a *Adapter) recentRows(ctx context.Context, project tenancy.ProjectID, latest *latestSample) map[domain.GroupID]sample.Row {
	if a.Now().Sub(latest.at) >= a.SampleEvery {
		ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
		defer cancel()
		if f, ok, err := a.History.Last(ctx, project); ok && err == nil {
			*latest = latestSample{f.At, make(map[domain.GroupID]sample.Row, len(f.Rows))}
			for _, r := range f.Rows {
				latest.rows[r.Group] = r
			}
		}
	}
	if !a.isRecent(latest.at) {
		return nil
	}
	return latest.rows
}

func (a *Adapter) isRecent(sampled time.Time) bool {
	return a.Now().Sub(sampled) <= 3*a.SampleEvery+sampleGrace
}

func newQueueEvent(q domain.QueueStats) api.QueueStats {
	return api.QueueStats{
		ID: q.Ref.Queue, Name: q.Name, Mode: q.Mode, Messages: q.Messages, Bytes: q.Bytes, Produced: q.Last, Scheduled: q.Scheduled,
		Full: overview.QueueIsFull(q),
	}
}

func newGroupEvent(now time.Time, q domain.QueueStats, g domain.GroupStats, latest sample.Row) api.GroupStats {
	status := sample.StatusOf(latest, g)
	e := api.GroupStats{
		ID: g.ID, Queue: q.Ref.Queue, Name: g.Name, Available: g.Available, InFlight: g.Outstanding, Dead: g.DeadWaiting,
		Waiting: g.Waiting, Oldest: timestampOrNil(g.Oldest), Ready: g.Ready(), Delayed: g.Delayed + g.Source(q).Scheduled,
		BlockedKeys: g.BlockedKeys, DeadQueue: g.DeadQueue, State: status.State, Reason: status.Reason, Since: timestampOrNil(status.Since),
		DeliveryState: deliveryState(g.Paused, g.Throttled), GroupFlow: newGroupFlow(sample.Assess(now, q, g, latest), latest),
		SharedTopic: g.SharedTopic != nil, HasDeliverySettings: g.HasTarget || g.HasPolicy,
	}
	if q.Missing {
		e.MissingQueue = q.Name
	}
	if f := g.Failing; f.Count > 0 {
		e.FailingMessages = &api.FailingMessages{Count: f.Count, Sequence: f.Sequence, Attempts: f.Attempts}
	}
	if e.HealthReason == "not_acknowledging" {
		e.HeldSince = timestamp(cmp.Or(g.UnattendedSince, g.HeldSince))
	}
	if n, ok := latest.Value(sample.ConsumedMessages); ok {
		e.Consumed = &n
	}
	return e
}

// showHealth lists the counts and states of the consumer groups that the caller may observe.
func (a *Adapter) showHealth(c *middleware.Call) error {
	only := queryQueue(c, "queue_id")
	if c.Query.Err != nil {
		return c.Query.Err
	}
	queues, err := a.Stats.Stats(c.Context(), c.Project.ID)
	if err != nil {
		return apierror.Unavailable(err)
	}
	rows := a.recentRows(c.Context(), c.Project.ID, &latestSample{})
	report := api.Health{Complete: true, Threshold: sample.Threshold(a.SampleEvery).Seconds(), Queues: []api.QueueStats{}, Groups: []api.GroupStats{}}
	for _, q := range queues {
		if only != "" && q.Ref.Queue != only || !c.MayObserve(q.Ref.Queue) {
			continue
		}
		report.Complete = report.Complete && q.Complete
		if !q.Unknown && !q.Missing {
			report.Queues = append(report.Queues, newQueueEvent(q))
		}
		for _, g := range q.Groups {
			report.Groups = append(report.Groups, newGroupEvent(a.Now(), q, g, rows[g.ID]))
		}
	}
	a.addHolders(c.Context(), c.Project.ID, report.Groups, &holderCache{})
	for i, g := range report.Groups {
		if g.Holder != nil && !seesAddresses(c, g.Queue) {
			report.Groups[i] = withoutAddress(g)
		}
	}
	return c.JSON(http.StatusOK, report)
}
