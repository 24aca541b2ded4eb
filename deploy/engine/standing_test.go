package engine

import (
	"slices"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
)

// When this fails with the name of a field, the server has it no more. Until standing.go knows what took its place, groups that rest
// send their heartbeats.
func TestOnlyNodesOfOneStandingAreTakenForHeard(t *testing.T) {
	cluster := start(t)
	waitReady(t, cluster)
	var leader, follower server.RaftNode
	var followers []string
	var standing string
	wait(t, func() string {
		leader, followers = nil, nil
		for _, m := range cluster.Members() {
			if node := clusterNode(t, m); node.Leader() {
				leader = node
			} else {
				follower, followers = node, append(followers, node.ID())
			}
		}
		if leader == nil {
			return "nobody leads"
		}
		s, err := lockSettled(leader, server.Leader)
		if err != nil {
			return err.Error()
		}
		s.Unlock()
		if standing = s.standing; !hearLeader(follower, leader.ID(), standing) || !hearFollowers(leader, standing, followers) {
			return "nodes of one standing do not hear each other"
		}
		return ""
	})
	for what, heard := range map[string]bool{
		"a leader with another log":       hearLeader(follower, leader.ID(), standing+"0"),
		"a leader of another term":        hearLeader(follower, leader.ID(), "1"+standing),
		"a member that does not lead":     hearLeader(follower, followers[0], standing),
		"another leader, by a leader":     hearLeader(leader, followers[0], standing),
		"followers of an earlier call":    hearFollowers(leader, standing+"0", followers),
		"all followers, of which one is":  hearFollowers(leader, standing, followers[:1]),
		"a member that is about to join":  hearFollowers(leader, standing, append(slices.Clone(followers), raftID("new"))),
		"a stranger in a follower's seat": hearFollowers(leader, standing, []string{followers[0], raftID("new")}),
		"followers, by a follower":        hearFollowers(follower, standing, []string{leader.ID(), followers[0]}),
	} {
		if heard {
			t.Errorf("taken for heard: %s", what)
		}
	}
}

func TestOneMemberThatNeedsAHeartbeatGetsIt(t *testing.T) {
	marks := map[string]string{"a": "sss-", "b": "sos-", "c": "--o-"}
	for group, want := range [][]string{{"a", "b"}, nil, nil, nil} {
		got, ok := present(marks, group)
		if slices.Sort(got); !slices.Equal(got, want) || ok != (want != nil) {
			t.Errorf("group %d: got %v, %t, want %v", group, got, ok, want)
		}
	}
	if _, ok := present(nil, 0); ok {
		t.Error("a roll call without answers counts")
	}
}
