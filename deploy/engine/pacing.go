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

// Thousands of leaderless groups saturate the CPU and the disk with elections that never end; see DESIGN.md, "Overload".
// Source: nats-server v2.15.4, server/raft.go, switchToCandidate, requestVote and writeTermVote.

const (
	// paceAbove is the number of leaderless groups above which their elections are paced: started only a few at a time.
	paceAbove   = 4 * maxElections
	surveyEvery = time.Second
	// A server runs maxPaced elections at a time. Above a scheduling delay of idleDelay, that falls in proportion, down to minPaced.
	maxPaced  = 16
	minPaced  = 4
	idleDelay = 15 * time.Millisecond
	// electionWait is nats-server's shortest Raft election timeout, and electionSpread the random part that it adds.
	electionWait   = 4 * time.Second
	electionSpread = 5 * time.Second
	// noQuorumWait is the time between elections of a group whose peers seem unreachable. Its list of peers may be outdated.
	noQuorumWait = time.Minute
	// recoveryTime is how long a server stays overloaded after a backlog of elections. Full load at once would depose the new leaders.
	recoveryTime = time.Minute
	// maxSlack limits the time that a CPU-starved server adds to each election wait.
	maxSlack = 30 * time.Second
	// Elections get a head start in the queue if this server has denied its vote, if a client waits, or if it is the preferred candidate. The
	// head start is bounded, so other elections cannot starve.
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

// pacer postpones the election timers of leaderless groups while there are many, and starts a few elections at a time.
type pacer struct {
	self string // this server's Raft ID
	log  *slog.Logger
	// list returns the leaderless groups, and with followers also those that a peer leads. It omits the metadata group.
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

// recovering reports whether the pacer was backlogged within the last recoveryTime.
func (p *pacer) recovering(now time.Time) bool { return now.Sub(p.peaked) < recoveryTime }

// poll updates the set of paced groups, and starts the elections that are due. delay is the recent scheduling delay.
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

// admit starts to pace the groups that had no leader in two consecutive checks, if there are more than paceAbove. A server that is alone
// also paces its followers at once: it cannot win, and its higher terms would depose the leaders when it rejoins.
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

// survey releases the groups that have a leader, postpones the timers of the others, and queues those that are due.
func (p *pacer) survey(now time.Time, routes []route, slack time.Duration) {
	p.surveyed, p.queue, p.backlog = now, nil, 0
	connected := []string{p.self}
	for _, r := range routes {
		connected = append(connected, PeerID(r.name))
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

// update reschedules the next election if one has begun, or the group has gained or lost its quorum. connected[0] is this server.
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

// wait returns the delay before a campaign, in which a running election can finish or an existing leader can make contact.
func (g *pacedGroup) wait(slack time.Duration) time.Duration {
	switch {
	case !g.quorum:
		return noQuorumWait + slack
	case g.firstChoice:
		return electionWait + slack
	}
	return electionWait + 2*surveyEvery + rand.N(electionSpread-2*surveyEvery) + slack
}
