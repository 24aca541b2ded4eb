package servers

import (
	"cmp"
	"slices"

	"dms/deploy/engine"
	"dms/mapping"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/accounts"

	"github.com/nats-io/nats-server/v2/server"
)

// Load combines the load of the embedded servers in this process.
func Load(s Set) (all engine.Load) {
	for _, m := range s.Servers() {
		one := m.Load()
		all.SchedulingDelay = max(all.SchedulingDelay, one.SchedulingDelay)
		all.PacedElections += one.PacedElections
		all.Overloaded = all.Overloaded || one.Overloaded
	}
	return all
}

// AtStreamLimit reports whether any server has reached the given percentage of its stream limit.
func AtStreamLimit(s Set, percent int) bool {
	return slices.ContainsFunc(s.Servers(), func(m *engine.Server) bool { return m.Fuller(percent) })
}

// StoredBytes returns the usage of the fullest running server.
func StoredBytes(s Set) (used int64) {
	for _, m := range s.Servers() {
		if info, err := m.Jsz(nil); err == nil {
			used = max(used, int64(info.Store))
		}
	}
	return used
}

// ReplicasOf lists the local replicas of a queue.
func ReplicasOf(s Set, ids *accounts.Accounts, queue domain.QueueRef) (all []engine.Replica, err error) {
	account, err := ids.ID(queue.Project)
	if err != nil {
		return nil, err
	}
	for _, m := range s.Servers() {
		held, err := m.ReplicasOf(account)
		if err != nil {
			return nil, err
		}
		for _, r := range held {
			if mapping.QueueOfStream(r.Stream) == queue.Queue {
				all = append(all, r)
			}
		}
	}
	return all, nil
}

type QueueReplica struct {
	engine.Replica
	Queue domain.QueueRef
}

// Queues lists the replicas of queues. If a server is restarting, it returns an error and the replicas of the others.
func Queues(s Set) (all []QueueReplica, err error) {
	for _, m := range s.Servers() {
		held, failed := m.Replicas()
		err = cmp.Or(err, failed)
		for _, r := range held {
			project, err := tenancy.ParseProjectID(r.Name)
			if queue := mapping.QueueOfStream(r.Stream); err == nil && queue != "" {
				all = append(all, QueueReplica{r, domain.QueueRef{Project: project, Queue: queue}})
			}
		}
	}
	return all, err
}

func StreamsByProject(s Set) map[tenancy.ProjectID]int {
	counts := make(map[tenancy.ProjectID]int)
	for _, m := range s.Servers() {
		info, err := m.Jsz(&server.JSzOptions{Accounts: true, Streams: true, Limit: 1 << 20})
		if err != nil {
			continue // the server is restarting
		}
		for _, account := range info.AccountDetails {
			if project, err := tenancy.ParseProjectID(account.Name); err == nil {
				counts[project] += len(account.Streams)
			}
		}
	}
	return counts
}

// CatchUps sums up the running catch-ups, and reports whether they concern only queues while all else is healthy.
func CatchUps(s Set) (copied, remaining uint64, onlyQueues bool) {
	onlyQueues = true
	for _, m := range s.Servers() {
		all, othersHealthy, err := m.CatchUps()
		onlyQueues = onlyQueues && err == nil && othersHealthy
		for _, c := range all {
			copied, remaining = copied+c.Copied, remaining+c.Remaining
			onlyQueues = onlyQueues && mapping.QueueOfStream(c.Stream) != ""
		}
	}
	return copied, remaining, onlyQueues
}

// Lagging counts the lagging replicas that startup is waiting for.
func Lagging(s Set) (replicas int) {
	for _, m := range s.Servers() {
		replicas += m.Lagging()
	}
	return replicas
}
