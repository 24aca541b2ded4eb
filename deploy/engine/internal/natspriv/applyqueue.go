package natspriv

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats-server/v2/server"
)

// ApplyQueue holds a group's committed entries until they are applied. Source: nats-server v2.15.4, server/ipqueue.go, ipQueue.
type ApplyQueue struct {
	lock    sync.Locker
	entries *[]*server.CommittedEntry
	next    *int   // index of the first entry that is still queued
	taken   *int64 // number of entries being applied; accessed atomically
}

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

// Empty reports whether all committed entries are applied. It reads ipQueue.elts, pos and inprogress under the queue's lock.
func (q ApplyQueue) Empty() bool {
	q.lock.Lock()
	defer q.lock.Unlock()
	return len(*q.entries) == *q.next && atomic.LoadInt64(q.taken) == 0
}
