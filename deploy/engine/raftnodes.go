package engine

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// clusterGroup is the Raft group in which the cluster decides what is where.
const clusterGroup = "_meta_"

// raftNodes are the member's parts in all Raft groups. The server tells nobody which it has, so
// its own list is read, under its lock. A field that another version does not have is an error
// here, and not one of the linker, as with go:linkname.
// Source: nats-server v2.15.2, server/server.go, Server.
type raftNodes struct {
	lock *sync.RWMutex
	all  *map[string]server.RaftNode // by group
}

func raftNodesOf(s *server.Server) (raftNodes, error) {
	v := reflect.ValueOf(s).Elem()
	lock, noLock := fieldOf[sync.RWMutex](v, "rnMu")
	all, none := fieldOf[map[string]server.RaftNode](v, "raftNodes")
	return raftNodes{lock, all}, errors.Join(noLock, none)
}

// of returns the member's part in a group, or nil.
func (n raftNodes) of(group string) server.RaftNode {
	n.lock.RLock()
	defer n.lock.RUnlock()
	return (*n.all)[group]
}

func (n raftNodes) count() int {
	n.lock.RLock()
	defer n.lock.RUnlock()
	return len(*n.all)
}

// followers opens those in which another member leads, or nobody, by group.
func (n raftNodes) followers() (map[string]voter, error) { return n.open(false) }

// leaders opens those in which the member leads, by group.
func (n raftNodes) leaders() (map[string]voter, error) { return n.open(true) }

func (n raftNodes) open(leading bool) (map[string]voter, error) {
	n.lock.RLock()
	all := maps.Clone(*n.all)
	n.lock.RUnlock()
	some := make(map[string]voter)
	for group, node := range all {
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

// led lists those in which the member leads, in the order of the groups' names.
func (n raftNodes) led() (some []server.RaftNode) {
	n.lock.RLock()
	defer n.lock.RUnlock()
	for _, node := range *n.all {
		if node.Leader() {
			some = append(some, node)
		}
	}
	slices.SortFunc(some, func(a, b server.RaftNode) int { return strings.Compare(a.Group(), b.Group()) })
	return some
}

// raftNode is the member's part in one Raft group. What it knows is read, and votes are asked for,
// as the server does it itself and under its lock. That may be held for as long as a disk hangs,
// so it is tried only.
// Source: nats-server v2.15.2, server/raft.go, raft, campaign and resetElect.
type raftNode struct {
	raftLock
	node         server.RaftNode
	beating      atomic.Bool
	elect        **time.Timer // has the node ask for votes
	term         *uint64
	last, commit *uint64 // entries of the Raft log
	leader, vote *string
	peers        reflect.Value // by Raft ID
	log          raftLog
}

type raftLock interface {
	TryLock() bool
	Unlock()
	TryRLock() bool
	RUnlock()
}

func openRaftNode(n server.RaftNode) (*raftNode, error) {
	lock, ok := n.(raftLock)
	v := reflect.ValueOf(n)
	if !ok || v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return nil, fmt.Errorf("%T is no struct with a lock", n)
	}
	v = v.Elem()
	r := &raftNode{raftLock: lock, node: n, peers: fieldNamed(v, "peers")}
	var errs [8]error
	r.elect, errs[0] = fieldOf[*time.Timer](v, "elect")
	r.term, errs[1] = fieldOf[uint64](v, "term")
	r.leader, errs[2] = fieldOf[string](v, "leader")
	r.vote, errs[3] = fieldOf[string](v, "vote")
	if r.peers.Kind() != reflect.Map || r.peers.Type().Key() != reflect.TypeFor[string]() {
		errs[4] = fmt.Errorf("%v has no peers by name", v.Type())
	}
	r.log, errs[5] = openRaftLog(v)
	r.last, errs[6] = fieldOf[uint64](v, "pindex")
	r.commit, errs[7] = fieldOf[uint64](v, "commit")
	return r, errors.Join(errs[:]...)
}

// raftLog is the state of a node's Raft log. A log in files has the same names for it as one in memory.
// Source: nats-server v2.15.3, server/filestore.go, fileStore, and server/memstore.go, memStore.
type raftLog struct {
	lock  *sync.RWMutex
	state *server.StreamState
}

func openRaftLog(node reflect.Value) (raftLog, error) {
	wal, err := fieldOf[server.WAL](node, "wal")
	if err != nil {
		return raftLog{}, err
	}
	v := reflect.ValueOf(*wal)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return raftLog{}, fmt.Errorf("%T is no struct", *wal)
	}
	lock, noLock := fieldOf[sync.RWMutex](v.Elem(), "mu")
	state, none := fieldOf[server.StreamState](v.Elem(), "state")
	return raftLog{lock, state}, errors.Join(noLock, none)
}

