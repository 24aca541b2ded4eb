package maintenance

import (
	"context"
	"maps"
	"time"

	"dms/deploy/engine"
	"dms/deploy/internal/servers"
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
	// evictTimeout is how long a request waits for a free stream.
	evictTimeout = 5 * time.Second
)

// Full reports whether the node has reached its stream limit and cannot free a stream.
func (h *Hibernator) Full() bool { return !h.makeRoom(100) }

// Crowded reports whether the node must reject new queues.
func (h *Hibernator) Crowded() bool { return !h.makeRoom(crowdedPercent) }

// makeRoom reports whether the node is below a percentage of its stream limit, or has just freed a stream.
func (h *Hibernator) makeRoom(percent int) bool {
	if !servers.AtStreamLimit(h.Servers, percent) {
		return true
	}
	ctx, cancel := context.WithTimeout(h.Tasks.Context, evictTimeout)
	defer cancel()
	return h.evictOne(ctx, percent, false) || !servers.AtStreamLimit(h.Servers, percent)
}

// StartEviction keeps some streams free, so that requests rarely wait for one.
func (h *Hibernator) StartEviction() (wait func()) {
	return h.Tasks.Every(evictEvery, func(ctx context.Context) {
		for more := servers.AtStreamLimit(h.Servers, evictPercent); more; {
			turn, cancel := context.WithTimeout(ctx, evictEvery) // lets waiting requests go next
			more = h.evictOne(turn, evictPercent, true)
			cancel()
		}
	})
}

// evictOne hibernates one queue if the node is at a percentage of its stream limit, and reports whether it did. With onlyLed
// it leaves a queue to the leader of its stream, because concurrent attempts abort each other.
func (h *Hibernator) evictOne(ctx context.Context, percent int, onlyLed bool) bool {
	if !h.Enabled() || h.turn.Take(ctx) != nil {
		return false
	}
	defer h.turn.End()
	if h.tried == nil {
		h.tried = make(map[dms.QueueRef]time.Time)
	}
	maps.DeleteFunc(h.tried, func(_ dms.QueueRef, at time.Time) bool { return time.Since(at) > evictRetry })
	idle, _ := h.idleQueues(func(r engine.Replica) bool { // none while the member is down
		return (r.Led || !onlyLed) && time.Since(lastActive(r)) > evictAge
	})
	for _, q := range idle {
		if _, tried := h.tried[q]; tried {
			continue
		}
		if ctx.Err() != nil || !servers.AtStreamLimit(h.Servers, percent) {
			break
		}
		h.tried[q] = time.Now()
		if h.evict(q) {
			return true
		}
	}
	return false
}

func (h *Hibernator) evict(q dms.QueueRef) bool {
	ctx, cancel := context.WithTimeout(h.Tasks.Context, streams.HoldFor)
	defer cancel()
	hibernated, err := h.hibernate(ctx, q, evictUnused)
	if err != nil && h.Tasks.Context.Err() == nil {
		h.Nodes.Log.Warn("failed to hibernate a queue near the limit of active queues", "queue", string(q.Queue), "err", err)
	}
	return hibernated
}
