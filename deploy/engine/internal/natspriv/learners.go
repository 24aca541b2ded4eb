package natspriv

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// ExpectLearners makes a leader treat members outside its group as lagging learners if they have not responded for silence.
// Reads raft.peers and pindex. Writes raft.observed and lps.ts, li and ci. Waits for the node's lock.
// Source: nats-server v2.15.4, server/raft.go, trackPeer.
func ExpectLearners(node server.RaftNode, members []string, silence time.Duration) error {
	n, err := OpenRaft(node)
	if err != nil {
		return err
	}
	learners := fieldNamed(reflect.ValueOf(node).Elem(), "observed")
	lock, locks := node.(sync.Locker)
	if !locks || !learners.IsValid() || learners.Type() != n.peers.Type() {
		return fmt.Errorf("%T has no lock, or no field observed of the same type as peers", node)
	}
	learners = reflect.NewAt(learners.Type(), learners.Addr().UnsafePointer()).Elem()
	lock.Lock()
	defer lock.Unlock()
	if learners.IsNil() {
		learners.Set(reflect.MakeMap(learners.Type()))
	}
	for _, member := range members {
		id := reflect.ValueOf(member)
		if n.peers.MapIndex(id).IsValid() {
			continue
		}
		learner := learners.MapIndex(id)
		if !learner.IsValid() {
			learner = reflect.New(learners.Type().Elem().Elem())
		}
		contact, noTime := fieldOf[time.Time](learner.Elem(), "ts")
		has, noIndex := fieldOf[uint64](learner.Elem(), "li")
		needs, noGoal := fieldOf[uint64](learner.Elem(), "ci")
		if err := errors.Join(noTime, noIndex, noGoal); err != nil {
			return err
		}
		if time.Since(*contact) > silence {
			*contact, *has, *needs = time.Now(), 0, *n.last
			learners.SetMapIndex(id, learner)
		}
	}
	return nil
}
