package engine

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats.go"
)

// A member that gets a replica is a learner at first: the leader counts it for quorums when it has caught up. But one that the leader
// has not heard within 50 ms counts at once, with an empty Raft log and no say in elections. If the leader dies just then, there is no
// other until it is back. And the replica that is to go is removed, although the new one has nothing.
// Source: nats-server v2.15.3, server/jetstream_cluster.go, selectPeerToAdd; server/raft.go, trackPeer.

const (
	// moveSubject is where a leader tells the cluster how far a move is. It does so before it takes a learner, also if it is a new leader.
	moveSubject = "$SYS.JSC.STREAM.ASSIGNMENT.RECONCILE"
	// learnersEvery is how often a silent learner is taken for heard. The server forgets that after 3 s.
	learnersEvery = time.Second
)

// awaitLearners has the member's leaders take all other members for learners that are behind, until they say otherwise.
func (m *Member) awaitLearners(ctx context.Context) {
	var once sync.Once
	warn := func(err error) {
		once.Do(func() {
			m.log.LogAttrs(ctx, slog.LevelWarn, "cannot track Raft learners; a moving queue may briefly have only two replicas", slog.Any("err", err))
		})
	}
	nodes, err := raftNodesOf(m.server)
	if err != nil {
		warn(err)
		return
	}
	moves := make(chan struct{}, 1)
	system, err := m.SystemConn()
	if err == nil {
		defer system.Close()
		_, err = system.Subscribe(moveSubject, func(*nats.Msg) {
			select {
			case moves <- struct{}{}:
			default:
			}
		})
	}
	if err != nil {
		warn(err)
		return
	}
	t := time.NewTicker(learnersEvery)
	defer t.Stop()
	routes := routeList{server: m.server}
	var locking sync.Map // a set of nodes
	for {
		select {
		case <-ctx.Done():
			return
		case <-moves:
		case now := <-t.C:
			if len(routes.members(now)) < 3 {
				continue // nothing can move
			}
		}
		var others []string
		for _, r := range routes.members(time.Now()) {
			others = append(others, raftID(r.name))
		}
		for _, node := range nodes.Led() {
			if node.Group() == clusterGroup {
				continue
			}
			if _, waits := locking.LoadOrStore(node, nil); waits {
				continue
			}
			go func() { // it waits for the node's lock, as long as a disk hangs
				defer locking.Delete(node)
				if err := natspriv.ExpectLearners(node, others, learnersEvery); err != nil {
					warn(err)
				}
			}()
		}
	}
}
