package deploy

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"dms/deploy/engine"
	"dms/deploy/internal/membership"
	"dms/deploy/internal/memory"
	"dms/deploy/internal/noderpc"
	"dms/mapping"
	"dms/mapping/dms"
	"dms/tenancy"
)

const (
	restTopic = "rest"
	// sleepEvery is how often a node looks for queues that can sleep.
	sleepEvery = time.Minute
	// unusedFor is for how long no node may have used a queue. A day is not known of nodes that were started since.
	unusedFor = 10 * time.Minute
	// sleepNeeded is the number of streams on a member from which new queues must not get one each.
	sleepNeeded = memory.MinStreams / 4
	learnEvery  = 2 * time.Second
)

// askRest asks all nodes whether a queue can sleep. It answers for those that have left the cluster.
func (n *Node) askRest(ctx context.Context, q mapping.RestQuestion) ([]mapping.Rest, error) {
	gone, err := membership.Departed(ctx, n.control)
	if err != nil {
		return nil, err
	}
	all, err := noderpc.Ask[mapping.Rest](ctx, n.control, n.apiNodes, restTopic, q)
	for _, name := range gone {
		all = append(all, mapping.Rest{Ended: name})
	}
	return all, err
}

// tellRest answers such questions.
func (n *Node) tellRest(context.Context) (stop, error) {
	return answerNodes(n, restTopic, func(_ context.Context, q mapping.RestQuestion) (mapping.Rest, error) {
		r := n.broker.Rest(q)
		if !q.Replicas {
			return r, nil
		}
		all, err := n.replicasOf(q.Queue)
		for _, one := range all {
			r.Replicas = append(r.Replicas, mapping.Replica{Messages: one.Messages, Last: one.Last})
		}
		return r, err
	})
}

// replicasOf lists what this node's members store of a queue.
func (n *Node) replicasOf(queue dms.QueueRef) (all []engine.Replica, err error) {
	account, err := n.tenants.accounts.ID(queue.Project)
	if err != nil {
		return nil, err
	}
	for _, m := range n.storage.Members() {
		held, err := m.ReplicasOf(account)
		if err != nil {
			return nil, err
		}
		for _, r := range held {
			if mapping.QueueOfLog(r.Stream) == queue.Queue {
				all = append(all, r)
			}
		}
	}
	return all, nil
}

// sleepQueues puts the queues to sleep whose streams this node leads, once they have had no message for long enough.
func (n *Node) sleepQueues(context.Context) (stop, error) {
	after := n.config.Queues.SleepAfter
	if after == 0 {
		return nil, nil
	}
	return closing(n.background.every(min(sleepEvery, after), func(ctx context.Context) {
		idle, err := n.idleQueues(func(r engine.Replica) bool { return r.Led && time.Since(lastActive(r)) > after })
		if err == nil && !n.sleepKnown.Load() {
			err = n.learnSleep(ctx, len(idle) > 0)
		}
		for _, q := range idle {
			if err != nil || !n.sleepKnown.Load() || ctx.Err() != nil {
				break
			}
			if _, err = n.broker.Sleep(ctx, q, min(unusedFor, after)); err != nil {
				n.log.LogAttrs(ctx, slog.LevelWarn, "cannot hibernate a queue yet", slog.String("queue", string(q.Queue)), slog.Any("err", err))
				err = nil
			}
		}
		if err != nil && ctx.Err() == nil {
			n.log.LogAttrs(ctx, slog.LevelWarn, "cannot enable queue hibernation yet", slog.Any("err", err))
		}
	})), nil
}

// lastActive is when a stream was created or last received a message.
func lastActive(r engine.Replica) time.Time { return time.Unix(0, max(r.Made, r.LastAt)) }

// idleQueues lists the empty queues whose replica on this node matches, the longest idle first.
func (n *Node) idleQueues(match func(engine.Replica) bool) (idle []dms.QueueRef, err error) {
	var all []engine.Replica
	for _, m := range n.storage.Members() {
		held, err := m.Replicas()
		if err != nil {
			return nil, err
		}
		all = append(all, held...)
	}
	slices.SortFunc(all, func(a, b engine.Replica) int { return lastActive(a).Compare(lastActive(b)) })
	for _, r := range all {
		project, err := tenancy.ParseProjectID(r.Name)
		queue := mapping.QueueOfLog(r.Stream)
		if err == nil && queue != "" && r.Messages == 0 && match(r) {
			idle = append(idle, dms.QueueRef{Project: project, Queue: queue})
		}
	}
	return idle, nil
}

// madeAsleep reports whether a new queue has no stream until it is used.
func (n *Node) madeAsleep() bool { return n.config.Queues.SleepAfter > 0 && n.sleepKnown.Load() }

// awaitSleep lets new queues of an upgraded cluster begin asleep once it holds many streams, also if none of those is ever idle.
func (n *Node) awaitSleep(context.Context) (stop, error) {
	if n.config.Queues.SleepAfter == 0 {
		return nil, nil
	}
	percent := 100 * sleepNeeded / max(streamLimit(n.config), memory.MinStreams)
	return closing(n.background.every(learnEvery, func(ctx context.Context) {
		if !n.sleepKnown.Load() && n.fuller(percent) {
			_ = n.learnSleep(ctx, true) // sleepQueues reports what lasts
		}
	})), nil
}

// learnSleep finds out whether versions are shut out that do not find queues that sleep. Until sleep is of use, operators may go back to
// them. From then on it shuts them out, once no node runs one: those do not answer questions about rest.
func (n *Node) learnSleep(ctx context.Context, ofUse bool) error {
	format, err := n.control.Format(ctx)
	if err == nil && format < engine.FormatSleep && ofUse {
		var all []mapping.Rest
		all, err = noderpc.Ask[mapping.Rest](ctx, n.control, n.apiNodes, restTopic, mapping.RestQuestion{}) // about no queue
		if err == nil && len(all) >= n.apiNodes {
			format, err = engine.FormatSleep, n.control.RaiseFormat(ctx, engine.FormatSleep)
		}
	}
	if err == nil && format >= engine.FormatSleep {
		n.sleepKnown.Store(true)
	}
	return err
}
