package engine

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// Every replica of a leaderless Raft group starts an election every 4 to 9 s, even without a connection (route) to a peer,
// and each attempt replaces a synced file twice. A few thousand groups saturate the CPU that way. Votes and route handshakes
// then time out, so the elections never end. The election timer also restarts before those writes, which hold the node's
// lock. Once they take longer than the timeout, each node campaigns again as soon as it has written, and its lock is never
// free. Source: nats-server v2.15.3, server/raft.go, switchToCandidate, requestVote and writeTermVote.

const (
	// paceAbove is the number of leaderless Raft groups above which their elections are paced, that is, started only a few
	// at a time.
	paceAbove   = 4 * maxElections
	surveyEvery = time.Second
	// maxPaced is how many rate-limited Raft elections a server runs at a time. Once the wait for a CPU exceeds idleDelay,
	// the number falls in proportion, down to minPaced. Elections that saturate the CPU delay pings, and if a peer
	// connection then closes, the newly elected leaders lose their leadership.
	maxPaced  = 16
	minPaced  = 4
	idleDelay = 15 * time.Millisecond
	// electionWait is nats-server's shortest Raft election timeout, and electionSpread the random part that it adds.
	electionWait   = 4 * time.Second
	electionSpread = 5 * time.Second
	// noQuorumWait is the time between election attempts of a Raft group whose peers seem unreachable. The group keeps
	// trying, because its list of peers may be outdated.
	noQuorumWait = time.Minute
	// recoveryTime is how long a server still counts as overloaded after a large backlog of Raft elections. Returning to
	// full load at once would make the new leaders lose their leadership.
	recoveryTime = time.Minute
	// maxSlack limits the time that a CPU-starved server adds to each election wait.
	maxSlack = 30 * time.Second
	// Urgent Raft elections get a head start in the election queue. deniedLead applies if this server denied another
	// candidate its vote. requestedLead applies if a client is waiting. firstChoiceLead applies if this server is the
	// preferred candidate. The head start is bounded, so other elections cannot starve.
	deniedLead      = time.Minute
	requestedLead   = 30 * time.Second
	firstChoiceLead = 10 * time.Second
)

// pacedNode is the part of raftNode that the rate limiter for elections (pacer) uses. Tests substitute it.
type pacedNode interface {
	view() (raftView, bool)
	campaign(seen raftView) bool
	postpone(seen raftView, by time.Duration) bool
	postponeBusy(by time.Duration)
}

// pacer postpones the election timers of leaderless Raft groups while there are many, and starts a few of their elections at
// a time. The timers only move a few seconds ahead, so nats-server resumes its own elections if the pacer stops.
type pacer struct {
	self string // this server's Raft ID
	log  *slog.Logger
	// list returns the names of the Raft groups without a leader. If followers is true, it adds those that another server
	// leads. It omits JetStream's metadata group, whose elections are never delayed.
	list      func(followers bool) []string
	open      func(group string) (pacedNode, bool)
	requested func(group string) bool // reports whether a client is waiting for the Raft group's stream

	surveyed time.Time
	suspects map[string]bool // Raft groups that had no leader at the last check, and are not rate-limited yet
	paced    map[string]*pacedGroup
	queue    []*pacedGroup // Raft groups that are due for an election, the most urgent first
	running  []*pacedGroup
	backlog  int       // number of Raft groups that await an election and can reach a quorum
	peaked   time.Time // when more than paceAbove Raft groups last awaited an election
	since    time.Time // when the current period of rate-limited elections began
}

// pacedGroup is a leaderless Raft group whose elections are rate-limited by the pacer until the group has a leader.
type pacedGroup struct {
	name         string
	node         pacedNode
	seen         bool
	term         uint64
	quorum       bool // true if a majority of the Raft group's servers is connected
	firstChoice  bool // true if this server is the first of the Raft group to start an election
	due          time.Time
	campaignedAt time.Time
	order        time.Time // sort key in the queue of pending elections; earlier goes first
}

// owns reports whether p, rather than nats-server's own timer, decides when the named Raft group holds an election.
func (p *pacer) owns(group string) bool { return p.paced[group] != nil }

// backlogged reports whether more than paceAbove Raft groups are waiting for an election.
func (p *pacer) backlogged() bool { return p.backlog > paceAbove }

// recovering reports whether more than paceAbove Raft groups were waiting for an election at any time within the last
// recoveryTime.
func (p *pacer) recovering(now time.Time) bool { return now.Sub(p.peaked) < recoveryTime }

