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

// The standing of a Raft node is its term and the end of its log, while all of that is committed and nothing else is under way. Between
// nodes with the same standing a heartbeat and its answer only say that the other one is there. That is noted here as the server does it.
// Source: nats-server v2.15.3, server/raft.go, processAppendEntry and trackPeer.

// A follower that has heard its leader waits between these times for the next heartbeat.
const (
	leastElection = 4 * time.Second
	mostElection  = 9 * time.Second
)

// settledNode is a Raft node that is locked, and has a standing.
type settledNode struct {
	raftLock
	fields   reflect.Value
	index    uint64
	standing string
}

var errUnsettled = errors.New("the Raft node is locked, has another role, or is not idle")

// lockSettled returns a node that the caller has to unlock.
func lockSettled(n server.RaftNode, role server.RaftState) (s settledNode, err error) {
	lock, ok := n.(raftLock)
	v := reflect.ValueOf(n)
	if !ok || v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return s, fmt.Errorf("%T is not a struct with a lock", n)
	}
	if !lock.TryLock() {
		return s, errUnsettled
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
			return s, errUnsettled
		}
	}
	term, lastTerm, index, commit := at[0], at[1], at[2], at[3]
	if n.State() != role || lastTerm != term || commit != index {
		return s, errUnsettled
	}
	return settledNode{lock, v, index, strconv.FormatUint(term, 10) + " " + strconv.FormatUint(index, 10)}, nil
}

// peer returns when the node has last heard of another one, and the last entry which that has confirmed.
func (s settledNode) peer(id string) (heard *time.Time, index uint64, ok bool) {
	peers := fieldNamed(s.fields, "peers")
	if peers.Kind() != reflect.Map || peers.Type().Key() != reflect.TypeFor[string]() {
		return nil, 0, false
	}
	p := peers.MapIndex(reflect.ValueOf(id))
	if p.Kind() != reflect.Pointer || p.Elem().Kind() != reflect.Struct {
		return nil, 0, false
	}
	heard, unheard := fieldOf[time.Time](p.Elem(), "ts")
	last, none := fieldOf[uint64](p.Elem(), "li")
	if unheard != nil || none != nil {
		return nil, 0, false
	}
	return heard, *last, true
}

// LeaderStanding returns the standing of a node that leads, if it has one.
//
// Reads raft.term, pterm, pindex, commit, werr, catchup, lxfer and quorumPaused. Tries the node's lock.
func LeaderStanding(n server.RaftNode) (string, bool) {
	s, err := lockSettled(n, server.Leader)
	if err != nil {
		return "", false
	}
	s.Unlock()
	return s.standing, true
}

// HearLeader has a node note that its leader is there, if it follows that one and has its standing.
//
// Reads the fields of LeaderStanding, raft.leader and peers. Writes lps.ts and raft.elect. Tries the node's lock.
func HearLeader(n server.RaftNode, leader, standing string) bool {
	s, err := lockSettled(n, server.Follower)
	if err != nil {
		return false
	}
	defer s.Unlock()
	follows, unled := fieldOf[string](s.fields, "leader")
	elect, timeless := fieldOf[*time.Timer](s.fields, "elect")
	heard, _, ok := s.peer(leader)
	if unled != nil || timeless != nil || !ok || *elect == nil || *follows != leader || s.standing != standing {
		return false
	}
	*heard = time.Now()
	(*elect).Reset(leastElection + rand.N(mostElection-leastElection))
	return true
}

// HearFollowers has a leader note that its followers are there, if it still has the standing, they are all that it has, and they have
// confirmed its log before.
//
// Reads the fields of LeaderStanding, raft.peers and lps.li. Writes lps.ts. Tries the node's lock.
func HearFollowers(n server.RaftNode, standing string, followers []string) bool {
	s, err := lockSettled(n, server.Leader)
	if err != nil {
		return false
	}
	defer s.Unlock()
	for _, id := range followers {
		heard, index, ok := s.peer(id)
		if !ok || index != s.index || s.standing != standing {
			return false
		}
		*heard = time.Now()
	}
	return len(followers) > 0 && fieldNamed(s.fields, "peers").Len() == 1+len(followers)
}
