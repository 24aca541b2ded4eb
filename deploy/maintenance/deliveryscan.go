package maintenance

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"dms/deploy/node/servers"
	"dms/deploy/node/task"
	"dms/mapping"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/panics"
	"dms/tenancy/registry"
)

// DeliveryScan checks that targets receive the messages of the streams that this node leads.
type DeliveryScan struct {
	Servers  servers.Set
	Projects *registry.Registry
	Broker   *mapping.Broker
	Log      *slog.Logger
}

const (
	deliveryScanEvery = 10 * time.Second
	// deliveryRevisit is when an unchanged stream is checked again: a node may have failed just after it changed a target.
	deliveryRevisit = 5 * time.Minute
	// A scan checks deliveryProjects at a time, and deliveryChecks streams of each, for at most deliveryTurn.
	deliveryProjects = 4
	deliveryChecks   = 8
	deliveryTurn     = 30 * time.Second
)

type ledStream struct {
	queue   domain.QueueRef
	created int64
	last    uint64 // 0 if it is empty
}

// Start resumes delivery to targets when no client would: after a restart, a restore or a lost notification.
func (d *DeliveryScan) Start(tasks *task.Group) (wait func()) {
	var failed panics.Backoff
	var caughtUp map[ledStream]time.Time
	return tasks.Every(deliveryScanEvery, func(ctx context.Context) {
		led := d.ledPubSubStreams()
		checked := make([]time.Time, len(led))
		failures := make([]error, len(led))
		forEachByProject(ctx, led, func(ctx context.Context, i int) {
			if checked[i] = caughtUp[led[i]]; time.Since(checked[i]) < deliveryRevisit {
				return
			}
			q := led[i].queue
			failures[i] = failed.Do(d.Log, "delivery scan", string(q.Queue), func() error {
				done, err := d.Broker.ResumeDelivery(ctx, q, led[i].last)
				if done {
					checked[i] = time.Now()
				}
				return err
			}, "project", string(q.Project), "queue", string(q.Queue))
		})
		if err := cmp.Or(failures...); err != nil && ctx.Err() == nil {
			d.Log.LogAttrs(ctx, slog.LevelWarn, "failed to check delivery to target queues; retrying", slog.Any("err", err))
		}
		caughtUp = make(map[ledStream]time.Time, len(led))
		for i, s := range led {
			caughtUp[s] = checked[i]
		}
	})
}

// ledPubSubStreams lists the queue streams that this node leads in projects with tenancy.Project.PubSub.
func (d *DeliveryScan) ledPubSubStreams() (led []ledStream) {
	projects := make(map[tenancy.ProjectID]bool)
	for _, p := range d.Projects.All() {
		if p.PubSub && !p.Frozen {
			projects[p.ID] = true
		}
	}
	if len(projects) == 0 {
		return nil
	}
	replicas, _ := servers.Queues(d.Servers) // a server that is restarting leads nothing
	for _, r := range replicas {
		s := ledStream{queue: r.Queue, created: r.Created}
		if r.Messages > 0 {
			s.last = r.Last
		}
		if r.Led && projects[r.Queue.Project] {
			led = append(led, s)
		}
	}
	return led
}

// forEachByProject calls check with the index of each stream, so that a project's slow queues hold neither all workers nor the next
// scan. The order is random, so a turn that ends early does not always miss the same streams.
func forEachByProject(ctx context.Context, led []ledStream, check func(context.Context, int)) {
	byProject := make(map[tenancy.ProjectID][]int)
	for _, i := range rand.Perm(len(led)) {
		byProject[led[i].queue.Project] = append(byProject[led[i].queue.Project], i)
	}
	turns := slices.Collect(maps.Values(byProject))
	task.ForEach(len(turns), deliveryProjects, func(p int) {
		ctx, cancel := context.WithTimeout(ctx, deliveryTurn)
		defer cancel()
		task.ForEach(len(turns[p]), deliveryChecks, func(i int) { check(ctx, turns[p][i]) })
	})
}