// poll updates the set of Raft groups whose elections are rate-limited, and starts the elections that are due. routes lists
// the connected peers, and delay is how long goroutines have recently waited for a CPU.
func (p *pacer) poll(ctx context.Context, now time.Time, routes []route, delay time.Duration) {
	slack := min(4*delay, maxSlack)
	p.running = slices.DeleteFunc(p.running, func(g *pacedGroup) bool {
		view, ok := g.node.view()
		return ok && view.leader != "" || now.Sub(g.campaignedAt) >= turnFor+slack
	})
	if now.Sub(p.surveyed) >= surveyEvery {
		before := len(p.paced)
		p.admit(len(routes) == 0)
		p.survey(now, routes, slack)
		p.report(ctx, now, before)
		if p.backlogged() {
			p.peaked = now
		}
	}
	atOnce := max(int(maxPaced*idleDelay/max(delay, idleDelay)), minPaced)
	for len(p.running) < atOnce && len(p.queue) > 0 {
		g := p.queue[0]
		p.queue = p.queue[1:]
		if view, ok := g.node.view(); ok && view.leader == "" && view.term == g.term && g.node.campaign(view) {
			g.campaignedAt, g.due = now, now.Add(g.wait(slack))
			p.running = append(p.running, g)
		}
	}
}

// admit finds the Raft groups that had no leader in two consecutive checks. If there are more than paceAbove, it starts
// to rate-limit their elections. alone means that this server has no connected peer. admit then immediately includes the
// groups in which the server is a follower. Such a server cannot win, and its higher terms would depose the leaders when
// it rejoins.
func (p *pacer) admit(alone bool) {
	var lasting []string
	suspects := make(map[string]bool)
	for _, group := range p.list(alone) {
		if alone || p.suspects[group] || p.owns(group) {
			lasting = append(lasting, group)
		}
		suspects[group] = !p.owns(group)
	}
	p.suspects = suspects
	if len(lasting) <= paceAbove {
		return
	}
	if p.paced == nil {
		p.paced = make(map[string]*pacedGroup)
	}
	for _, group := range lasting {
		if p.owns(group) {
			continue
		}
		if node, ok := p.open(group); ok {
			p.paced[group] = &pacedGroup{name: group, node: node}
		}
	}
}

// survey stops rate-limiting the Raft groups that have a leader, postpones the election timers of the others, and queues
// those whose election is due.
func (p *pacer) survey(now time.Time, routes []route, slack time.Duration) {
	p.surveyed, p.queue, p.backlog = now, nil, 0
	connected := []string{p.self}
	for _, r := range routes {
		connected = append(connected, raftID(r.name))
	}
	for name, g := range p.paced {
		view, ok := g.node.view()
		if ok && (view.role == server.Closed || view.leader != "" && len(routes) > 0) {
			delete(p.paced, name)
			continue
		}
		timeout := electionWait + rand.N(electionSpread) + 2*slack
		switch running := slices.Contains(p.running, g); {
		case running && (!ok || view.term == g.term): // do not postpone a campaign that was triggered but has not started yet
		case !ok:
			g.node.postponeBusy(timeout)
		default:
			g.update(now, view, connected, slack)
			g.node.postpone(view, timeout)
			if len(routes) > 0 && !now.Before(g.due) {
				p.enqueue(g)
			}
		}
		if g.quorum || !g.seen {
			p.backlog++
		}
	}
	slices.SortFunc(p.queue, func(a, b *pacedGroup) int { return a.order.Compare(b.order) })
}

func (p *pacer) enqueue(g *pacedGroup) {
	g.order = g.due
	if g.firstChoice {
		g.order = g.order.Add(-firstChoiceLead)
	}
	if p.requested(g.name) {
		g.order = g.order.Add(-requestedLead)
	}
	p.queue = append(p.queue, g)
}

func (p *pacer) report(ctx context.Context, now time.Time, before int) {
	switch {
	case before == 0 && len(p.paced) > 0:
		p.since = now
		p.log.LogAttrs(ctx, slog.LevelInfo, "many Raft groups have no reachable leader; pacing their elections", slog.Int("groups", len(p.paced)))
	case before > 0 && len(p.paced) == 0:
		p.log.LogAttrs(ctx, slog.LevelInfo, "paced elections complete", slog.Duration("after", now.Sub(p.since).Round(time.Second)))
	}
}

// update reschedules this server's next election attempt in the Raft group if an election has begun, or if the group has
// gained or lost its quorum. connected[0] is this server's Raft ID.
func (g *pacedGroup) update(now time.Time, view raftView, connected []string, slack time.Duration) {
	reachable := slices.DeleteFunc(slices.Clone(view.peers), func(id string) bool { return !slices.Contains(connected, id) })
	quorum, moved := 2*len(reachable) > len(view.peers), g.seen && view.term != g.term
	if g.seen && !moved && quorum == g.quorum {
		return
	}
	g.seen, g.term, g.quorum = true, view.term, quorum
	g.firstChoice = quorum && connected[0] == slices.MinFunc(reachable, func(a, b string) int { return cmp.Compare(rank(g.name, a), rank(g.name, b)) })
	g.due = now.Add(g.wait(slack))
	if quorum && moved && view.denied() {
		g.due = now.Add(-deniedLead)
	}
}

// wait returns how long this server waits before it starts an election in the Raft group, so that a running election can
// finish or an existing leader can make contact. slack is extra time for a busy CPU.
func (g *pacedGroup) wait(slack time.Duration) time.Duration {
	switch {
	case !g.quorum:
		return noQuorumWait + slack
	case g.firstChoice:
		return electionWait + slack
	}
	return electionWait + 2*surveyEvery + rand.N(electionSpread-2*surveyEvery) + slack
}
