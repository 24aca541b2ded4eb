package project

import (
	"context"
	"time"

	"dms/mapping/dms"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// After a crash, the server rebuilds a stream from its Raft log. It applies the last entry only once a leader is elected, when the
// other messages may have expired again. That entry's messages then stay for a whole retention period, however old they are.
// Any update of the stream makes its replicas delete what has expired.
// Source: nats-server v2.15.3, server/stream.go, prepareForWALReplay, and server/filestore.go, startAgeChk and UpdateConfig.

const (
	// expiryGrace is how late the server's own timer may be.
	expiryGrace = 3 * time.Second
	// forceExpiryEvery limits the updates of one queue by one node.
	forceExpiryEvery = time.Minute
	// forceExpiryUpTo is the most messages of a stream that is updated. The deletion delays all other changes of the cluster.
	forceExpiryUpTo = 10_000
)

// forceExpiry makes the server delete messages that it should have deleted already, and reports whether it did.
func (s *Project) forceExpiry(ctx context.Context, id dms.QueueID, info *jetstream.StreamInfo) bool {
	if info.Config.MaxAge == 0 || info.State.Msgs == 0 || info.State.Msgs > forceExpiryUpTo || info.State.FirstTime.IsZero() ||
		info.TimeStamp.Sub(info.State.FirstTime) < info.Config.MaxAge+expiryGrace {
		return false
	}
	q, known := s.KnownQueue(id)
	if !known {
		return false
	}
	last, now := q.expiryForced.Load(), time.Now()
	if last != nil && now.Sub(*last) < forceExpiryEvery || !q.expiryForced.CompareAndSwap(last, &now) {
		return false
	}
	update, cancelUpdate := context.WithTimeout(ctx, streams.AttemptFor)
	defer cancelUpdate()
	err := s.updateStream(update, info.Config)
	// The update may have overwritten a concurrent change of the retention, so the caller must not cancel the correction.
	correction, cancel := context.WithTimeout(context.WithoutCancel(ctx), streams.HoldFor)
	defer cancel()
	return s.ApplyRetention(correction, q) == nil && err == nil
}
