package stats

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dms/deploy/node/task"
	"dms/mapping/domain"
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

// ownersOf returns the projects with topics to which the queues may be subscribed. A frozen project has no statistics.
func (c *Queues) ownersOf(queues []domain.QueueStats) map[string]tenancy.ProjectID {
	owners := make(map[string]tenancy.ProjectID)
	for _, q := range queues {
		for _, t := range q.SharedTopics {
			if p, err := c.Projects.Project(c.Projects.OfAccount(t.Account)); err == nil && !p.Frozen {
				owners[t.Account] = p.ID
			}
		}
	}
	return owners
}

// withSharedSubscriptions returns a copy of a project's statistics with its subscriptions to the topics of other projects.
func (c *Queues) withSharedSubscriptions(queues []domain.QueueStats, statsOf func(tenancy.ProjectID) ownerStats) []domain.QueueStats {
	owners := c.ownersOf(queues)
	if len(owners) == 0 {
		return queues
	}
	accounts := slices.Sorted(maps.Keys(owners))
	stats := make([]ownerStats, len(accounts))
	task.ForEach(len(accounts), projectConcurrency, func(i int) { stats[i] = statsOf(owners[accounts[i]]) })
	queues = slices.Clone(queues)
	for i := range queues {
		q := &queues[i]
		for _, t := range q.SharedTopics {
			switch at, found := slices.BinarySearch(accounts, t.Account); {
			case !found:
			case stats[at].err != nil:
				q.Complete = false
			default:
				q.AddSharedSubscription(t, stats[at].queues)
			}
		}
	}
	return queues
}

// ownerCache shares the live statistics of a project among the requests of its subscribers.
type ownerCache struct {
	reads sync.Map // of func() ownerStats, by project ID
}

func (c *ownerCache) get(ctx context.Context, id tenancy.ProjectID, read func(context.Context, tenancy.ProjectID) ([]domain.QueueStats, error)) ownerStats {
	once, _ := c.reads.LoadOrStore(id, sync.OnceValue(func() (s ownerStats) {
		defer time.AfterFunc(ownerStatsLife, func() { c.reads.Delete(id) })
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sampleTopic.Timeout) // other requests wait for it too
		defer cancel()
		s.queues, s.err = read(ctx, id)
		return s
	}))
	return once.(func() ownerStats)()
}
