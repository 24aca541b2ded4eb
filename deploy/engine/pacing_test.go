package engine

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// pacerSimulation simulates the Raft nodes of member a, with the server's election timers.
type pacerSimulation struct {
	pacer
	now       time.Time
	nodes     map[string]*simulatedNode
	routes    []route
	delay     time.Duration
	writeTime time.Duration // time to persist a campaign's term and vote
	campaigns int
	peak      int // highest number of concurrent elections
}

type simulatedNode struct {
	raftView
	of         *pacerSimulation
	timer, won time.Time
	written    time.Time // the node is locked until this time
	hopeless   bool      // the node never wins an election
}

const electionTakes = 100 * time.Millisecond

func newPacerSimulation(groups int, routes ...route) *pacerSimulation {
	e := &pacerSimulation{now: time.Unix(1e9, 0), nodes: make(map[string]*simulatedNode), routes: routes}
	for i := range groups {
		view := raftView{term: 1, vote: PeerID("b"), peers: []string{PeerID("a"), PeerID("b"), PeerID("c")}}
		e.nodes[fmt.Sprint(i)] = &simulatedNode{raftView: view, of: e, timer: e.now.Add(electionWait)}
	}
	e.pacer = pacer{
		self: PeerID("a"), log: discard(), requested: func(string) bool { return false },
		open: func(group string) (pacedNode, bool) { return e.nodes[group], true },
		list: func(followers bool) (groups []string) {
			for group, n := range e.nodes {
				if n.leader == "" || followers && n.role != server.Leader {
					groups = append(groups, group)
				}
			}
			return groups
		},
	}
	return e
}

func (n *simulatedNode) view() (raftView, bool)      { return n.raftView, !n.of.now.Before(n.written) }
func (n *simulatedNode) campaign(seen raftView) bool { return n.postpone(seen, campaignDelay) }

func (n *simulatedNode) postpone(_ raftView, by time.Duration) bool {
	n.timer = n.of.now.Add(by)
	return true
}

func (n *simulatedNode) postponeBusy(by time.Duration) { n.timer = n.of.now.Add(by) }

func (e *pacerSimulation) run(t *testing.T, d time.Duration) {
	for end := e.now.Add(d); e.now.Before(end); e.now = e.now.Add(routesEvery) {
		running := 0
		for _, n := range e.nodes {
			switch {
			case e.now.Before(n.written), n.role == server.Leader, n.leader != "" && len(e.routes) > 0:
			case !n.won.IsZero() && e.now.Before(n.won):
				running++
			case !n.won.IsZero():
				n.role, n.leader = server.Leader, e.self
			case !e.now.Before(n.timer):
				e.campaigns++
				n.written = e.now.Add(e.writeTime)
				n.role, n.term, n.leader, n.vote, n.timer = server.Candidate, n.term+1, "", e.self, e.now.Add(electionWait)
				if !n.hopeless && len(e.routes) > 0 {
					n.won = e.now.Add(electionTakes)
				}
			}
		}
		e.peak = max(e.peak, running)
		e.poll(t.Context(), e.now, e.routes, e.delay)
	}
}

func (e *pacerSimulation) led() (count int) {
	for _, n := range e.nodes {
		if n.role == server.Leader {
			count++
		}
	}
	return count
}

var routeToB = route{name: "b"}

func TestManyElectionsRunAFewAtATime(t *testing.T) {
	const groups = 1000
	e := newPacerSimulation(groups, routeToB)
	e.run(t, 2*time.Second)
	if !e.backlogged() {
		t.Errorf("%d waiting elections are no overload", e.backlog)
	}
	e.run(t, 20*time.Second)
	if e.led() != groups || e.campaigns != groups || e.peak > maxPaced {
		t.Errorf("%d of %d groups have a leader after %d campaigns, up to %d at once", e.led(), groups, e.campaigns, e.peak)
	}
	if len(e.paced) > 0 || e.backlogged() {
		t.Errorf("%d groups are still paced", len(e.paced))
	}
	if !e.recovering(e.now) || e.recovering(e.now.Add(recoveryTime)) {
		t.Errorf("the overload does not end %v after the elections", recoveryTime)
	}
}

