package engine

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"pgregory.net/rapid"
)

// fakeVoter is a simulated Raft node that votes as nats-server does.
type fakeVoter struct {
	raftView
	id         string
	log        int       // length of the node's Raft log
	ready      time.Time // when the node finishes applying its log
	elect      time.Time // when the node's election timer fires
	triggered  []time.Time
	votes      int
	heartbeats int
	// caughtUp is when this leader's lagging follower has caught up, and can confirm the next heartbeat.
	caughtUp time.Time
}

func (b *fakeVoter) heartbeat() {
	b.heartbeats++
	b.unconfirmed = b.unconfirmed && b.now().Before(b.caughtUp)
}

func (b *fakeVoter) view() (raftView, bool) { return b.raftView, true }

func (b *fakeVoter) campaign(raftView) bool {
	b.elect = b.now().Add(campaignDelay)
	b.triggered = append(b.triggered, b.now())
	return true
}

const minCampaign = 100 * time.Millisecond // nats-server's shortest campaign delay

// clock is the simulated time. Tests that use it must not run in parallel.
var clock time.Time

func (*fakeVoter) now() time.Time { return clock }

// delayedMessage is a message in transit between simulated Raft nodes.
type delayedMessage struct {
	at time.Time
	do func()
}

// election simulates the voting among the surviving nodes of one Raft group.
type election struct {
	group     string
	all       []*fakeVoter
	inTransit []delayedMessage
	delay     func() time.Duration
}

func (e *election) send(do func()) {
	e.inTransit = append(e.inTransit, delayedMessage{clock.Add(e.delay()), do})
}

func (e *election) step() {
	for i := 0; i < len(e.inTransit); i++ {
		if m := e.inTransit[i]; !m.at.After(clock) {
			e.inTransit = slices.Delete(e.inTransit, i, i+1)
			i--
			m.do()
		}
	}
	for _, b := range e.all {
		if b.role == server.Leader || b.elect.IsZero() || b.elect.After(clock) {
			continue
		}
		if b.ready.After(clock) { // a node does not campaign until it has applied its log
			b.elect = clock.Add(time.Second)
			continue
		}
		b.role, b.term, b.leader, b.vote, b.votes = server.Candidate, b.term+1, "", b.id, 1
		b.elect = clock.Add(4 * time.Second)
		for _, other := range e.all {
			if other != b {
				term := b.term
				e.send(func() { e.requestVote(b, other, term) })
			}
		}
	}
}

func (e *election) requestVote(from, to *fakeVoter, term uint64) {
	if term < to.term {
		return
	}
	if term > to.term {
		to.role, to.term, to.leader, to.vote = server.Follower, term, "", ""
		if from.log < to.log {
			to.elect = clock.Add(minCampaign + e.delay()*20)
		}
	}
	if to.vote != "" && to.vote != from.id || from.log < to.log {
		return
	}
	to.vote = from.id
	e.send(func() {
		if from.role != server.Candidate || from.term != term {
			return
		}
		if from.votes++; 2*from.votes <= len(from.peers) {
			return
		}
		from.role, from.leader = server.Leader, from.id
		if to.log < from.log {
			from.unconfirmed, from.caughtUp = true, clock.Add(e.delay())
			e.inTransit = append(e.inTransit, delayedMessage{clock.Add(heartbeatInterval), from.heartbeat})
		}
		for _, other := range e.all {
			if other != from {
				e.send(func() {
					if other.term <= term {
						other.role, other.term, other.leader = server.Follower, term, from.id
					}
				})
			}
		}
	})
}

func (e *election) leader() *fakeVoter {
	for _, b := range e.all {
		if b.role == server.Leader {
			return b
		}
	}
	return nil
}

