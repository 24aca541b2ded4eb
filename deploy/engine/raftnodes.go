package engine

import (
	"crypto/sha256"
	"sync/atomic"
	"time"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats-server/v2/server"
)

// metaGroup is the name of JetStream's meta Raft group, which assigns streams to servers.
const metaGroup = "_meta_"

type raftNodes struct{ natspriv.RaftNodes }

// followers and leaders return the local nodes in that role, by group name.
func (n raftNodes) followers() (map[string]voter, error) { return n.open(false) }

func (n raftNodes) leaders() (map[string]voter, error) { return n.open(true) }

func (n raftNodes) open(leading bool) (map[string]voter, error) {
	some := make(map[string]voter)
	for group, node := range n.All() {
		if node.Leader() != leading {
			continue
		}
		r, err := openRaftNode(node)
		if err != nil {
			return nil, err
		}
		some[group] = r
	}
	return some, nil
}

func (n raftNodes) hasMetaLeader() bool {
	meta := n.Of(metaGroup)
	return meta != nil && !meta.Leaderless()
}

// leaderless implements pacer.list.
func (n raftNodes) leaderless(followers bool) (groups []string) {
	for group, node := range n.All() {
		if state := node.State(); group != metaGroup && state != server.Closed && (node.Leaderless() || followers && state != server.Leader) {
			groups = append(groups, group)
		}
	}
	return groups
}

// paced implements pacer.open. It reports false if the group no longer exists.
func (n raftNodes) paced(group string) (pacedNode, bool) {
	node, err := openRaftNode(n.Of(group))
	return node, err == nil
}

// raftNode is the local node of one Raft group. None of its methods blocks.
type raftNode struct {
	node    server.RaftNode
	private *natspriv.Raft
	beating atomic.Bool
}

func openRaftNode(n server.RaftNode) (*raftNode, error) {
	private, err := natspriv.OpenRaft(n)
	return &raftNode{node: n, private: private}, err
}

// raftView is a snapshot of a Raft group's state as the local node sees it. It identifies servers by Raft ID.
type raftView struct {
	term       uint64
	leader     string // Raft ID of the group's leader; empty if none is known
	vote       string // the candidate that this node voted for in this term, or empty
	role       server.RaftState
	peers      []string  // Raft IDs of all servers in the group
	last       uint64    // index of the last log entry
	lastAppend time.Time // when the last log entry was appended
	// unconfirmed is true for an elected leader that cannot serve yet, because no quorum has confirmed its first entry.
	unconfirmed bool
	waitsFor    uint64 // first uncommitted log index; 0 if there is none or this node is not the Raft leader
}

// view returns the Raft node's current state, or false if another goroutine holds the node's lock.
func (n *raftNode) view() (raftView, bool) {
	s, ok := n.private.State()
	v := raftView{term: s.Term, leader: s.Leader, vote: s.Vote, role: s.Role, peers: s.Peers, last: s.Last, lastAppend: s.Wrote}
	v.unconfirmed = s.Role == server.Leader && !s.Serving
	if s.Role == server.Leader && s.Last > s.Commit {
		v.waitsFor = s.Commit + 1
	}
	return v, ok
}

// campaignDelay is what nats-server uses for a leadership transfer. Its Campaign waits 100 to 800 ms, in case several nodes start.
const campaignDelay = 10 * time.Millisecond

// campaign starts an election. It reports false if the node is locked, or its term, leader or vote differs from seen.
func (n *raftNode) campaign(seen raftView) bool { return n.postpone(seen, campaignDelay) }

// postpone is campaign with a chosen delay. A message from a leader restores the normal timeout.
func (n *raftNode) postpone(seen raftView, by time.Duration) bool {
	return n.private.Campaign(natspriv.Election{Term: seen.term, Leader: seen.leader, Vote: seen.vote}, by)
}

// postponeBusy sets the election timer of a locked node, without checking its election state.
func (n *raftNode) postponeBusy(by time.Duration) { n.private.DelayElection(by) }

func (n *raftNode) giveUpCatchup(askedBefore time.Time) bool {
	return n.private.GiveUpCatchup(askedBefore)
}

// heartbeat makes followers confirm their logs, in the background. A lagging follower receives a new leader's first entry by catch-up,
// which does not count towards the quorum, and the regular heartbeat comes a second later.
// Source: nats-server v2.15.4, server/raft.go, switchToLeader and the end of processAppendEntry.
func (n *raftNode) heartbeat() {
	if n.beating.CompareAndSwap(false, true) {
		go func() { // blocks on the Raft node's lock while a disk hangs
			defer n.beating.Store(false)
			n.node.SendHeartbeat()
		}()
	}
}

// PeerID returns a server's ID in Raft and the JetStream API. Unlike the name, it also works on servers that have not met that peer.
// Source: nats-server v2.15.4, server/events.go, getHash.
func PeerID(member string) string {
	const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	sum := sha256.Sum256([]byte(member))
	id := sum[:8]
	for i, b := range id {
		id[i] = digits[int(b)%len(digits)]
	}
	return string(id)
}
