package engine

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"dms/deploy/engine/internal/natspriv"
	"dms/tenancy/base/tick"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

const (
	// heartbeatInterval is nats-server's own Raft heartbeat interval.
	heartbeatInterval = time.Second
	// heartbeatGrace is how late a batched heartbeat may be before nats-server sends its own.
	heartbeatGrace = heartbeatInterval / 5
	// maxHeartbeatBatch limits one burst of heartbeats, so that other work does not wait for the CPU.
	maxHeartbeatBatch = 200
	// If a server leads more than manyLed groups, those without writes for idleAfter get heartbeats at half the rate. nats-server tolerates
	// that, as its own timer also skips some, but a follower takes longer to notice a missed group or entry.
	manyLed   = 50
	idleAfter = 10 * time.Second
)

// batchHeartbeats sends heartbeats in batches, which share system calls and wakeups. If it ends, nats-server sends its own again.
func (m *Server) batchHeartbeats(ctx context.Context, system *nats.Conn) error {
	coalescer, err := m.startCoalescer(system)
	if err != nil {
		return err
	}
	var beating atomic.Bool
	for range tick.Every(ctx, heartbeatInterval) {
		if beating.CompareAndSwap(false, true) {
			go func() { // ends with the server; may block while a disk hangs
				defer beating.Store(false)
				heartbeatRound(ctx, m.nodes.Led(), coalescer.send)
			}()
		}
	}
	return nil
}

// heartbeatRound coalesces the heartbeats of long-idle groups, and spreads the others over half of heartbeatInterval.
func heartbeatRound(ctx context.Context, led []server.RaftNode, coalesce func(context.Context, []server.RaftNode) (left []server.RaftNode)) {
	var due, idle []server.RaftNode
	for _, n := range led {
		switch held, isIdle := holdHeartbeat(n, time.Now(), len(led) > manyLed); {
		case isIdle:
			idle = append(idle, n)
		case held:
			due = append(due, n)
		}
	}
	var called sync.WaitGroup
	called.Go(func() { sendHeartbeats(ctx, coalesce(ctx, idle)) })
	sendHeartbeats(ctx, due)
	called.Wait()
}

func sendHeartbeats(ctx context.Context, due []server.RaftNode) {
	pause := heartbeatInterval / 2 / time.Duration(len(due)/maxHeartbeatBatch+1)
	for i, n := range due {
		if i > 0 && i%maxHeartbeatBatch == 0 && !tick.Sleep(ctx, pause) {
			return
		}
		n.SendHeartbeat()
	}
}

// holdHeartbeat suppresses nats-server's own heartbeat until the next batch is overdue. If held, the caller must send one. A node that is
// locked or has just sent something is not held. With many, a long-idle group is held for two intervals, and idle is true.
func holdHeartbeat(n server.RaftNode, now time.Time, many bool) (held, idle bool) {
	active := now.Add(heartbeatGrace)
	if idle = many && now.Sub(natspriv.LastAppend(n, now)) > idleAfter; idle {
		active = active.Add(heartbeatInterval)
	}
	held = natspriv.SetActive(n, now.Add(-heartbeatInterval/2), active)
	return held, held && idle
}

// A follower notices that it lags only when the leader sends another entry, and the entries that it then fetches count towards a quorum
// only after one more. If the other follower has failed, writers are blocked, so each step would wait a second for a heartbeat.
// Source: nats-server v2.15.4, server/raft.go, processAppendEntry.

// quorumWatch sends extra heartbeats after a peer failure, from local leaders whose entries wait for a quorum.
type quorumWatch struct {
	groups   func() (map[string]voter, error) // lists the Raft groups that this server leads
	failedAt time.Time
	polledAt time.Time
	led      map[string]voter
	waits    map[string]uint64 // first uncommitted log index at the last poll, by Raft group
}

// quorumFor is how long extra heartbeats are sent. It covers the 2 s after which a follower requests lost entries again.
const quorumFor = 5 * time.Second

func (q *quorumWatch) poll(now time.Time, died bool) {
	if died {
		q.failedAt, q.waits = now, make(map[string]uint64)
		q.led, _ = q.groups() // runFailover logs the error, which means an incompatible nats-server
	}
	if now.Sub(q.failedAt) >= quorumFor {
		q.led, q.waits = nil, nil
	}
	if !died && now.Sub(q.polledAt) < routesEvery {
		return // under load, a normal commit can take one poll interval
	}
	q.polledAt = now
	for group, node := range q.led {
		view, ok := node.view()
		if !ok {
			continue
		}
		if view.waitsFor > 0 && view.waitsFor == q.waits[group] {
			node.heartbeat()
		}
		q.waits[group] = view.waitsFor
	}
}