// For any survivors, log lengths and detection times, every group soon elects a leader, and two replicas never start
// their first campaigns at the same time.
func TestFailoverElectsALeaderInEveryGroup(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := []string{"a", "b", "c", "d", "e"}[:rapid.SampledFrom([]int{3, 5}).Draw(t, "members")]
		clock = time.Unix(1_000_000_000, 0)
		died := clock.Add(reconnectGrace + time.Second)
		var groups []*election
		late := make(map[*election]bool)
		for i := range rapid.IntRange(1, 8).Draw(t, "groups") {
			e := &election{group: fmt.Sprintf("S-R3F-%d", i), delay: func() time.Duration {
				return time.Duration(rapid.IntRange(1, 30).Draw(t, "delay")) * time.Millisecond
			}}
			peers := rapid.Permutation(names[1:]).Draw(t, "peers")[:2]
			ids := []string{PeerID("a"), PeerID(peers[0]), PeerID(peers[1])}
			for _, id := range ids[1:] {
				b := &fakeVoter{id: id, log: rapid.IntRange(7, 8).Draw(t, "log"), raftView: raftView{term: 3, leader: ids[0], vote: ids[0], peers: ids}}
				if rapid.IntRange(0, 5).Draw(t, "behind") == 0 {
					b.ready = died.Add(time.Duration(rapid.IntRange(1, 1500).Draw(t, "ready")) * time.Millisecond)
					late[e] = true
				}
				e.all = append(e.all, b)
			}
			groups = append(groups, e)
		}
		type member struct {
			detector failureDetector
			s        failover
			next     time.Time // time of the server's next poll
		}
		// One server may run an older version without fast failover: it votes, but never campaigns early.
		earlier := rapid.IntRange(1, 3*len(names)).Draw(t, "earlier")
		var members []*member
		for _, name := range names[1:] {
			id := PeerID(name)
			members = append(members, &member{
				detector: failureDetector{size: len(names)},
				next:     clock.Add(time.Duration(rapid.IntRange(0, 49).Draw(t, "phase")) * time.Millisecond),
				s: failover{self: id, log: discard(), groups: func() (map[string]voter, error) {
					all := make(map[string]voter)
					for _, e := range groups {
						for _, b := range e.all {
							if b.id == id && b.role != server.Leader {
								all[e.group] = b
							}
						}
					}
					return all, nil
				}},
			})
		}
		led, served := make(map[*election]time.Duration), make(map[*election]time.Duration)
		for end := died.Add(8 * time.Second); clock.Before(end) && len(served) < len(groups); clock = clock.Add(time.Millisecond) {
			for _, e := range groups {
				e.step()
				if e.leader() != nil && led[e] == 0 {
					led[e] = clock.Sub(died)
				}
				if b := e.leader(); b != nil && !b.unconfirmed && served[e] == 0 {
					served[e] = clock.Sub(died)
				}
			}
			for i, m := range members {
				if i+1 == earlier || clock.Before(m.next) {
					continue
				}
				var routes []route
				for j, name := range names {
					if j != i+1 && (j > 0 || clock.Before(died)) {
						routes = append(routes, route{name, name})
					}
				}
				dead, majority := m.detector.poll(clock, routes)
				m.s.poll(t.Context(), clock, &m.detector, majority, len(dead) > 0)
				m.next = clock.Add(m.s.pollInterval(clock, &m.detector))
			}
		}
		for _, e := range groups {
			limit := 220 * time.Millisecond
			if earlier < len(names) {
				limit = 2500 * time.Millisecond // the older server's turn must pass, and it campaigns late if it has the longer log
			}
			if late[e] {
				limit = 4 * time.Second
			}
			if led[e] == 0 || led[e] > limit {
				t.Errorf("%s has a leader after %v, want %v", e.group, led[e], limit)
			}
			if wait := served[e] - led[e]; served[e] == 0 || earlier >= len(names) && wait > 2*routesEvery {
				t.Errorf("the leader of %s serves %v after it was elected", e.group, wait)
			}
			b, c := e.all[0], e.all[1]
			if len(b.triggered) > 0 && len(c.triggered) > 0 && b.log == c.log && !late[e] && b.triggered[0].Sub(c.triggered[0]).Abs() < turnPause {
				t.Errorf("%s: both ask for votes, after %v and %v", e.group, b.triggered[0].Sub(died), c.triggered[0].Sub(died))
			}
		}
	})
}

