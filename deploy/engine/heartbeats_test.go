package engine

import (
	"context"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// An idle group's heartbeats come from batchHeartbeats, and its followers receive them.
func TestHeartbeatsAreBatched(t *testing.T) {
	cluster := start(t)
	waitReady(t, cluster)
	nodes := make(map[bool]server.RaftNode) // a leader under true, a follower under false
	for _, m := range cluster.Servers() {
		node := clusterNode(t, m)
		nodes[node.Leader()] = node
	}
	if len(nodes) < 2 {
		t.Fatal("nobody leads the cluster")
	}
	follower, err := openRaftNode(nodes[false])
	if err != nil {
		t.Fatal(err)
	}
	active, err := fieldOf[time.Time](reflect.ValueOf(nodes[true]).Elem(), "active")
	if err != nil {
		t.Fatal(err)
	}
	leader := nodes[true].(interface {
		TryRLock() bool
		RUnlock()
	})
	var last time.Time
	var term uint64
	inARow := 0 // consecutive batched heartbeats within one term
	wait(t, func() string {
		if !leader.TryRLock() {
			return "the leader is busy"
		}
		sent := active.Add(-heartbeatGrace) // the send time, if the heartbeat was batched
		leader.RUnlock()
		v, ok := follower.view()
		var contact time.Time
		for _, p := range nodes[false].Peers() {
			if p.ID == v.leader {
				contact = p.Last
			}
		}
		switch {
		case !ok || contact.Before(sent) || contact.After(sent.Add(heartbeatGrace)) || sent.Equal(last):
		case v.term == term && sent.Sub(last) < 2*heartbeatInterval:
			inARow++
		default:
			inARow = 1
		}
		if ok && !contact.Before(sent) {
			last, term = sent, v.term
		}
		if inARow < 3 {
			return "heartbeats of ours do not come one after the other"
		}
		return ""
	})
}

// idleGroup is a fake Raft node that counts its heartbeats.
type idleGroup struct {
	server.RaftNode
	sync.RWMutex
	active time.Time
	wal    server.WAL
	beats  int
}

type idleLog struct {
	server.WAL
	mu    sync.RWMutex
	state server.StreamState
}

func (g *idleGroup) SendHeartbeat() { g.beats++ }

func unanswered(_ context.Context, idle []server.RaftNode) []server.RaftNode { return idle }

func TestManyIdleGroupsHalveTheirHeartbeatRate(t *testing.T) {
	const rounds = 8
	for _, c := range []struct {
		groups int
		rested time.Duration
		want   int
	}{{manyLed, time.Hour, rounds}, {manyLed + 1, time.Hour, rounds / 2}, {3 * maxHeartbeatBatch, time.Hour, rounds / 2}, {3 * maxHeartbeatBatch, 0, rounds}} {
		synctest.Test(t, func(t *testing.T) {
			led := make([]server.RaftNode, c.groups)
			for i := range led {
				led[i] = &idleGroup{wal: &idleLog{mu: sync.RWMutex{}, state: server.StreamState{LastTime: time.Now().Add(-c.rested)}}}
			}
			tick := time.NewTicker(heartbeatInterval)
			defer tick.Stop()
			for range rounds {
				heartbeatRound(t.Context(), led, unanswered)
				<-tick.C
				for _, n := range led {
					if time.Since(n.(*idleGroup).active) > heartbeatInterval {
						t.Fatalf("%+v: the server would send a heartbeat itself", c)
					}
				}
			}
			for _, n := range led {
				if got := n.(*idleGroup).beats; got != c.want {
					t.Fatalf("%+v: a group has sent %d heartbeats", c, got)
				}
			}
		})
	}
}

// beatCounter is a fake Raft leader that counts its heartbeats.
type beatCounter struct {
	fakeVoter
	beats int
}

func (c *beatCounter) heartbeat() { c.beats++ }

func TestBlockedLeaderSendsExtraHeartbeatsAfterPeerFailure(t *testing.T) {
	var stuck, busy, idle beatCounter
	stuck.waitsFor = 7
	q := quorumWatch{groups: func() (map[string]voter, error) {
		return map[string]voter{"stuck": &stuck, "busy": &busy, "idle": &idle}, nil
	}}
	now := time.Now()
	for i, step := range []struct {
		after time.Duration
		died  bool
		want  int
	}{{0, false, 0}, {routesEvery, false, 0}, {routesEvery, true, 0}, {urgentEvery, false, 0}, {routesEvery, false, 1}, {routesEvery, false, 2}, {quorumFor, false, 2}} {
		now = now.Add(step.after)
		busy.waitsFor++
		q.poll(now, step.died)
		if stuck.beats != step.want || busy.beats > 0 || idle.beats > 0 {
			t.Errorf("look %d: %d heartbeats, want %d; and %d and %d of groups that need none", i, stuck.beats, step.want, busy.beats, idle.beats)
		}
	}
}
