package maintenance

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"dms/deploy/engine"
	"dms/deploy/membership"
	"dms/deploy/node/servers"
	"dms/deploy/node/task"
	"dms/mapping"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
	"dms/tenancy/storage/noderpc"
)

const (
	// idleScanInterval is how often a node looks for queues to hibernate.
	idleScanInterval = time.Minute
	// unusedFor is how long no node may have used a queue. It is shorter than queues.sleep_after, because nodes do not track use
	// across restarts.
	unusedFor = 10 * time.Minute
)

// Hibernator removes the streams of idle queues.
type Hibernator struct {
	After    time.Duration // 0 disables hibernation
	Nodes    *noderpc.Endpoint
	Records  *kv.Bucket // the control records
	Servers  servers.Set
	Accounts *accounts.Accounts
	Broker   *mapping.Broker
	Tasks    *task.Group

	failed       panics.Backoff                    // by queue ID
	projectTurns jsclient.Turns[tenancy.ProjectID] // of the requests that wait for room

	turn         jsclient.Turn // guards the fields below
	tried        map[domain.QueueRef]time.Time
	anyEmpty     bool // see allHoldMessages
	emptyChecked time.Time
}

var idleCheckTopic = noderpc.Topic[schema.IdleCheckRequest, schema.IdleCheckResponse]{Name: "rest"}

// Serve reports to other nodes whether this node uses a queue, and what its replicas hold.
func (h *Hibernator) Serve() (stop func(), err error) {
	return idleCheckTopic.Serve(h.Nodes, func(q schema.IdleCheckRequest) (schema.IdleCheckResponse, error) {
		r := h.Broker.CheckIdle(q)
		if !q.Replicas {
			return r, nil
		}
		all, err := servers.ReplicasOf(h.Servers, h.Accounts, q.Queue)
		for _, one := range all {
			r.Replicas = append(r.Replicas, schema.Replica{Messages: one.Messages, Last: one.Last})
		}
		return r, err
	})
}

// CheckIdle asks all nodes whether a queue can hibernate. It adds a response for each node that has left the cluster.
func (h *Hibernator) CheckIdle(ctx context.Context, q schema.IdleCheckRequest) ([]schema.IdleCheckResponse, error) {
	departed, err := membership.Departed(ctx, h.Records)
	if err != nil {
		return nil, err
	}
	r, err := idleCheckTopic.CallCurrent(ctx, h.Nodes, q)
	all := r.All
	for _, name := range departed {
		all = append(all, schema.IdleCheckResponse{Ended: name})
	}
	return all, err
}

// lastActive is when a stream was created or last received a message.
func lastActive(r engine.Replica) time.Time { return time.Unix(0, max(r.Created, r.LastAt)) }

// idleQueues lists the empty queues whose replica on this node matches, the longest idle first.
func (h *Hibernator) idleQueues(match func(engine.Replica) bool) (idle []domain.QueueRef, err error) {
	all, err := servers.Queues(h.Servers)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b servers.QueueReplica) int { return lastActive(a.Replica).Compare(lastActive(b.Replica)) })
	for _, r := range all {
		if r.Messages == 0 && match(r.Replica) {
			idle = append(idle, r.Queue)
		}
	}
	return idle, nil
}

// StartIdleScan periodically hibernates the idle queues whose streams this node leads. It returns nil if hibernation is disabled.
func (h *Hibernator) StartIdleScan() (wait func()) {
	after := h.After
	if after == 0 {
		return nil
	}
	return h.Tasks.Every(min(idleScanInterval, after), func(ctx context.Context) {
		idle, err := h.idleQueues(func(r engine.Replica) bool { return r.Led && time.Since(lastActive(r)) > after })
		if err != nil && ctx.Err() == nil {
			h.Nodes.Log.LogAttrs(ctx, slog.LevelWarn, "failed to list idle queues; will retry", slog.Any("err", err))
		}
		for _, q := range idle {
			if ctx.Err() != nil {
				break
			}
			if _, err := h.hibernate(ctx, q, min(unusedFor, after)); err != nil {
				h.Nodes.Log.LogAttrs(ctx, slog.LevelWarn, "cannot hibernate a queue yet", slog.String("queue", string(q.Queue)), slog.Any("err", err))
			}
		}
	})
}

// hibernate confines a panic to the attempt for one queue.
func (h *Hibernator) hibernate(ctx context.Context, q domain.QueueRef, unused time.Duration) (done bool, err error) {
	err = h.failed.Do(h.Nodes.Log, "hibernation", string(q.Queue), func() (err error) {
		done, err = h.Broker.Hibernate(ctx, q, unused)
		return err
	}, "project", string(q.Project), "queue", string(q.Queue))
	return done, err
}

