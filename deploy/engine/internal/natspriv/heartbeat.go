package natspriv

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// SetActive postpones a leader's next heartbeat to one interval after active, if it has sent nothing
// after idleSince. It reports whether it did.
//
// Writes raft.active. Tries the node's lock.
// Source: nats-server v2.15.4, server/raft.go, notActive.
func SetActive(n server.RaftNode, idleSince, active time.Time) bool {
	lock, ok := n.(raftLock)
	v := reflect.ValueOf(n)
	if !ok || v.Kind() != reflect.Pointer || !lock.TryLock() {
		return false
	}
	defer lock.Unlock()
	field, err := fieldOf[time.Time](v.Elem(), "active")
	if err != nil || field.After(idleSince) {
		return false
	}
	*field = active
	return true
}

// LastAppend returns when the node's log got its last entry, or now if the log is busy or unreadable.
//
// Reads raft.wal and the log's state. Tries the log's mu.
func LastAppend(n server.RaftNode, now time.Time) time.Time {
	log, err := openRaftLog(reflect.Indirect(reflect.ValueOf(n)))
	if err != nil {
		return now
	}
	return log.lastAppend(now)
}

// A node is idle if its whole log is committed and nothing is in progress. Its position is its term and last index. Between nodes at the
// same position, a heartbeat and its response only prove liveness, and this file records that contact as nats-server does.
// Source: nats-server v2.15.4, server/raft.go, processAppendEntry and trackPeer.

// Bounds of the random election timeout, which restarts whenever a follower receives a heartbeat.
const (
	minElectionTimeout = 4 * time.Second
	maxElectionTimeout = 9 * time.Second
)

type idleNode struct {
	raftLock
	fields   reflect.Value
	index    uint64
	position string
}

var errNotIdle = errors.New("the Raft node is locked, has another role, or is not idle")

// lockIdle locks n if it is idle and has the given role. On success, the caller must unlock the result.
func lockIdle(n server.RaftNode, role server.RaftState) (s idleNode, err error) {
	lock, ok := n.(raftLock)
	v := reflect.ValueOf(n)
	if !ok || v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return s, fmt.Errorf("%T is not a struct with a lock", n)
	}
	if !lock.TryLock() {
		return s, errNotIdle
	}
	defer func() {
		if err != nil {
			lock.Unlock()
		}
	}()
	v = v.Elem()
	var at [4]uint64
	for i, name := range [...]string{"term", "pterm", "pindex", "commit"} {
		field, err := fieldOf[uint64](v, name)
		if err != nil {
			return s, err
		}
		at[i] = *field
	}
	for _, name := range [...]string{"werr", "catchup", "lxfer", "quorumPaused"} {
		if field := fieldNamed(v, name); !field.IsValid() {
			return s, fmt.Errorf("%v has no %s", v.Type(), name)
		} else if !field.IsZero() {
			return s, errNotIdle
		}
	}
	term, lastTerm, index, commit := at[0], at[1], at[2], at[3]
	if n.State() != role || lastTerm != term || commit != index {
		return s, errNotIdle
	}
	return idleNode{lock, v, index, strconv.FormatUint(term, 10) + " " + strconv.FormatUint(index, 10)}, nil
}

// peer returns a pointer to the time of the last contact with a peer, and the last index that it has confirmed.
func (s idleNode) peer(id string) (contact *time.Time, index uint64, ok bool) {
	peers := fieldNamed(s.fields, "peers")
	if peers.Kind() != reflect.Map || peers.Type().Key() != reflect.TypeFor[string]() {
		return nil, 0, false
	}
	p := peers.MapIndex(reflect.ValueOf(id))
	if p.Kind() != reflect.Pointer || p.Elem().Kind() != reflect.Struct {
		return nil, 0, false
	}
	contact, noTime := fieldOf[time.Time](p.Elem(), "ts")
	last, none := fieldOf[uint64](p.Elem(), "li")
	if noTime != nil || none != nil {
		return nil, 0, false
	}
	return contact, *last, true
}

// LeaderPosition returns the term and last log index of an idle leader as text, or false for any other node.
//
// Reads raft.term, pterm, pindex, commit, werr, catchup, lxfer and quorumPaused. Tries the node's lock.
func LeaderPosition(n server.RaftNode) (string, bool) {
	s, err := lockIdle(n, server.Leader)
	if err != nil {
		return "", false
	}
	s.Unlock()
	return s.position, true
}

// RecordLeaderContact resets a follower's election timer as a heartbeat would. It reports false unless the node is
// idle, follows leader, and is at the given log position.
//
// Reads the fields of LeaderPosition, raft.leader and peers. Writes lps.ts and raft.elect. Tries the node's lock.
func RecordLeaderContact(n server.RaftNode, leader, position string) bool {
	s, err := lockIdle(n, server.Follower)
	if err != nil {
		return false
	}
	defer s.Unlock()
	follows, noLeader := fieldOf[string](s.fields, "leader")
	elect, noTimer := fieldOf[*time.Timer](s.fields, "elect")
	contact, _, ok := s.peer(leader)
	if noLeader != nil || noTimer != nil || !ok || *elect == nil || *follows != leader || s.position != position {
		return false
	}
	*contact = time.Now()
	(*elect).Reset(minElectionTimeout + rand.N(maxElectionTimeout-minElectionTimeout))
	return true
}

// RecordFollowerContact updates a leader's last-contact times as heartbeat responses would. It reports false unless the
// leader is still at the given log position, the list of followers is complete, and each has confirmed the whole log.
//
// Reads the fields of LeaderPosition, raft.peers and lps.li. Writes lps.ts. Tries the node's lock.
func RecordFollowerContact(n server.RaftNode, position string, followers []string) bool {
	s, err := lockIdle(n, server.Leader)
	if err != nil {
		return false
	}
	defer s.Unlock()
	for _, id := range followers {
		contact, index, ok := s.peer(id)
		if !ok || index != s.index || s.position != position {
			return false
		}
		*contact = time.Now()
	}
	return len(followers) > 0 && fieldNamed(s.fields, "peers").Len() == 1+len(followers)
}
