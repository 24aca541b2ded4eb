package engine

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// A failure names the private field that nats-server no longer has. Until natspriv is updated, failover takes 4 to 9 s.
func TestPrivateRaftFieldsAreAccessible(t *testing.T) {
	cluster := start(t)
	waitReady(t, cluster)
	var follower *raftNode
	var next *Server
	for _, m := range cluster.Servers() {
		if got, want := PeerID(m.Name()), m.server.Node(); got != want {
			t.Errorf("%s is %s in Raft groups, and is taken for %s", m.Name(), want, got)
		}
		node := clusterNode(t, m)
		r, err := openRaftNode(node)
		if err != nil {
			t.Fatal(err)
		}
		wait(t, func() string {
			v, ok := r.view()
			peers := node.PeerNames()
			slices.Sort(peers)
			slices.Sort(v.peers)
			if !ok || v.term != node.Term() || v.leader != node.GroupLeader() || v.role != node.State() || !slices.Equal(v.peers, peers) {
				return "its view of the group is another one"
			}
			if v.vote == "" || v.lastAppend.Before(node.Created()) || time.Since(v.lastAppend) < campaignDelay {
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
	t.Run("a campaign needs a current view", func(t *testing.T) { testCampaign(t, follower.node) })
	wait(t, func() string {
		if next.IsClusterLeader() {
			return ""
		}
		view, _ := follower.view()
		follower.campaign(view) // has no effect if a heartbeat arrives within campaignDelay
		time.Sleep(10 * campaignDelay)
		return next.Name() + " does not lead although it is told to ask for votes"
	})
}

// testCampaign checks that only a current view starts a campaign. It uses an unstarted nats-server Raft node in
// catch-up state.
func testCampaign(t *testing.T, like server.RaftNode) {
	field := func(of reflect.Value, name string) reflect.Value {
		f := of.Elem().FieldByName(name)
		return reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem()
	}
	v := reflect.New(reflect.TypeOf(like).Elem())
	elect := time.NewTimer(time.Hour)
	elect.Stop()
	catchup := reflect.New(field(v, "catchup").Type().Elem())
	field(v, "catchup").Set(catchup)
	field(v, "wal").Set(field(reflect.ValueOf(like), "wal"))
	for name, value := range map[string]any{"elect": elect, "term": uint64(4), "leader": "b", "vote": "b", "pindex": uint64(7)} {
		field(v, name).Set(reflect.ValueOf(value))
	}
	n, err := openRaftNode(v.Interface().(server.RaftNode))
	if err != nil {
		t.Fatal(err)
	}
	for _, stale := range []raftView{{term: 3, leader: "b", vote: "b"}, {term: 4, vote: "b"}, {term: 4, leader: "b"}} {
		if n.campaign(stale) || elect.Stop() {
			t.Errorf("campaigned on the stale view %+v", stale)
		}
	}
	if current, _ := n.view(); !n.campaign(current) || !elect.Stop() {
		t.Error("did not campaign on a current view")
	}
	if field(catchup, "pindex").Uint() != 7 {
		t.Error("the catch-up with the failed leader was not marked as stalled")
	}
}

// clusterNode returns the server's node in the meta Raft group.
func clusterNode(t *testing.T, m *Server) server.RaftNode {
	t.Helper()
	nodes := m.nodes
	node := nodes.Of(metaGroup)
	if node == nil {
		t.Fatalf("%s has no group %s", m.Name(), metaGroup)
	}
	return node
}
