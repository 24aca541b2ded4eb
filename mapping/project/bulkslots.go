package project

import (
	"context"
	"sync"
	"time"

	"dms/mapping/dms"
	"dms/tenancy/streams"
)

// bulkAtOnce is how many bulk sends a node publishes to one queue concurrently. More would only wait in the leader's memory,
// and it drops messages when 100,000 or 128 MiB are waiting.
const bulkAtOnce = 3

type bulkSlots struct {
	once  sync.Once
	taken chan struct{}
}

// AdmitBulk waits until a bulk send may start. The caller calls release when it has ended.
func (q *Queue) AdmitBulk(ctx context.Context) (release func(), err error) {
	q.bulk.once.Do(func() { q.bulk.taken = make(chan struct{}, bulkAtOnce) })
	select {
	case q.bulk.taken <- struct{}{}:
		return func() { <-q.bulk.taken }, nil
	case <-ctx.Done():
		return nil, dms.Wrap(dms.Unavailable, context.Cause(ctx))
	case <-time.After(streams.HoldFor):
		return nil, dms.Errorf(dms.Unavailable, "too many concurrent bulk sends to this queue; nothing was stored, retry the request")
	}
}
