package engine

import (
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// campaignCounter is a fake Raft node that counts its campaigns.
type campaignCounter struct {
	fakeVoter
	campaigns int
}

func (c *campaignCounter) campaign(raftView) bool { c.campaigns++; return true }

func TestOnlyALeaderDisplacedByARejoiningPeerCampaigns(t *testing.T) {
	leaderless := raftView{term: 9, role: server.Follower}
	for name, c := range map[string]struct {
		view         raftView
		disconnected []int // disconnected peers at each poll, a second apart; -1 means that this server is partitioned
		asked        int   // campaigns expected at the last poll
	}{
		"a member has come back":      {leaderless, []int{1, 1, 0}, 1},
		"one of two has come back":    {leaderless, []int{2, 2, 1, 1}, 1},
		"it is away still":            {leaderless, []int{1, 1, 1}, 0},
		"it was away itself":          {leaderless, []int{1, -1, 0}, 0},
		"nobody was away":             {leaderless, []int{0, 0, 0}, 0},
		"that was long ago":           {leaderless, []int{1, 0, 0, 0, 0, 0, 0}, 0},
		"the other one has its vote":  {raftView{term: 9, role: server.Follower, vote: "other"}, []int{1, 0}, 0},
		"another one leads":           {raftView{term: 9, role: server.Follower, leader: "other"}, []int{1, 0}, 0},
		"it is asking for votes":      {raftView{term: 9, role: server.Candidate}, []int{1, 0}, 0},
		"it has given up of its will": {raftView{term: 9, role: server.Follower, vote: "self"}, []int{1, 0}, 0},
	} {
		var node campaignCounter
		node.raftView = c.view
		d := reelection{groups: func() (map[string]voter, error) { return map[string]voter{"group": &node}, nil }}
		now := time.Now()
		for _, disconnected := range c.disconnected {
			now, node.campaigns = now.Add(time.Second), 0
			d.poll(now, disconnected >= 0, disconnected)
		}
		if node.campaigns != c.asked {
			t.Errorf("%s: it asks %d times, want %d", name, node.campaigns, c.asked)
		}
	}
}

func TestLeaderElectedJustBeforeARejoinCampaigns(t *testing.T) {
	var node campaignCounter
	node.raftView = raftView{term: 8, role: server.Leader}
	s := failover{leaderless: map[string]*leaderlessGroup{"group": {group: "group", node: &node}}}
	d := reelection{groups: func() (map[string]voter, error) { return map[string]voter{}, nil }}
	now := time.Now()
	d.poll(now, true, 1)
	d.add(s.poll(t.Context(), now, &failureDetector{size: 3}, true, false))
	node.raftView = raftView{term: 9, role: server.Follower}
	d.poll(now.Add(listLedEvery/2), true, 0)
	if node.campaigns != 1 {
		t.Errorf("it asks %d times, want 1", node.campaigns)
	}
}
