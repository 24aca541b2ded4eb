package deploy

import (
	"context"
	"maps"
	"slices"
	"time"

	"dms/deploy/engine"
	"dms/mapping/dms"
	"dms/tenancy/streams"
)

// Near its stream limit, a node hibernates the longest-idle empty queues without waiting for queues.sleep_after.

const (
	// Percentages of the stream limit. The streams above crowdedPercent are kept for queues that resume.
	evictPercent   = 90
	crowdedPercent = 95

	evictEvery = 2 * time.Second
	// evictAge protects a queue that has just resumed.
	evictAge = 10 * time.Second
	// evictUnused is how long no node may have used a queue. Stopping an idle coordinator counts as a use, so this is shorter
	// than Broker.Rest waits.
	evictUnused = 50 * time.Millisecond
	// evictRetry is how long a queue that could not hibernate is left alone. An attempt costs a write.
	evictRetry = 30 * time.Second
	// evictWithin is how long a request waits for a free stream.
	evictWithin = 5 * time.Second
)

// evictions is the state of early hibernation.
type evictions struct {
	turn  streams.Turn // guards tried
	tried map[dms.QueueRef]time.Time
}

// full reports whether the node has reached its stream limit and cannot free a stream.
func (n *Node) full() bool { return !n.makeRoom(100) }

// crowded reports whether the node must reject new queues.
func (n *Node) crowded() bool { return !n.makeRoom(crowdedPercent) }

// fuller reports whether a member of this process has so many percent of the streams that it may have.
func (n *Node) fuller(percent int) bool {
	return slices.ContainsFunc(n.storage.Members(), func(m *engine.Member) bool { return m.Fuller(percent) })
}

// makeRoom reports whether the node is below a percentage of its stream limit, or has just freed a stream.
func (n *Node) makeRoom(percent int) bool {
	if !n.fuller(percent) {
		return true
	}
	ctx, cancel := context.WithTimeout(n.background.ctx, evictWithin)
	defer cancel()
	return n.evictOne(ctx, percent, false) || !n.fuller(percent)
}

// evictQueues keeps some streams free, so that requests rarely wait for one.
func (n *Node) evictQueues(context.Context) (stop, error) {
	return closing(n.background.every(evictEvery, func(ctx context.Context) {
		for more := n.fuller(evictPercent); more; {
			turn, cancel := context.WithTimeout(ctx, evictEvery) // lets waiting requests go next
			more = n.evictOne(turn, evictPercent, true)
			cancel()
		}
	})), nil
}

// evictOne hibernates one queue if the node is at a percentage of its stream limit, and reports whether it did. With onlyLed
// it leaves a queue to the leader of its stream, because concurrent attempts abort each other.
func (n *Node) evictOne(ctx context.Context, percent int, onlyLed bool) bool {
	e := &n.evictions
	if !n.madeAsleep() || e.turn.Take(ctx) != nil {
		return false
	}
	defer e.turn.End()
	if e.tried == nil {
		e.tried = make(map[dms.QueueRef]time.Time)
	}
	maps.DeleteFunc(e.tried, func(_ dms.QueueRef, at time.Time) bool { return time.Since(at) > evictRetry })
	idle, _ := n.idleQueues(func(r engine.Replica) bool { // none while the member is down
		return (r.Led || !onlyLed) && time.Since(lastActive(r)) > evictAge
	})
	for _, q := range idle {
		if _, tried := e.tried[q]; tried {
			continue
		}
		if ctx.Err() != nil || !n.fuller(percent) {
			break
		}
		e.tried[q] = time.Now()
		if n.evict(q) {
			return true
		}
	}
	return false
}

func (n *Node) evict(q dms.QueueRef) bool {
	ctx, cancel := context.WithTimeout(n.background.ctx, streams.HoldFor)
	defer cancel()
	asleep, err := n.broker.Sleep(ctx, q, evictUnused)
	if err != nil && n.background.ctx.Err() == nil {
		n.log.Warn("failed to hibernate a queue near the limit of active queues", "queue", string(q.Queue), "err", err)
	}
	return asleep
}
