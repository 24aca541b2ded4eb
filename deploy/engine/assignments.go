package engine

import (
	"time"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats-server/v2/server"
)

// assignmentsTimeout is how long a shutdown waits for streams that are still opening, as in nats-server.
const assignmentsTimeout = 10 * time.Second

// finishAssignments stops accepting new replicas, and waits until the accepted ones are open. nats-server never closes the Raft log of a
// stream whose opening a shutdown interrupts, and that log would write to the data directory of the next server in this process.
// Source: nats-server v2.15.4, server/jetstream_cluster.go, createRaftGroup; server/raft.go, initRaftNode.
func (m *Server) finishAssignments() {
	node := m.nodes.Of(metaGroup)
	if node == nil {
		return
	}
	decided, err := natspriv.OpenApplyQueue(node)
	if err != nil {
		m.warn("cannot read the nats-server apply queue; Raft logs may stay open after shutdown", err)
		return
	}
	t := time.NewTicker(pollEvery)
	defer t.Stop()
	for end := time.Now().Add(assignmentsTimeout); node.State() != server.Closed && time.Now().Before(end); <-t.C {
		_ = node.StepDown() // only a follower can pause; StepDown fails harmlessly on a follower
		if node.PauseApply() == nil && decided.Empty() {
			return
		}
	}
}
