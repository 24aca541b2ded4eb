package natspriv

import (
	"reflect"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// SetActive postpones a leader's next heartbeat to one interval after active, if it has sent nothing
// after idleSince. It reports whether it did.
//
// Writes raft.active. Tries the node's lock.
// Source: nats-server v2.15.3, server/raft.go, notActive.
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
	return log.wrote(now)
}
