package engine

import (
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// campaignCounter is a leader that counts how often it asks for votes.
type campaignCounter struct {
	ballot
	campaigns int
}

func (c *campaignCounter) campaign(raftView) bool { c.campaigns++; return true }

func TestOnlyALeaderThatIsDeposedByAReturnAsksForVotes(t *testing.T) {
	unled := raftView{term: 9, role: server.Follower}
	for name, c := range map[string]struct {
		view  raftView
		away  []int // at each look, a second apart; -1 is the member itself
		asked int   // at the last one
	}{
		"a member has come back":      {unled, []int{1, 1, 0}, 1},
		"one of two has come back":    {unled, []int{2, 2, 1, 1}, 1},
		"it is away still":            {unled, []int{1, 1, 1}, 0},
		"it was away itself":          {unled, []int{1, -1, 0}, 0},
		"nobody was away":             {unled, []int{0, 0, 0}, 0},
		"that was long ago":           {unled, []int{1, 0, 0, 0, 0, 0, 0}, 0},
		"the other one has its vote":  {raftView{term: 9, role: server.Follower, vote: "other"}, []int{1, 0}, 0},
		"another one leads":           {raftView{term: 9, role: server.Follower, leader: "other"}, []int{1, 0}, 0},
		"it is asking for votes":      {raftView{term: 9, role: server.Candidate}, []int{1, 0}, 0},
		"it has given up of its will": {raftView{term: 9, role: server.Follower, vote: "self"}, []int{1, 0}, 0},
	} {
		var node campaignCounter
		node.raftView = c.view
		d := deposedWatch{groups: func() (map[string]voter, error) { return map[string]voter{"group": &node}, nil }}
		now := time.Now()
		for _, away := range c.away {
			now, node.campaigns = now.Add(time.Second), 0
			d.look(now, away >= 0, away)
		}
		if node.campaigns != c.asked {
			t.Errorf("%s: it asks %d times, want %d", name, node.campaigns, c.asked)
		}
	}
}

func TestALeaderThatWasElectedJustBeforeAReturnAsksForVotes(t *testing.T) {
	var node campaignCounter
	node.raftView = raftView{term: 8, role: server.Leader}
	s := succession{vacant: map[string]*vacancy{"group": {group: "group", node: &node}}}
	d := deposedWatch{groups: func() (map[string]voter, error) { return map[string]voter{}, nil }}
	now := time.Now()
	d.look(now, true, 1)
	d.add(s.look(t.Context(), now, &neighbours{size: 3}, true, false))
	node.raftView = raftView{term: 9, role: server.Follower}
	d.look(now.Add(listLedEvery/2), true, 0)
	if node.campaigns != 1 {
		t.Errorf("it asks %d times, want 1", node.campaigns)
	}
}
