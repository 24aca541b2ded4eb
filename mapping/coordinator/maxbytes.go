package coordinator

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/textfile"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// A queue's max_bytes works like the project's quota: an estimate admits a write, and only a measurement rejects one. Dead letters,
// redrives and due messages are not checked, because their messages are already accepted.

const (
	// queueUsageTTL is how long a measurement admits writes.
	queueUsageTTL = 2 * time.Second
	// Measurements of one queue take at most 1/(measurePause+1) of the time.
	measurePause = 4
	// A measurement reads this much of a queue's messages in each project-wide stream, and estimates the size of the others.
	sampledMessages, sampledBytes = 200, 256 << 10
)

// queueUsage is a node's knowledge of the bytes that count towards a queue's max_bytes.
type queueUsage struct {
	inFlight atomic.Int64

	lock         jsclient.Turn // guards the fields below
	size         queueSize
	since        int64 // admitted by this node, and possibly not in size
	began, ended time.Time
}

// queueSize is a number of bytes, and the part of it that is not estimated.
type queueSize struct {
	bytes, exact int64
	mostly       string // the kind of messages that uses most of them
}

// AdmitBytes fails with store.ErrQueueFull unless the queue has room for size more bytes. The caller calls settle after its write.
func (s *Manager) AdmitBytes(ctx context.Context, q *store.Queue, size int64) (settle func(), _ error) {
	return s.admitBytes(ctx, q, size, size)
}

// AdmitCopies is AdmitBytes for a target's batch, which needs only some room. A batch above the limit could otherwise wait forever.
func (s *Manager) AdmitCopies(ctx context.Context, q *store.Queue, size int64) (settle func(), _ error) {
	return s.admitBytes(ctx, q, size, 1)
}

func (s *Manager) admitBytes(ctx context.Context, q *store.Queue, size, room int64) (settle func(), _ error) {
	limit, err := s.Store.MaxBytes(ctx, q)
	if err != nil || limit == 0 {
		return func() {}, err
	}
	u, arrived := &s.lookupOf(q.Ref.Queue).usage, time.Now()
	if err := u.lock.Take(ctx); err != nil {
		return nil, store.ToError(err)
	}
	defer u.lock.End()
	nodes := int64(s.Store.Host.Cluster.NodeCount()) // each may have admitted as much
	if u.began.Before(arrived) && (arrived.Sub(u.ended) > queueUsageTTL || u.size.bytes+u.since*nodes+room > limit) {
		tick.Sleep(ctx, time.Until(u.ended.Add(min(measurePause*u.ended.Sub(u.began), queueUsageTTL/4))))
		began, inFlight := time.Now(), u.inFlight.Load()
		measured, err := s.measureQueue(ctx, q)
		if err != nil {
			return nil, store.ToError(err)
		}
		u.size, u.since, u.began, u.ended = measured, inFlight, began, time.Now()
	}
	if u.size.bytes+u.since+room > limit {
		full := &errcode.Error{Code: errcode.QuotaExceeded, Message: "the destination queue is full", Err: store.ErrQueueFull}
		full.Private = fmt.Sprintf("it has reached its limit of %s, mostly with %s; free space, or raise its max_bytes", textfile.FormatBytes(limit), u.size.mostly)
		if room > limit {
			full.Private = "the request is larger than its max_bytes of " + textfile.FormatBytes(limit)
		} else if u.size.exact+room <= limit {
			full.Code = errcode.TooManyRequests
		}
		return nil, full
	}
	u.since += size
	u.inFlight.Add(size)
	return func() { u.inFlight.Add(-size) }, nil
}

// measureQueue returns the size of a queue's messages, delayed messages and dead letters, without consumed messages that await deletion.
func (s *Manager) measureQueue(ctx context.Context, q *store.Queue) (size queueSize, _ error) {
	id := q.Ref.Queue
	info, err := s.Store.PresentInfo(ctx, id)
	if err != nil {
		return size, err
	}
	retained, err := s.retainedRangeOf(ctx, q)
	if err != nil {
		return size, err
	}
	size.add("messages", info.State.Bytes, info.State.Msgs, retained.Visible(info.State).Msgs-retained.Count)
	for _, shared := range []struct {
		kind, stream, filter string
		used                 bool
	}{
		{"delayed messages", schema.DelayStream, schema.DelayFilter(id), s.Store.Delays.Load()},
		{"dead letters", schema.DeadStream, schema.DeadQueueFilter(id), q.DeadLetters()},
		{"messages", schema.SpillStream, schema.CopiesFilter(id), retained.Count > 0},
	} {
		if !shared.used {
			continue
		}
		count, err := s.Store.Account.Count(ctx, shared.stream, shared.filter, 1)
		var sample []jsclient.Message
		if count > 0 {
			sample, err = s.Store.Account.Scan(ctx, shared.stream, shared.filter, 1, sampledMessages, sampledBytes)
		}
		if err != nil {
			return size, err
		}
		bytes := 0
		for _, m := range sample {
			bytes += len(m.Subject) + len(m.StoredHeader()) + len(m.Payload)
		}
		size.add(shared.kind, uint64(bytes), uint64(len(sample)), count)
	}
	return size, nil
}

// add adds count messages, given the bytes of a number of them.
func (s *queueSize) add(kind string, bytes, of, count uint64) {
	if count == of {
		s.exact += int64(bytes)
	} else {
		bytes = bytes / max(of, 1) * count
	}
	if int64(bytes) > s.bytes || s.mostly == "" {
		s.mostly = kind
	}
	s.bytes += int64(bytes)
}
