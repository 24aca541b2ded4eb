package engine

import (
	"cmp"
	"context"
	"hash/fnv"
	"log/slog"
	"slices"
	"time"

	"dms/tenancy/base/tick"

	"github.com/nats-io/nats-server/v2/server"
)

const (
	// turnFor is how long one replica may campaign before the next. No campaign starts in the final turnPause, because servers detect a
	// failure at different times, and simultaneous campaigns can split the vote.
	turnFor   = time.Second
	turnPause = turnFor / 5
	// campaignRetry is the pause before a node is asked again to campaign. It ignores that while it applies or catches up its log.
	campaignRetry = 100 * time.Millisecond
	// maxElections limits a server's concurrent elections, so that active groups do not compete with all others for the disks.
	maxElections = 32
	// maxIdleElections applies to idle groups while more than maxElections are leaderless, because their fsyncs delay active queues.
	maxIdleElections = 8
	// The search for a failed peer's groups is repeated, because the first may run before the peer's last messages are processed.
	searchEvery = time.Second
	searchFor   = 3 * time.Second
)

// runFailover detects failed peers, and starts elections in their groups at once; see DESIGN.md, "Fast failover".
func (m *Server) runFailover(ctx context.Context) {
	nodes := m.nodes
	if _, err := nodes.followers(); err != nil || nodes.Count() == 0 {
		m.warn("fast failover unavailable: cannot read nats-server Raft state; using the 4-9 s election timeout", err)
		return
	}
	detector := failureDetector{size: len(m.opts.Routes)}
	s := failover{self: m.server.Node(), log: m.log, groups: nodes.followers}
	p := pacer{self: s.self, log: m.log, list: nodes.leaderless, open: nodes.paced, requested: s.isRequested}
	s.paced = p.owns
	quorums := quorumWatch{groups: nodes.leaders}
	reelect := reelection{groups: nodes.leaders}
	routes := routeList{server: m.server}
	start := newColdStart(s.self, detector.size, nodes.followers, m.voters)
	start.elections.paced = p.owns
	announcements, err := start.connect(m)
	if err != nil {
		m.warn("cannot announce the start to peers; elections may take 4-9 s", err)
		start = nil
	}
	defer announcements.Close() // accepts nil
	for began, pause := time.Now(), urgentEvery; tick.Sleep(ctx, pause); {
		now := time.Now()
		connected := routes.members(now)
		p.poll(ctx, now, connected, time.Duration(m.delay.Load()))
		m.paced.Store(int64(len(p.paced)))
		m.electing.Store(p.recovering(now))
		if start != nil && !start.poll(ctx, now, connected, nodes.hasMetaLeader()) {
			announcements.Close()
			start = nil
		}
		died, majority := detector.poll(now, connected)
		for _, name := range died {
			m.log.LogAttrs(ctx, slog.LevelInfo, "peer is down or unreachable", slog.String("gone", name))
		}
		reelect.add(s.poll(ctx, now, &detector, majority, len(died) > 0))
		quorums.poll(now, len(died) > 0)
		reelect.poll(now, majority, detector.disconnected())
		interval := s.pollInterval(now, &detector)
		if start != nil && now.Sub(began) < turnFor && nodes.Count() <= maxElections {
			interval = urgentEvery
		}
		pause = interval - time.Since(now)
		switch {
		case (s.backlogged() || p.backlogged()) && s.requested == nil:
			s.requested = m.trackRequests(ctx)
		case len(s.leaderless) == 0 && !p.backlogged() && s.requested != nil:
			s.requested.stop()
			s.requested = nil
		}
	}
}

// voter is the part of raftNode that fast failover uses. Tests substitute it.
type voter interface {
	view() (raftView, bool)
	campaign(seen raftView) bool
	heartbeat()
}

// failover schedules the elections of Raft groups whose leader has failed.
type failover struct {
	self         string // this server's Raft ID
	log          *slog.Logger
	groups       func() (map[string]voter, error) // lists the Raft groups that this server does not lead
	paced        func(group string) bool          // optional; reports whether the Raft group has rate-limited elections
	cold         *coldStart                       // set for the elections of a cold start, when no group has a leader
	failedAt     time.Time                        // when a peer last failed, or this server last reconnected to a majority
	hadMajority  bool                             // whether this server has ever been connected to a majority
	lostMajority bool                             // whether this server had a majority and is now without one
	searched     time.Time
	leaderless   map[string]*leaderlessGroup // Raft groups that may need a new leader, by name
	requested    *requestedGroups            // Raft groups that clients wait for; nil unless many groups are leaderless
	since        time.Time                   // when the current failover began
	campaigns    int                         // number of Raft groups in which this server has campaigned during this failover
}