// The meta group campaigns first, then the most recently written groups, up to the concurrency limit.
func TestBusyGroupsHaveANewLeaderFirst(t *testing.T) {
	self, other, dead := PeerID("b"), PeerID("c"), PeerID("a")
	now := time.Now()
	all := make(map[string]voter)
	add := func(group string, wrote time.Duration) {
		all[group] = &fakeVoter{raftView: raftView{term: 3, leader: dead, vote: dead, peers: []string{dead, self, other}, lastAppend: now.Add(-wrote)}, id: self}
	}
	add(metaGroup, time.Second)
	for i := range 10 * maxElections {
		add(fmt.Sprintf("S-R3F-%d", i), time.Duration(i)*time.Millisecond)
	}
	detector := failureDetector{size: 3}
	s := failover{self: self, log: discard(), groups: func() (map[string]voter, error) { return all, nil }}
	clock = warmUp(&detector, now, []route{{"a", "a"}, {"c", "c"}})
	var died []string
	for range downAfterPolls {
		died, _ = detector.poll(clock, []route{{"c", "c"}})
	}
	s.poll(t.Context(), clock, &detector, true, len(died) > 0)
	var asked, idle []time.Time
	mine := 0
	for group, n := range all {
		b := n.(*fakeVoter)
		v := leaderlessGroup{group: group, raftView: b.raftView}
		if rank(v.group, self) > rank(v.group, other) {
			if len(b.triggered) > 0 {
				t.Errorf("%s: the member asks, and it is the other's turn", group)
			}
			continue
		}
		mine++
		switch {
		case group == metaGroup && len(b.triggered) == 0:
			t.Error("the cluster's own group waits")
		case group == metaGroup:
		case len(b.triggered) > 0:
			asked = append(asked, b.lastAppend)
		default:
			idle = append(idle, b.lastAppend)
		}
	}
	if share := float64(mine) / float64(len(all)); share < 0.4 || share > 0.6 {
		t.Errorf("the member is to ask for %d of %d groups, want half", mine, len(all))
	}
	if len(asked) > maxElections || len(asked) < maxElections-1 {
		t.Errorf("it asks for %d groups at once, want %d", len(asked), maxElections)
	}
	byTime := func(a, b time.Time) int { return cmp.Compare(a.UnixNano(), b.UnixNano()) }
	if len(asked) > 0 && len(idle) > 0 && slices.MinFunc(asked, byTime).Before(slices.MaxFunc(idle, byTime)) {
		t.Error("it asks for a group before one that was busier")
	}
}

func TestIdleGroupsYieldToActiveOnesDuringFailover(t *testing.T) {
	self, other, dead := PeerID("b"), PeerID("c"), PeerID("a")
	detector := failureDetector{size: 3}
	clock = warmUp(&detector, time.Now(), []route{{"a", "a"}, {"c", "c"}})
	all := make(map[string]voter)
	var mine []string // groups in which this server is the first candidate
	for i := range 10 * maxElections {
		v := leaderlessGroup{group: fmt.Sprintf("S-R3F-%03d", i)}
		all[v.group] = &fakeVoter{raftView: raftView{term: 3, leader: dead, vote: dead, peers: []string{dead, self, other}, lastAppend: clock.Add(-time.Hour)}, id: self}
		if rank(v.group, self) < rank(v.group, other) {
			mine = append(mine, v.group)
		}
	}
	busy, awaitedOne := mine[len(mine)-1], mine[len(mine)-2]
	all[busy].(*fakeVoter).lastAppend = clock
	s := failover{self: self, log: discard(), groups: func() (map[string]voter, error) { return all, nil }, requested: &requestedGroups{}}
	for range downAfterPolls - 1 {
		detector.poll(clock, []route{{"c", "c"}})
	}
	death := clock
	wantAsked := func(after time.Duration, want ...string) {
		t.Helper()
		died, _ := detector.poll(death.Add(after), []route{{"c", "c"}})
		s.poll(t.Context(), death.Add(after), &detector, true, len(died) > 0)
		asked := slices.DeleteFunc(slices.Clone(mine), func(group string) bool { return len(all[group].(*fakeVoter).triggered) == 0 })
		if slices.Sort(want); !slices.Equal(asked, want) {
			t.Errorf("after %v it has asked for %v, want %v", after, asked, want)
		}
	}
	// None of these elections succeeds.
	wantAsked(0, busy)
	s.requested.groups.Store(awaitedOne, nil)
	wantAsked(routesEvery, busy, awaitedOne)
	wantAsked(turnFor/2, slices.Concat(mine[:maxIdleElections-2], []string{busy, awaitedOne})...)
	wantAsked(2*turnFor, slices.Concat(mine[:maxIdleElections-2], []string{busy, awaitedOne})...)
	wantAsked(4*turnFor, slices.Concat(mine[:maxElections-2], []string{busy, awaitedOne})...)
}

