package engine

import (
	"slices"
	"testing"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats-server/v2/server"
)

// A failure may mean that nats-server has dropped a private field. Until natspriv is updated, idle groups send
// individual heartbeats.
func TestContactIsRecordedOnlyAtTheSameLogPosition(t *testing.T) {
	cluster := start(t)
	waitReady(t, cluster)
	var leader, follower server.RaftNode
	var followers []string
	var position string
	wait(t, func() string {
		leader, followers = nil, nil
		for _, m := range cluster.Servers() {
			if node := clusterNode(t, m); node.Leader() {
				leader = node
			} else {
				follower, followers = node, append(followers, node.ID())
			}
		}
		if leader == nil {
			return "nobody leads"
		}
		var ok bool
		if position, ok = natspriv.LeaderPosition(leader); !ok {
			return "the leader has no standing"
		}
		if !natspriv.RecordLeaderContact(follower, leader.ID(), position) || !natspriv.RecordFollowerContact(leader, position, followers) {
			return "nodes of one standing do not hear each other"
		}
		return ""
	})
	for what, contact := range map[string]bool{
		"a leader with another log":       natspriv.RecordLeaderContact(follower, leader.ID(), position+"0"),
		"a leader of another term":        natspriv.RecordLeaderContact(follower, leader.ID(), "1"+position),
		"a member that does not lead":     natspriv.RecordLeaderContact(follower, followers[0], position),
		"another leader, by a leader":     natspriv.RecordLeaderContact(leader, followers[0], position),
		"followers of an earlier call":    natspriv.RecordFollowerContact(leader, position+"0", followers),
		"all followers, of which one is":  natspriv.RecordFollowerContact(leader, position, followers[:1]),
		"a member that is about to join":  natspriv.RecordFollowerContact(leader, position, append(slices.Clone(followers), PeerID("new"))),
		"a stranger in a follower's seat": natspriv.RecordFollowerContact(leader, position, []string{followers[0], PeerID("new")}),
		"followers, by a follower":        natspriv.RecordFollowerContact(follower, position, []string{leader.ID(), followers[0]}),
	} {
		if contact {
			t.Errorf("taken for heard: %s", what)
		}
	}
}

func TestOneDifferingReplicaForcesAnIndividualHeartbeat(t *testing.T) {
	statuses := map[string]string{"a": "sss-", "b": "sos-", "c": "--o-"}
	for group, want := range [][]string{{"a", "b"}, nil, nil, nil} {
		got, ok := currentFollowers(statuses, group)
		if slices.Sort(got); !slices.Equal(got, want) || ok != (want != nil) {
			t.Errorf("group %d: got %v, %t, want %v", group, got, ok, want)
		}
	}
	if _, ok := currentFollowers(nil, 0); ok {
		t.Error("a roll call without answers counts")
	}
}
