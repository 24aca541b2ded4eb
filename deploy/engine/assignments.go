package engine

import (
	"context"
	"log/slog"
	"time"

	"dms/deploy/engine/internal/natspriv"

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
	node := nodes.Of(clusterGroup)
	if node == nil {
		return
	}
	decided, err := natspriv.OpenApplyQueue(node)
	if err != nil {
		m.log.LogAttrs(context.Background(), slog.LevelWarn, "cannot read the nats-server apply queue; Raft logs may stay open after shutdown", slog.Any("err", err))
		return
	}
	t := time.NewTicker(pollEvery)
	defer t.Stop()
	for end := time.Now().Add(assignmentsLimit); node.State() != server.Closed && time.Now().Before(end); <-t.C {
		_ = node.StepDown() // it fails for a follower, and only a follower can pause
		if node.PauseApply() == nil && decided.Empty() {
			return
		}
	}
}