// poll campaigns in the leaderless groups where it is this server's turn. It returns those won since the last poll.
func (s *failover) poll(ctx context.Context, now time.Time, detector *failureDetector, majority, died bool) (won []*leaderlessGroup) {
	if !majority {
		s.leaderless, s.lostMajority = nil, s.hadMajority
		return nil
	}
	died = died || s.lostMajority // treat a regained majority like a failure, since groups lost their leaders meanwhile
	s.hadMajority, s.lostMajority = true, false
	if died {
		s.failedAt = now
	}
	if died || now.Sub(s.failedAt) < searchFor && now.Sub(s.searched) >= searchEvery {
		s.search(ctx, now)
	}
	if len(s.leaderless) == 0 {
		return nil
	}
	var due []*leaderlessGroup
	inProgress, needed := 0, false
	for group, v := range s.leaderless {
		if s.paced != nil && s.paced(group) || !v.update(now, detector) {
			delete(s.leaderless, group)
			if v.role == server.Leader {
				won = append(won, v)
			}
			continue
		}
		if s.cold != nil {
			v.candidates = slices.DeleteFunc(v.candidates, s.cold.isAbsent)
		}
		v.idle = s.isIdle(v)
		needed = needed || !v.idle
		switch {
		case v.unconfirmed:
			v.node.heartbeat()
		case v.cold && s.cold.voters(group) < s.cold.needed:
			v.changedAt = now // the turns begin when a vote request cannot be lost
		case v.isTurn(s.self, now):
			due = append(due, v)
		case now.Sub(v.campaignedAt) < turnFor:
			inProgress++
		}
	}
	slices.SortFunc(due, func(a, b *leaderlessGroup) int { return a.compare(b) })
	for _, v := range due {
		if inProgress >= s.electionLimit(v, now, needed) && !v.denied() {
			break
		}
		if now.Sub(v.campaignedAt) >= campaignRetry && v.node.campaign(v.raftView) {
			if v.campaignedAt.IsZero() {
				s.campaigns++
			}
			v.campaignedAt = now
		}
		inProgress++
	}
	if len(s.leaderless) == 0 && s.campaigns > 0 {
		s.log.LogAttrs(ctx, slog.LevelInfo, "leader failover complete", slog.Int("asked_for", s.campaigns), slog.Duration("after", now.Sub(s.since)))
	}
	return won
}

// pollInterval is short around a failure, because it takes several polls to detect it, notice a denied vote and send the first heartbeat.
// With hundreds of elections, faster polling does not help.
func (s *failover) pollInterval(now time.Time, detector *failureDetector) time.Duration {
	if detector.suspecting() || len(s.leaderless) > 0 && !s.backlogged() && now.Sub(s.failedAt) < turnFor {
		return urgentEvery
	}
	return routesEvery
}

func (s *failover) backlogged() bool { return len(s.leaderless) > maxElections }

// isIdle reports whether a group had no writes for idleAfter before its leader failed, and no client has requested it since.
func (s *failover) isIdle(v *leaderlessGroup) bool {
	return v.group != metaGroup && s.failedAt.Sub(v.lastWrite) > idleAfter && !s.isRequested(v.group)
}

func (s *failover) isRequested(group string) bool {
	return s.requested != nil && s.requested.has(group)
}

// electionLimit returns the limit on concurrent elections for v. needed means that an active group has no leader. The restrictions on idle
// groups expire, since an election may never succeed.
func (s *failover) electionLimit(v *leaderlessGroup, now time.Time, needed bool) int {
	switch {
	case !v.idle || !s.backlogged() || now.Sub(s.failedAt) >= searchFor:
		return maxElections
	case needed && now.Sub(s.failedAt) < turnFor/2:
		return 0
	}
	return maxIdleElections
}

// search adds every group that this server does not lead. poll then removes those with a live leader.
func (s *failover) search(ctx context.Context, now time.Time) {
	s.searched = now
	groups, err := s.groups()
	if err != nil {
		s.log.LogAttrs(ctx, slog.LevelWarn, "fast failover unavailable: cannot read nats-server Raft state; using the 4-9 s election timeout", slog.Any("err", err))
		return
	}
	if len(s.leaderless) == 0 {
		s.leaderless, s.since, s.campaigns = make(map[string]*leaderlessGroup), now, 0
	}
	for group, node := range groups {
		if s.leaderless[group] == nil {
			s.leaderless[group] = &leaderlessGroup{group: group, node: node, late: !now.Equal(s.failedAt), cold: s.cold != nil}
		}
	}
}