// Enabled reports whether queues can hibernate. If so, a new queue has no stream until its first use.
func (h *Hibernator) Enabled() bool { return h.After > 0 }

// Near its stream limit, a node hibernates the longest-idle empty queues without waiting for queues.sleep_after.

const (
	// Percentages of the stream limit. The streams above crowdedPercent are kept for queues that resume.
	evictPercent   = 90
	crowdedPercent = 95

	// Below readyPercent and readyStreams, new queues get their streams when they are polled. Each costs memory and CPU time while idle.
	readyPercent, readyStreams = 5, 100

	evictEvery = 2 * time.Second
	// evictAge protects a queue that has just resumed.
	evictAge = 10 * time.Second
	// evictUnused is how long no node may have used a queue. Stopping an idle coordinator counts as a use, so this is shorter
	// than Broker.CheckIdle waits.
	evictUnused = 50 * time.Millisecond
	// evictRetry is how long a queue that could not hibernate is left alone. An attempt costs a write.
	evictRetry = 30 * time.Second
)

// errRoomSoon is the result at the stream limit while some active queues hold no messages.
var errRoomSoon = errcode.Errorf(errcode.Unavailable, "the cluster has reached its limit of active queues, and no empty queue can hibernate yet; retry the request")

// EvictStream returns nil once this node is below its stream limit, and hibernates an empty queue if necessary. Projects take turns.
// It fails within three seconds if every active queue holds messages, and otherwise shortly before ctx ends.
func (h *Hibernator) EvictStream(ctx context.Context, id tenancy.ProjectID) error {
	if end, ok := ctx.Deadline(); ok { // leave time to create the stream
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, end.Add(-time.Second))
		defer cancel()
	}
	asked := time.Now()
	endTurn, err := h.projectTurns.Take(ctx, id)
	if err != nil {
		return errRoomSoon
	}
	defer endTurn()
	for servers.AtStreamLimit(h.Servers, 100) && !h.evictOne(ctx, 100, false) {
		if !h.Enabled() || h.allHoldMessages(ctx, asked) && servers.AtStreamLimit(h.Servers, 100) {
			return store.ErrNoRoom
		}
		if !tick.Sleep(ctx, jsclient.LongestPause) {
			return errRoomSoon
		}
	}
	return nil
}

// allHoldMessages reports whether every active queue on this node had messages at a time after since. The stream of an empty queue
// can still hold consumed ones, for their deduplication IDs. That check is shared, because it takes a request for each queue, and
// counts only after a pause, in which this node catches up with the streams that were being created or deleted.
func (h *Hibernator) allHoldMessages(ctx context.Context, since time.Time) bool {
	all, err := servers.Queues(h.Servers)
	if err != nil || slices.ContainsFunc(all, func(r servers.QueueReplica) bool { return r.Messages == 0 }) || h.turn.Take(ctx) != nil {
		return false
	}
	defer h.turn.End()
	if time.Since(h.emptyChecked) > evictEvery {
		h.anyEmpty = slices.ContainsFunc(all, func(r servers.QueueReplica) bool {
			q, err := h.Broker.Queue(ctx, r.Queue)
			return err == nil && q.Messages == 0 || store.Has(err, errcode.QueueNotFound) || ctx.Err() != nil
		})
		h.emptyChecked = time.Now()
	}
	return !h.anyEmpty && h.emptyChecked.After(since) && time.Since(h.emptyChecked) >= jsclient.LongestPause
}

// NearStreamLimit reports whether the node must reject new queues. With hibernation it never does, because they get no stream.
func (h *Hibernator) NearStreamLimit() bool {
	return !h.Enabled() && servers.AtStreamLimit(h.Servers, crowdedPercent)
}

// PlentyOfStreams implements store.Capacity.
func (h *Hibernator) PlentyOfStreams() bool {
	return !slices.ContainsFunc(h.Servers.Servers(), func(m *engine.Server) bool { return m.Fuller(readyPercent) || m.RaftGroups() >= readyStreams })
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
		h.tried = make(map[domain.QueueRef]time.Time)
	}
	maps.DeleteFunc(h.tried, func(_ domain.QueueRef, at time.Time) bool { return time.Since(at) > evictRetry })
	idle, _ := h.idleQueues(func(r engine.Replica) bool { // none while the server is down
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

func (h *Hibernator) evict(q domain.QueueRef) bool {
	ctx, cancel := context.WithTimeout(h.Tasks.Context, jsclient.FailoverTimeout)
	defer cancel()
	hibernated, err := h.hibernate(ctx, q, evictUnused)
	if err != nil && h.Tasks.Context.Err() == nil {
		h.Nodes.Log.Warn("failed to hibernate a queue near the limit of active queues", "queue", string(q.Queue), "err", err)
	}
	return hibernated
}
