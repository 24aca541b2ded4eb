package project

import (
	"context"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"
)

// Bulk is a large send request whose message IDs derive from a layout.BatchID, so its messages need no ID header. It
// requires data format 6.
type Bulk struct {
	Messages []*Outgoing
	id       layout.BatchID
	key      string // the Idempotency-Key
}

// NewBulk prepares a request that satisfies CanShareID and has more than dms.MaxBatch messages. fingerprint is RequestOf(req).
// The deduplication ID is the one that StoreShared would use.
func NewBulk(q *Queue, req dms.Send, fingerprint string) *Bulk {
	b := &Bulk{Messages: make([]*Outgoing, len(req.Messages)), id: layout.NewBatchID(time.Now()), key: req.Key}
	untagged := layout.MessageSubject(q.Ref.Queue, nil)
	last := len(req.Messages) - 1
	for i, m := range req.Messages {
		o := &Outgoing{ID: b.id.MessageID(i), fingerprint: fingerprint, Message: &nats.Msg{Subject: untagged, Data: m.Payload}}
		if len(m.Labels) > 0 {
			o.Message.Subject = layout.MessageSubject(q.Ref.Queue, m.Labels)
		}
		if i == last || m.Trace != "" || m.GroupKey != "" {
			o.Message.Header = nats.Header{}
			o.setOptionalHeaders(m)
		}
		b.Messages[i] = o
	}
	shared := MessageID(q.Ref, req.Key, 0)
	b.Messages[0].keyedID = shared
	b.Messages[last].Message.Header.Set(jetstream.MsgIDHeader, string(shared))
	if fingerprint != "" {
		b.Messages[last].Message.Header.Set(layout.HeaderRequest, fingerprint)
	}
	return b
}

// StoreBulk stores all messages or none, like StoreShared.
func (s *Project) StoreBulk(ctx context.Context, q *Queue, b *Bulk) error {
	done, err := s.useFor(ctx, q, b.Messages[len(b.Messages)-1:])
	if err != nil {
		return err
	}
	defer done()
	batch := &sharedBatch{
		atomicBatch: atomicBatch{s: s, out: b.Messages, id: &b.id}, q: q,
		keyedID: func(i int) dms.MessageID { return MessageID(q.Ref, b.key, i) },
	}
	defer batch.release()
	return s.retrySend(ctx, q, batch.attempt)
}

// maxConcurrentBulk is how many bulk sends a node publishes to one queue concurrently. More would only wait in the leader's memory,
// and it drops messages when 100,000 or 128 MiB are waiting.
const maxConcurrentBulk = 3

type bulkSlots struct {
	once  sync.Once
	taken chan struct{}
}

// AdmitBulk waits until a bulk send may start. The caller calls release when it has ended.
func (q *Queue) AdmitBulk(ctx context.Context) (release func(), err error) {
	q.bulk.once.Do(func() { q.bulk.taken = make(chan struct{}, maxConcurrentBulk) })
	select {
	case q.bulk.taken <- struct{}{}:
		return func() { <-q.bulk.taken }, nil
	case <-ctx.Done():
		return nil, dms.Wrap(dms.Unavailable, context.Cause(ctx))
	case <-time.After(streams.HoldFor):
		return nil, dms.Errorf(dms.Unavailable, "too many concurrent bulk sends to this queue; nothing was stored, retry the request")
	}
}