// Failover must not start an election in a group whose leader is alive.
func TestNoCampaignAgainstALiveLeader(t *testing.T) {
	a, b, c := PeerID("a"), PeerID("b"), PeerID("c")
	for name, row := range map[string]struct {
		view raftView
		back string // server ID with which the failed peer reconnects; empty if it stays down
		want bool
	}{
		"led by the dead":                         {raftView{term: 3, leader: a, vote: a}, "", true},
		"led by another":                          {raftView{term: 3, leader: c, vote: c}, "", false},
		"led by one that was not dead":            {raftView{term: 3, leader: a, vote: a}, "a1", false},
		"led by one that runs again":              {raftView{term: 3, leader: a, vote: a}, "a2", true},
		"a vote is under way":                     {raftView{term: 4, vote: c}, "", false},
		"a vote was denied to one that knew less": {raftView{term: 4}, "", true},
		"a new group":                             {raftView{}, "", false},
		"stopped":                                 {raftView{term: 3, leader: a, vote: a, role: server.Closed}, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			row.view.peers = []string{a, b, c}
			detector := failureDetector{size: 3}
			now := warmUp(&detector, time.Now(), []route{{"a", "a1"}, {"c", "c1"}})
			for range downAfterPolls {
				detector.poll(now, []route{{"c", "c1"}})
			}
			// Pick a group name for which this server is the first candidate.
			v := leaderlessGroup{node: &fakeVoter{raftView: row.view, id: b}}
			for i := 0; rank(v.group, b) > rank(v.group, c); i++ {
				v.group = fmt.Sprint(i)
			}
			got := v.update(now, &detector) && v.isTurn(b, now)
			if row.back != "" {
				detector.poll(now, []route{{"a", row.back}, {"c", "c1"}})
				got = v.update(now, &detector) && v.isTurn(b, now)
			}
			if got != row.want {
				t.Errorf("the member asks for votes: %t", got)
			}
		})
	}
}

// Groups that lost their leaders with the majority elect new ones soon after it returns. A newly started server does
// not campaign, because its peers already lead.
func TestRegainedMajorityTriggersElections(t *testing.T) {
	self, other, dead := PeerID("b"), PeerID("c"), PeerID("a")
	for _, started := range []bool{false, true} {
		node := &fakeVoter{id: self, raftView: raftView{term: 5, role: server.Candidate, vote: self, peers: []string{dead, self, other}}}
		detector := failureDetector{size: 3}
		s := failover{self: self, log: discard(), groups: func() (map[string]voter, error) { return map[string]voter{"S-R3F-1": node}, nil }}
		clock = time.Now()
		poll := func(during time.Duration, routes ...route) {
			for end := clock.Add(during); clock.Before(end); clock = clock.Add(routesEvery) {
				died, majority := detector.poll(clock, routes)
				s.poll(t.Context(), clock, &detector, majority, len(died) > 0)
			}
		}
		if !started {
			poll(reconnectGrace+time.Second, route{"a", "a"}, route{"c", "c"})
		}
		poll(time.Minute)
		poll(reconnectGrace+time.Duration(len(node.peers)+1)*turnFor, route{"c", "c2"})
		if asked := len(node.triggered) > 0; asked == started {
			t.Errorf("it has just started: %t, and asks for votes: %t", started, asked)
		}
	}
}
