package engine

import (
	"crypto/sha256"
	"sync/atomic"
	"time"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats-server/v2/server"
)

// clusterGroup is the Raft group in which the cluster decides what is where.
const clusterGroup = "_meta_"

// raftNodes are the member's nodes in all Raft groups.
type raftNodes struct{ natspriv.RaftNodes }

func raftNodesOf(s *server.Server) (raftNodes, error) {
	nodes, err := natspriv.RaftNodesOf(s)
	return raftNodes{nodes}, err
}

// followers opens those in which another member leads, or nobody, by group.
func (n raftNodes) followers() (map[string]voter, error) { return n.open(false) }

// leaders opens those in which the member leads, by group.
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

// leaderless lists the groups without a leader, except the cluster's own. With followers it adds those that another member leads.
func (n raftNodes) leaderless(followers bool) (groups []string) {
	for group, node := range n.All() {
		if state := node.State(); group != clusterGroup && state != server.Closed && (node.Leaderless() || followers && state != server.Leader) {
			groups = append(groups, group)
		}
	}
	return groups
}

// paced opens the node of a group for the pacer. It reports false if the group is gone.
func (n raftNodes) paced(group string) (pacedNode, bool) {
	node, err := openRaftNode(n.Of(group))
	return node, err == nil
}

// raftNode is the member's node in one Raft group. None of its methods blocks.
type raftNode struct {
	node    server.RaftNode
	private *natspriv.Raft
	beating atomic.Bool
}

func openRaftNode(n server.RaftNode) (*raftNode, error) {
	private, err := natspriv.OpenRaft(n)
	return &raftNode{node: n, private: private}, err
}

// raftView is what a member knows of a Raft group. Members are named by their Raft IDs.
type raftView struct {
	term   uint64
	leader string // "" is nobody
	vote   string // in this term; "" is nobody
	role   server.RaftState
	peers  []string  // all members of the group
	last   uint64    // entry of the Raft log
	wrote  time.Time // when the log got that
	// The member is elected, but serves nobody until a quorum has confirmed its first entry.
	unconfirmed bool
	waitsFor    uint64 // the first entry for which it lacks a quorum, if it leads; 0 is none
}

// look reports false while the node is busy.
func (n *raftNode) look() (raftView, bool) {
	s, ok := n.private.State()
	v := raftView{term: s.Term, leader: s.Leader, vote: s.Vote, role: s.Role, peers: s.Peers, last: s.Last, wrote: s.Wrote}
	v.unconfirmed = s.Role == server.Leader && !s.Serving
	if s.Role == server.Leader && s.Last > s.Commit {
		v.waitsFor = s.Commit + 1
	}
	return v, ok
}

// votesAfter is when a node asks for votes that is told to. The server itself takes as long when a
// leader hands over, and 100 to 800 ms for Campaign, in case others are told as well.
const votesAfter = 10 * time.Millisecond

// campaign starts an election. It reports false if the node is busy, or if the election state is no
// longer the one on which the caller based its decision.
func (n *raftNode) campaign(seen raftView) bool { return n.postpone(seen, votesAfter) }

// postpone is campaign after a delay, in place of the node's own timeout. A message from a leader restores that timeout.
func (n *raftNode) postpone(seen raftView, by time.Duration) bool {
	return n.private.Campaign(natspriv.Election{Term: seen.term, Leader: seen.leader, Vote: seen.vote}, by)
}

// postponeBusy is postpone for a node whose state cannot be read.
func (n *raftNode) postponeBusy(by time.Duration) { n.private.DelayElection(by) }

func (n *raftNode) giveUpCatchup(askedBefore time.Time) bool {
	return n.private.GiveUpCatchup(askedBefore)
}

// heartbeat has the followers confirm what they have. One that was behind gets the first entry of a new leader by catching up,
// which does not count for the quorum, and the server's own heartbeat comes a second later.
// Source: nats-server v2.15.3, server/raft.go, switchToLeader and the end of processAppendEntry.
func (n *raftNode) heartbeat() {
	if n.beating.CompareAndSwap(false, true) {
		go func() { // it waits for the node's lock, as long as a disk hangs
			defer n.beating.Store(false)
			n.node.SendHeartbeat()
		}()
	}
}

// PeerID is how JetStream's API knows a member. Its name is known only to those that have heard of it since their start.
func PeerID(member string) string { return raftID(member) }

// raftID is what the server calls a member in its Raft groups.
// Source: nats-server v2.15.3, server/events.go, getHash.
func raftID(member string) string {
	const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	sum := sha256.Sum256([]byte(member))
	id := sum[:8]
	for i, b := range id {
		id[i] = digits[int(b)%len(digits)]
	}
	return string(id)
}
