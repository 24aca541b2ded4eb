package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// assignmentsLimit is how long a member that stops waits for the streams that it is opening. The server waits as long for them.
const assignmentsLimit = 10 * time.Second

// finishAssignments has the member take no further streams from the cluster, and waits until it has opened those that it has taken. A
// server that stops first ends what Raft groups need, and never closes the Raft log of one that cannot start for that. That log would
// write into the folder of the next member of this process.
// Source: nats-server v2.15.3, server/jetstream_cluster.go, createRaftGroup; server/raft.go, initRaftNode.
func (m *Member) finishAssignments() {
	nodes, err := raftNodesOf(m.server)
	if err != nil {
		return // that was logged at the start
	}
	node := nodes.of(clusterGroup)
	if node == nil {
		return
	}
	decided, err := openApplyQueue(node)
	if err != nil {
		m.log.LogAttrs(context.Background(), slog.LevelWarn, "files of streams that are being opened may stay open", slog.Any("err", err))
		return
	}
	t := time.NewTicker(pollEvery)
	defer t.Stop()
	for end := time.Now().Add(assignmentsLimit); node.State() != server.Closed && time.Now().Before(end); <-t.C {
		_ = node.StepDown() // it fails for a follower, and only a follower can pause
		if node.PauseApply() == nil && decided.empty() {
			return
		}
	}
}

// applyQueue has what a Raft group has decided, until the server has acted on it.
// Source: nats-server v2.15.3, server/ipqueue.go, ipQueue.
type applyQueue struct {
	lock    sync.Locker
	entries *[]*server.CommittedEntry
	next    *int   // the first of them that was not taken
	taken   *int64 // how many the server works on; atomic
}

func openApplyQueue(n server.RaftNode) (applyQueue, error) {
	q := applyQueue{lock: n.ApplyQ()}
	v := reflect.ValueOf(n.ApplyQ()).Elem()
	var errs [3]error
	q.entries, errs[0] = fieldOf[[]*server.CommittedEntry](v, "elts")
	q.next, errs[1] = fieldOf[int](v, "pos")
	q.taken, errs[2] = fieldOf[int64](v, "inprogress")
	if err := errors.Join(errs[:]...); err != nil {
		return q, fmt.Errorf("open what the cluster has decided: %w", err)
	}
	return q, nil
}

func (q applyQueue) empty() bool {
	q.lock.Lock()
	defer q.lock.Unlock()
	return len(*q.entries) == *q.next && atomic.LoadInt64(q.taken) == 0
}
