package natspriv

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats-server/v2/server"
)

// ApplyQueue has what a Raft group has decided, until the server has acted on it.
// Source: nats-server v2.15.3, server/ipqueue.go, ipQueue.
type ApplyQueue struct {
	lock    sync.Locker
	entries *[]*server.CommittedEntry
	next    *int   // the first of them that was not taken
	taken   *int64 // how many the server works on; atomic
}

// OpenApplyQueue locates the queue of a node.
func OpenApplyQueue(n server.RaftNode) (ApplyQueue, error) {
	q := ApplyQueue{lock: n.ApplyQ()}
	v := reflect.ValueOf(n.ApplyQ()).Elem()
	var errs [3]error
	q.entries, errs[0] = fieldOf[[]*server.CommittedEntry](v, "elts")
	q.next, errs[1] = fieldOf[int](v, "pos")
	q.taken, errs[2] = fieldOf[int64](v, "inprogress")
	if err := errors.Join(errs[:]...); err != nil {
		return q, fmt.Errorf("open the apply queue: %w", err)
	}
	return q, nil
}

// Empty reports whether all committed entries have been applied.
//
// Reads ipQueue.elts, pos and inprogress under the queue's lock.
func (q ApplyQueue) Empty() bool {
	q.lock.Lock()
	defer q.lock.Unlock()
	return len(*q.entries) == *q.next && atomic.LoadInt64(q.taken) == 0
}
