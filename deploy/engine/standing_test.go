package engine

import (
	"slices"
	"testing"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats-server/v2/server"
)

// When this fails, the server may have lost a field. Until natspriv knows what took its place, groups that rest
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
		var ok bool
		if standing, ok = natspriv.LeaderStanding(leader); !ok {
			return "the leader has no standing"
		}
		if !natspriv.HearLeader(follower, leader.ID(), standing) || !natspriv.HearFollowers(leader, standing, followers) {
			return "nodes of one standing do not hear each other"
		}
		return ""
	})
	for what, heard := range map[string]bool{
		"a leader with another log":       natspriv.HearLeader(follower, leader.ID(), standing+"0"),
		"a leader of another term":        natspriv.HearLeader(follower, leader.ID(), "1"+standing),
		"a member that does not lead":     natspriv.HearLeader(follower, followers[0], standing),
		"another leader, by a leader":     natspriv.HearLeader(leader, followers[0], standing),
		"followers of an earlier call":    natspriv.HearFollowers(leader, standing+"0", followers),
		"all followers, of which one is":  natspriv.HearFollowers(leader, standing, followers[:1]),
		"a member that is about to join":  natspriv.HearFollowers(leader, standing, append(slices.Clone(followers), raftID("new"))),
		"a stranger in a follower's seat": natspriv.HearFollowers(leader, standing, []string{followers[0], raftID("new")}),
		"followers, by a follower":        natspriv.HearFollowers(follower, standing, []string{leader.ID(), followers[0]}),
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
