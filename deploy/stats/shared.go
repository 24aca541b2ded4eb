package stats

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dms/deploy/node/task"
	"dms/mapping/domain"
	"dms/monitor/leader"
	"dms/tenancy"
)

// A subscription across projects is a group of the topic. This file also lists it among the groups of the subscribed queue, so that
// the status, alarms and metrics of both projects cover it.

// ownerStatsLife is how long the subscribers of a project share its statistics. It bounds the work that they can cause there.
const ownerStatsLife = time.Second

// ownerStats are the statistics of a project that shares topics.
type ownerStats struct {
	queues []domain.QueueStats
	err    error
}

func (s ownerStats) complete() bool {
	return s.err == nil && !slices.ContainsFunc(s.queues, func(q domain.QueueStats) bool { return q.Unknown })
}

// withSharedSubscriptions returns a copy of a project's statistics with its subscriptions to the topics of other projects. Those are
// the projects that its queues list, and the publishers. A frozen project has no statistics.
func (c *Queues) withSharedSubscriptions(project tenancy.ProjectID, queues []domain.QueueStats, publishers []tenancy.ProjectID, statsOf func(tenancy.ProjectID) ownerStats) []domain.QueueStats {
	listedBy := make(map[tenancy.ProjectID][]int) // the indexes of queues, by the owner of a topic
	for _, id := range publishers {
		listedBy[id] = nil
	}
	for i, q := range queues {
		for _, t := range q.SharedTopics {
			owner := c.Projects.OfAccount(t.Account)
			listedBy[owner] = append(listedBy[owner], i)
		}
	}
	owners := slices.DeleteFunc(slices.Sorted(maps.Keys(listedBy)), func(id tenancy.ProjectID) bool {
		p, err := c.Projects.Project(id)
		return err != nil || p.Frozen
	})
	if len(owners) == 0 {
		return queues
	}
	stats := make([]ownerStats, len(owners))
	task.ForEach(len(owners), projectConcurrency, func(i int) { stats[i] = statsOf(owners[i]) })
	queues = slices.Clone(queues)
	for i, owner := range owners {
		queues = domain.AddSharedSubscriptions(project, queues, stats[i].queues)
		if !stats[i].complete() {
			for _, at := range listedBy[owner] {
				queues[at].Complete = false
			}
		}
	}
	return queues
}

// addSharedSubscriptions applies withSharedSubscriptions to each project of a sample.
func (c *Queues) addSharedSubscriptions(all []leader.Project) {
	own := make(map[tenancy.ProjectID]ownerStats, len(all))
	publishers := make(map[tenancy.ProjectID][]tenancy.ProjectID)
	for _, p := range all {
		own[p.ID] = ownerStats{p.Queues, p.Err}
		for _, q := range p.Queues {
			for _, g := range q.Groups {
				if g.Requested {
					publishers[g.Subscriber.Project] = append(publishers[g.Subscriber.Project], p.ID)
				}
			}
		}
	}
	for i, p := range all {
		if p.Err == nil {
			all[i].Queues = c.withSharedSubscriptions(p.ID, p.Queues, publishers[p.ID], func(owner tenancy.ProjectID) ownerStats { return own[owner] })
		}
	}
}

// ownerCache shares the live statistics of a project among the requests of its subscribers.
type ownerCache struct {
	reads sync.Map // of func() ownerStats, by project ID
}

func (c *ownerCache) get(ctx context.Context, id tenancy.ProjectID, read func(context.Context) ([]domain.QueueStats, error)) ownerStats {
	once, _ := c.reads.LoadOrStore(id, sync.OnceValue(func() (s ownerStats) {
		defer time.AfterFunc(ownerStatsLife, func() { c.reads.Delete(id) })
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sampleTopic.Timeout) // other requests wait for it too
		defer cancel()
		s.queues, s.err = read(ctx)
		return s
	}))
	return once.(func() ownerStats)()
}