func TestWritesSlowerThanTheTimeoutDoNotRepeatCampaigns(t *testing.T) {
	const groups = 1000
	e := newPacerSimulation(groups)
	e.writeTime = 30 * time.Second
	for _, n := range e.nodes {
		n.timer = e.now
	}
	if e.run(t, 3*e.writeTime); e.campaigns != groups {
		t.Errorf("%d campaigns in %d groups, want one each", e.campaigns, groups)
	}
}

func TestCampaignsThatCannotSucceedAreRare(t *testing.T) {
	const groups, seconds = 500, 50
	for name, row := range map[string]struct {
		groups       int
		routes       []route
		leader       string
		delay        time.Duration
		least, limit int
	}{
		"no route":                        {},
		"no route to the present leader":  {leader: PeerID("b")},
		"no route to a peer of the group": {routes: []route{{name: "d"}}},
		"votes are lost":                  {routes: []route{routeToB}, least: groups, limit: seconds * maxPaced},
		"the member is starved":           {routes: []route{routeToB}, delay: time.Second, least: minPaced, limit: seconds / 5 * minPaced},
		"few groups keep their own timer": {groups: paceAbove, least: 12 * paceAbove, limit: 12 * paceAbove},
	} {
		e := newPacerSimulation(cmp.Or(row.groups, groups), row.routes...)
		e.delay = row.delay
		for _, n := range e.nodes {
			n.hopeless, n.leader = true, row.leader
		}
		if e.run(t, seconds*time.Second); e.campaigns < row.least || e.campaigns > row.limit {
			t.Errorf("%s: %d campaigns, want %d to %d", name, e.campaigns, row.least, row.limit)
		}
	}
}

func TestEveryPacedGroupGetsItsTurn(t *testing.T) {
	for name, routes := range map[string][]route{"behind failing elections": {routeToB}, "with an outdated list of peers": {{name: "d"}}} {
		e := newPacerSimulation(400, routes...)
		e.requested = func(group string) bool { return e.nodes[group].hopeless }
		for i := range 300 {
			e.nodes[fmt.Sprint(i)].hopeless = true
		}
		if e.run(t, 2*time.Minute); e.led() != 100 {
			t.Errorf("%s: %d of 100 groups have a leader", name, e.led())
		}
	}
}

func TestUrgentElectionsGoFirst(t *testing.T) {
	e := newPacerSimulation(1000, routeToB)
	awaited, denied := e.nodes["1"], e.nodes["2"]
	e.requested = func(group string) bool { return group == "1" }
	for _, n := range e.nodes {
		n.hopeless = n != awaited && n != denied
	}
	e.run(t, 2*time.Second)
	denied.term, denied.vote = 2, ""
	if e.run(t, 1500*time.Millisecond); denied.role != server.Leader {
		t.Error("the member with the longer log has not campaigned")
	}
	if e.run(t, 9*time.Second); awaited.role != server.Leader {
		t.Error("a group that a client waits for has no leader")
	}
}

func TestAReturningMemberWaitsForTheLeaders(t *testing.T) {
	e := newPacerSimulation(500)
	for _, n := range e.nodes {
		n.vote = "" // as if it had denied a vote
	}
	e.run(t, 2*noQuorumWait)
	e.routes = []route{routeToB}
	e.run(t, electionWait-routesEvery)
	for _, n := range e.nodes {
		n.leader = PeerID("b")
	}
	if e.run(t, 2*surveyEvery); e.campaigns > 0 || len(e.paced) > 0 {
		t.Errorf("%d campaigns, and %d groups are still paced", e.campaigns, len(e.paced))
	}
}
