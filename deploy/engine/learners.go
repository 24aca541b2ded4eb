package engine

import (
	"context"
	"sync"
	"time"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats.go"
)

// A new replica starts as a learner, and counts towards the quorum once it has caught up. But if the learner does not
// respond within 50 ms, nats-server counts it immediately, although its log is empty and it cannot vote. If the leader then
// fails, the group stays leaderless until that leader returns. The outgoing replica is also removed while the new one is
// still empty. Source: nats-server v2.15.4, server/jetstream_cluster.go, selectPeerToAdd; server/raft.go, trackPeer.

const (
	// moveSubject carries the progress of a replica move. Every leader, even a new one, reports before it adds the learner.
	moveSubject = "$SYS.JSC.STREAM.ASSIGNMENT.RECONCILE"
	// learnersEvery is how often a silent learner's last-contact time is refreshed. nats-server expires it after 3 s.
	learnersEvery = time.Second
	noLearners    = "cannot track Raft learners; a moving queue may briefly have only two replicas"
)

// awaitLearners makes local stream leaders treat servers outside their groups as lagging learners, until those report progress.
func (m *Server) awaitLearners(ctx context.Context, system *nats.Conn) error {
	var warned sync.Once
	moves := make(chan struct{}, 1)
	if _, err := system.Subscribe(moveSubject, func(*nats.Msg) { offer(moves, struct{}{}) }); err != nil {
		return err
	}
	t := time.NewTicker(learnersEvery)
	defer t.Stop()
	routes := routeList{server: m.server}
	var locking sync.Map // set of Raft nodes with an update in progress
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-moves:
		case now := <-t.C:
			if len(routes.members(now)) < 3 {
				continue // a replica can move only if there is a fourth server
			}
		}
		var others []string
		for _, r := range routes.members(time.Now()) {
			others = append(others, PeerID(r.name))
		}
		for _, node := range m.nodes.Led() {
			if node.Group() == metaGroup {
				continue
			}
			if _, waits := locking.LoadOrStore(node, nil); waits {
				continue
			}
			go func() { // blocks on the Raft node's lock while a disk hangs
				defer locking.Delete(node)
				if err := natspriv.ExpectLearners(node, others, learnersEvery); err != nil {
					warned.Do(func() { m.warn(noLearners, err) })
				}
			}()
		}
	}
}