// wrote returns when the log got its last entry, which is now while it is being written.
func (l raftLog) wrote(now time.Time) time.Time {
	if !l.lock.TryRLock() {
		return now
	}
	defer l.lock.RUnlock()
	return l.state.LastTime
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
func (n *raftNode) look() (v raftView, ok bool) {
	if !n.TryRLock() {
		return v, false
	}
	defer n.RUnlock()
	v = raftView{term: *n.term, leader: *n.leader, vote: *n.vote, role: n.node.State(), last: *n.last, wrote: n.log.wrote(time.Now())}
	v.unconfirmed = v.role == server.Leader && !n.node.Leader()
	if v.role == server.Leader && *n.last > *n.commit {
		v.waitsFor = *n.commit + 1
	}
	for each := n.peers.MapRange(); each.Next(); {
		v.peers = append(v.peers, each.Key().String())
	}
	return v, true
}

// votesAfter is when a node asks for votes that is told to. The server itself takes as long when a
// leader hands over, and 100 to 800 ms for Campaign, in case others are told as well.
const votesAfter = 10 * time.Millisecond

// campaign does what Campaign does, sooner. It reports false while the node is busy. Unlike
// CampaignImmediately, it does not count the votes of those that have lost their log.
func (n *raftNode) campaign() bool {
	if !n.TryLock() {
		return false
	}
	defer n.Unlock()
	if state := n.node.State(); state == server.Follower || state == server.Candidate {
		n.stallCatchup(time.Now())
		(*n.elect).Reset(votesAfter)
	}
	return true
}

// giveUpCatchup is stallCatchup, unless the node is busy.
func (n *raftNode) giveUpCatchup(askedBefore time.Time) bool {
	if !n.TryLock() {
		return false
	}
	defer n.Unlock()
	return n.stallCatchup(askedBefore)
}

// stallCatchup has a node that has asked to be caught up before a time take that for stalled, as it would after 2 s without an answer.
// Until then it asks neither again nor for votes. It reports whether that is news. The caller holds the lock.
// Source: nats-server v2.15.3, server/raft.go, runAsFollower and catchupStalled.
func (n *raftNode) stallCatchup(askedBefore time.Time) bool {
	catchup := fieldNamed(reflect.ValueOf(n.node).Elem(), "catchup")
	if catchup.Kind() != reflect.Pointer || catchup.Elem().Kind() != reflect.Struct {
		return false
	}
	index, noIndex := fieldOf[uint64](catchup.Elem(), "pindex")
	active, noTime := fieldOf[time.Time](catchup.Elem(), "active")
	if noIndex != nil || noTime != nil || active.After(askedBefore) {
		return false
	}
	news := !active.IsZero() || *index != *n.last
	*index, *active = *n.last, time.Time{}
	return news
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
// Source: nats-server v2.15.2, server/events.go, getHash.
func raftID(member string) string {
	const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	sum := sha256.Sum256([]byte(member))
	id := sum[:8]
	for i, b := range id {
		id[i] = digits[int(b)%len(digits)]
	}
	return string(id)
}