type leaderlessGroup struct {
	group string
	node  voter
	late  bool // true if the first search after the peer failure missed this Raft group
	cold  bool // true after a cold start, until an election begins; the term and vote are then those of the previous run
	raftView
	seen         bool      // true once the group's Raft state has been read at least once
	failedLeader string    // Raft ID of the group's failed leader; empty if unknown
	serverID     string    // NATS server ID that the failed Raft leader had; a restart changes it
	lastWrite    time.Time // when the failed Raft leader last appended to the group's log
	candidates   []string  // Raft IDs of the surviving replicas, in campaign order
	changedAt    time.Time // when the Raft group's term or leader last changed
	campaignedAt time.Time // when this server last started an election in this Raft group

	idle bool // true if the Raft group has no recent writes and no waiting client
}

// update refreshes the Raft group's state, and reports whether the group still lacks a serving leader.
func (v *leaderlessGroup) update(now time.Time, detector *failureDetector) bool {
	view, ok := v.node.view()
	if !ok {
		return true // the Raft node's state is locked; retry at the next poll
	}
	moved := !v.seen || view.term != v.term || view.leader != v.leader
	v.cold = v.cold && !(moved && v.seen)
	if view.last == 0 && v.group == metaGroup {
		v.cold = false // a new cluster begins its own election, and needs a campaign only if a vote is lost
	}
	v.raftView, v.seen = view, true
	if moved {
		v.changedAt = now
	}
	switch {
	case v.role == server.Closed:
		return false
	case v.role == server.Leader:
		return v.unconfirmed
	case v.leader == "" && v.failedLeader == "" && v.late, v.cold && v.last == 0:
		return false // the group is new, or has just started on this server
	case v.leader != "":
		serverID, dead := detector.dead(v.leader)
		switch {
		case dead && moved:
			v.failedLeader, v.serverID, v.lastWrite = v.leader, serverID, v.lastAppend
		case dead:
		case moved || serverID == v.serverID:
			return false // a live leader exists, or the suspected leader had not failed
		}
	}
	v.candidates = v.candidates[:0]
	for _, id := range v.peers {
		if _, dead := detector.dead(id); !dead && id != v.failedLeader {
			v.candidates = append(v.candidates, id)
		}
	}
	slices.SortFunc(v.candidates, func(a, b string) int { return cmp.Compare(rank(v.group, a), rank(v.group, b)) })
	return true
}

// rank hashes a group and a Raft ID, so that servers campaign in a different order in each group.
func rank(group, id string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(group))
	h.Write([]byte(id))
	return h.Sum64()
}

// isTurn reports whether this server should campaign now. The first candidate does so at once, and the others one turn apart while the term
// is unchanged. Once an election has begun, all wait one turn for its result.
func (v *leaderlessGroup) isTurn(self string, now time.Time) bool {
	if !v.seen || 2*len(v.candidates) <= len(v.peers) || !slices.Contains(v.candidates, self) {
		return false
	}
	if v.denied() {
		return true
	}
	since := now.Sub(v.changedAt)
	turn := int(since / turnFor)
	if turn == 0 && v.leader == "" && !v.cold || since%turnFor >= turnFor-turnPause {
		return false
	}
	return v.candidates[turn%len(v.candidates)] == self
}

// denied reports whether this node has denied its vote to a candidate with a shorter log, and should campaign itself.
func (v raftView) denied() bool {
	return v.role == server.Follower && v.leader == "" && v.vote == "" && v.term > 0
}

// denied is raftView.denied, but ignores a vote that was not cast before a cold start.
func (v *leaderlessGroup) denied() bool { return !v.cold && v.raftView.denied() }

// compare orders groups by election priority, and then the most recently written first.
func (v *leaderlessGroup) compare(other *leaderlessGroup) int {
	first := func(v *leaderlessGroup) int {
		switch {
		case v.denied():
			return 0
		case v.group == metaGroup:
			return 1
		case !v.idle:
			return 2
		}
		return 3
	}
	return cmp.Or(cmp.Compare(first(v), first(other)), other.lastWrite.Compare(v.lastWrite), cmp.Compare(v.group, other.group))
}
