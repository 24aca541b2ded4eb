package engine

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats-server/v2/server"
)

const (
	// beatEvery is how often the server itself sends a heartbeat.
	beatEvery = time.Second
	// beatLate is how much later ours may come before the server sends its own.
	beatLate = beatEvery / 5
	// mostBeats is how many groups get theirs at once, so that others need not wait for the processor.
	mostBeats = 200
	// Of more than manyLed groups, those that were not written to for restsAfter get every other one. The server itself leaves out one
	// at times, and bears with that. But a member that is late for a new group, or for an entry, waits for the next.
	manyLed    = 50
	restsAfter = 10 * time.Second
)

// beat sends the heartbeats of all idle Raft groups that the member leads together. The server sends each when it is due, with
// a system call and a wakeup at both ends; those that come together share them. If this ends, the server's own go on.
func (m *Member) beat(ctx context.Context) {
	nodes, err := raftNodesOf(m.server)
	if err != nil {
		m.log.LogAttrs(ctx, slog.LevelWarn, "cannot read nats-server Raft state; idle queues will use more CPU", slog.Any("err", err))
		return
	}
	calls, err := m.openRollCalls(nodes)
	if err != nil {
		m.log.LogAttrs(ctx, slog.LevelWarn, "failed to start coalesced heartbeats; idle queues will use more CPU", slog.Any("err", err))
		return
	}
	defer calls.conn.Close()
	t := time.NewTicker(beatEvery)
	defer t.Stop()
	var beating atomic.Bool
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		if beating.CompareAndSwap(false, true) {
			go func() { // ends when the server does; it may wait as long as a disk hangs
				defer beating.Store(false)
				beatAll(ctx, nodes.Led(), calls.call)
			}()
		}
	}
}

// beatAll makes a roll call for the groups that rest, and sends the heartbeats of the others within half the time to the next.
func beatAll(ctx context.Context, led []server.RaftNode, rollCall func(context.Context, []server.RaftNode) (left []server.RaftNode)) {
	var due, resting []server.RaftNode
	for _, n := range led {
		switch held, rests := holdHeartbeat(n, time.Now(), len(led) > manyLed); {
		case rests:
			resting = append(resting, n)
		case held:
			due = append(due, n)
		}
	}
	var called sync.WaitGroup
	called.Go(func() { sendHeartbeats(ctx, rollCall(ctx, resting)) })
	sendHeartbeats(ctx, due)
	called.Wait()
}

func sendHeartbeats(ctx context.Context, due []server.RaftNode) {
	pause := beatEvery / 2 / time.Duration(len(due)/mostBeats+1)
	for i, n := range due {
		if i > 0 && i%mostBeats == 0 {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
		}
		n.SendHeartbeat()
	}
}

// holdHeartbeat keeps the server from sending a heartbeat of a group itself until our next one is late. It does not if none is
// due, as something was written or the last one holds, nor while the node is busy. For one of many that rests, it holds twice as long.
func holdHeartbeat(n server.RaftNode, now time.Time, many bool) (held, resting bool) {
	active := now.Add(beatLate)
	if resting = many && now.Sub(natspriv.LastAppend(n, now)) > restsAfter; resting {
		active = active.Add(beatEvery)
	}
	held = natspriv.SetActive(n, now.Add(-beatEvery/2), active)
	return held, held && resting
}
