package natspriv

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// Raft is one Raft node. The server holds its lock for as long as a disk hangs, so the methods only try to take it.
// Source: nats-server v2.15.4, server/raft.go, raft, campaign and resetElect.
type Raft struct {
	lock         raftLock
	node         server.RaftNode
	elect        **time.Timer // starts a campaign when it fires
	term         *uint64
	last, commit *uint64 // last and committed index of the Raft log
	leader, vote *string
	peers        reflect.Value // map of the group's peers, by Raft ID
	log          raftLog
}

type raftLock interface {
	TryLock() bool
	Unlock()
	TryRLock() bool
	RUnlock()
}

// OpenRaft locates the fields of a node. It reads raft.wal, which never changes, without a lock.
func OpenRaft(n server.RaftNode) (*Raft, error) {
	lock, ok := n.(raftLock)
	v := reflect.ValueOf(n)
	if !ok || v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return nil, fmt.Errorf("%T is not a struct with a lock", n)
	}
	v = v.Elem()
	r := &Raft{lock: lock, node: n, peers: fieldNamed(v, "peers")}
	var errs [8]error
	r.elect, errs[0] = fieldOf[*time.Timer](v, "elect")
	r.term, errs[1] = fieldOf[uint64](v, "term")
	r.leader, errs[2] = fieldOf[string](v, "leader")
	r.vote, errs[3] = fieldOf[string](v, "vote")
	if r.peers.Kind() != reflect.Map || r.peers.Type().Key() != reflect.TypeFor[string]() {
		errs[4] = fmt.Errorf("%v has no map field peers", v.Type())
	}
	r.log, errs[5] = openRaftLog(v)
	r.last, errs[6] = fieldOf[uint64](v, "pindex")
	r.commit, errs[7] = fieldOf[uint64](v, "commit")
	return r, errors.Join(errs[:]...)
}

// raftLog points to the state of a node's Raft log. The file store and the memory store use the same field names.
// Source: nats-server v2.15.4, server/filestore.go, fileStore, and server/memstore.go, memStore.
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
		return raftLog{}, fmt.Errorf("%T is not a struct", *wal)
	}
	lock, noLock := fieldOf[sync.RWMutex](v.Elem(), "mu")
	state, none := fieldOf[server.StreamState](v.Elem(), "state")
	return raftLog{lock, state}, errors.Join(noLock, none)
}

// lastAppend returns the time of the log's last entry, or now if a writer holds the log's lock.
func (l raftLog) lastAppend(now time.Time) time.Time {
	if !l.lock.TryRLock() {
		return now
	}
	defer l.lock.RUnlock()
	return l.state.LastTime
}

// Election is a node's election state. Leader and Vote are Raft IDs, or empty.
type Election struct {
	Term         uint64
	Leader, Vote string
}

func (n *Raft) election() Election { return Election{*n.term, *n.leader, *n.vote} }

// RaftState is a consistent view of a node.
type RaftState struct {
	Election
	Role         server.RaftState
	Serving      bool      // the node is the leader, and a quorum has confirmed its first entry
	Peers        []string  // Raft IDs of the group's members, including this node
	Last, Commit uint64    // last and committed log index
	Wrote        time.Time // when the last entry was appended
}

// State returns the node's current state, or false if the node is locked.
//
// Reads raft.term, leader, vote, pindex, commit and peers, and the log's state under the log's mu.
func (n *Raft) State() (s RaftState, ok bool) {
	if !n.lock.TryRLock() {
		return s, false
	}
	defer n.lock.RUnlock()
	s = RaftState{
		Election: n.election(), Role: n.node.State(), Serving: n.node.Leader(),
		Last: *n.last, Commit: *n.commit, Wrote: n.log.lastAppend(time.Now()),
	}
	for each := n.peers.MapRange(); each.Next(); {
		s.Peers = append(s.Peers, each.Key().String())
	}
	return s, true
}

// Campaign is RaftNode.Campaign with a chosen delay. It reports false if the node is busy or its
// election state differs from seen: a campaign could then depose a leader that was just elected.
//
// Writes raft.elect, and the fields of GiveUpCatchup.
func (n *Raft) Campaign(seen Election, after time.Duration) bool {
	if !n.lock.TryLock() {
		return false
	}
	defer n.lock.Unlock()
	if n.election() != seen {
		return false
	}
	if state := n.node.State(); state == server.Follower || state == server.Candidate {
		n.stallCatchup(time.Now())
		(*n.elect).Reset(after)
	}
	return true
}

// DelayElection restarts the election timer, also while the node is busy. The server creates the timer before it
// registers the node and never replaces it, so this needs no lock.
//
// Writes raft.elect.
func (n *Raft) DelayElection(by time.Duration) { (*n.elect).Reset(by) }

// GiveUpCatchup is stallCatchup under the node's lock. It reads raft.catchup, and writes catchupState.pindex and active.
func (n *Raft) GiveUpCatchup(askedBefore time.Time) bool {
	if !n.lock.TryLock() {
		return false
	}
	defer n.lock.Unlock()
	return n.stallCatchup(askedBefore)
}

// stallCatchup marks a catch-up that has been idle since askedBefore as stalled, as nats-server would after 2 s. Until
// then the node neither retries nor campaigns. It reports whether the state changed. The caller holds the lock.
// Source: nats-server v2.15.4, server/raft.go, runAsFollower and catchupStalled.
func (n *Raft) stallCatchup(askedBefore time.Time) bool {
	catchup := fieldNamed(reflect.ValueOf(n.node).Elem(), "catchup")
	if catchup.Kind() != reflect.Pointer || catchup.Elem().Kind() != reflect.Struct {
		return false
	}
	index, noIndex := fieldOf[uint64](catchup.Elem(), "pindex")
	active, noTime := fieldOf[time.Time](catchup.Elem(), "active")
	if noIndex != nil || noTime != nil || active.After(askedBefore) {
		return false
	}
	changed := !active.IsZero() || *index != *n.last
	*index, *active = *n.last, time.Time{}
	return changed
}
