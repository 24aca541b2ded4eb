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

// While a group is idle its heartbeats are those of beat, and the others hear them.
func TestHeartbeatsAreSentTogether(t *testing.T) {
	cluster := start(t)
	waitReady(t, cluster)
	nodes := make(map[bool]server.RaftNode) // by whether it leads
	for _, m := range cluster.Members() {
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
	inARow := 0 // without any, there would be elections
	wait(t, func() string {
		if !leader.TryRLock() {
			return "the leader is busy"
		}
		sent := active.Add(-beatLate) // when it is ours
		leader.RUnlock()
		v, ok := follower.look()
		var heard time.Time
		for _, p := range nodes[false].Peers() {
			if p.ID == v.leader {
				heard = p.Last
			}
		}
		switch {
		case !ok || heard.Before(sent) || heard.After(sent.Add(beatLate)) || sent.Equal(last):
		case v.term == term && sent.Sub(last) < 2*beatEvery:
			inARow++
		default:
			inARow = 1
		}
		if ok && !heard.Before(sent) {
			last, term = sent, v.term
		}
		if inARow < 3 {
			return "heartbeats of ours do not come one after the other"
		}
		return ""
	})
}

// idleGroup counts the heartbeats that it is told to send.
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

func unanswered(_ context.Context, resting []server.RaftNode) []server.RaftNode { return resting }

func TestManyGroupsThatRestGetEveryOtherHeartbeat(t *testing.T) {
	const rounds = 8
	for _, c := range []struct {
		groups int
		rested time.Duration
		want   int
	}{{manyLed, time.Hour, rounds}, {manyLed + 1, time.Hour, rounds / 2}, {3 * mostBeats, time.Hour, rounds / 2}, {3 * mostBeats, 0, rounds}} {
		synctest.Test(t, func(t *testing.T) {
			led := make([]server.RaftNode, c.groups)
			for i := range led {
				led[i] = &idleGroup{wal: &idleLog{mu: sync.RWMutex{}, state: server.StreamState{LastTime: time.Now().Add(-c.rested)}}}
			}
			tick := time.NewTicker(beatEvery)
			defer tick.Stop()
			for range rounds {
				beatAll(t.Context(), led, unanswered)
				<-tick.C
				for _, n := range led {
					if time.Since(n.(*idleGroup).active) > beatEvery {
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
