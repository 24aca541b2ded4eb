package engine

import (
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// When this fails, the error says which field the server has no more. Until raftnodes.go knows
// what took its place, the queues of a dead member wait 4 to 9 s for another leader.
func TestTheServerHasWhatIsReachedInIt(t *testing.T) {
	cluster := start(t)
	waitReady(t, cluster)
	var follower *raftNode
	var next *Member
	for _, m := range cluster.Members() {
		if got, want := raftID(m.Name()), m.server.Node(); got != want {
			t.Errorf("%s is %s in Raft groups, and is taken for %s", m.Name(), want, got)
		}
		node := clusterNode(t, m)
		r, err := openRaftNode(node)
		if err != nil {
			t.Fatal(err)
		}
		wait(t, func() string {
			v, ok := r.look()
			peers := node.PeerNames()
			slices.Sort(peers)
			slices.Sort(v.peers)
			if !ok || v.term != node.Term() || v.leader != node.GroupLeader() || v.role != node.State() || !slices.Equal(v.peers, peers) {
				return "its view of the group is another one"
			}
			if v.vote == "" || v.wrote.Before(node.Created()) || time.Since(v.wrote) < votesAfter {
				return "it has not voted, or does not say when its log was written"
			}
			return ""
		})
		if !node.Leader() {
			follower, next = r, m
		}
	}
	if next == nil {
		t.Fatal("all lead")
	}
	wantCatchupStalled(t, follower)
	wait(t, func() string {
		if next.IsClusterLeader() {
			return ""
		}
		follower.campaign() // in vain when the leader is heard from before votesAfter is over
		time.Sleep(10 * votesAfter)
		return next.Name() + " does not lead although it is told to ask for votes"
	})
}

// wantCatchupStalled gives a node a catchup, which it does not get to see.
func wantCatchupStalled(t *testing.T, n *raftNode) {
	t.Helper()
	n.node.(sync.Locker).Lock()
	defer n.Unlock()
	field := fieldNamed(reflect.ValueOf(n.node).Elem(), "catchup")
	field = reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
	defer field.Set(reflect.ValueOf(field.Interface()))
	field.Set(reflect.New(field.Type().Elem()))
	if !n.stallCatchup(time.Now()) || field.Elem().FieldByName("pindex").Uint() != *n.last {
		t.Error("a node that catches up with a dead leader would ask for no votes")
	}
}

// clusterNode returns the member's part in the group of the cluster.
func clusterNode(t *testing.T, m *Member) server.RaftNode {
	t.Helper()
	nodes, err := raftNodesOf(m.server)
	if err != nil {
		t.Fatal(err)
	}
	nodes.lock.RLock()
	defer nodes.lock.RUnlock()
	node := (*nodes.all)[clusterGroup]
	if node == nil {
		t.Fatalf("%s has no group %s", m.Name(), clusterGroup)
	}
	return node
}

func TestAFieldThatIsGoneIsNamed(t *testing.T) {
	v := reflect.ValueOf(&struct{ elect int }{elect: 1}).Elem()
	for name, want := range map[string]bool{"elect": false, "timer": true} {
		if _, err := fieldOf[int](v, name); (err != nil && strings.Contains(err.Error(), name)) != want {
			t.Errorf("%s: got error %v", name, err)
		}
	}
	if _, err := fieldOf[string](v, "elect"); err == nil {
		t.Error("a field of another type is taken")
	}
}
