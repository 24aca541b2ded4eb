package store

import (
	"context"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// Bulk is a large send request that is stored as one atomic batch. Its message IDs are computed from the batch's ID and each
// message's position, so the messages need no ID header. Bulk sends require version 6 of the DMS data format.
type Bulk struct {
	Messages []*Outgoing
	id       schema.BatchID
	key      string // the request's Idempotency-Key, or "" if it has none
}

// NewBulk prepares the messages of a large send request for StoreBulk. req must satisfy CanShareID and have more than
// domain.MaxBatch messages. fingerprint is the content hash RequestOf(req). The whole batch gets one deduplication ID.
// StoreShared would use the same ID.
func NewBulk(q *Queue, req domain.Send, fingerprint string) *Bulk {
	b := &Bulk{Messages: make([]*Outgoing, len(req.Messages)), id: schema.NewBatchID(time.Now()), key: req.Key}
	untagged := schema.MessageSubject(q.Ref.Queue, nil)
	last := len(req.Messages) - 1
	for i, m := range req.Messages {
		o := &Outgoing{ID: b.id.MessageID(i), fingerprint: fingerprint, Message: &nats.Msg{Subject: untagged, Data: m.Payload}}
		if len(m.MessageTags) > 0 {
			o.Message.Subject = schema.MessageSubject(q.Ref.Queue, m.MessageTags)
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
		b.Messages[last].Message.Header.Set(schema.HeaderRequest, fingerprint)
	}
	return b
}

// StoreBulk stores the messages of the large send request b in queue q atomically: all of them or none. The result is
// recorded in each of b.Messages.
func (s *Project) StoreBulk(ctx context.Context, q *Queue, b *Bulk) error {
	done, err := s.useFor(ctx, q, b.Messages[len(b.Messages)-1:])
	if err != nil {
		return err
	}
	defer done()
	batch := &sharedBatch{
		atomicBatch: atomicBatch{s: s, out: b.Messages, id: &b.id}, q: q,
		keyedID: func(i int) domain.MessageID { return MessageID(q.Ref, b.key, i) },
	}
	defer batch.release()
	return s.retrySend(ctx, q, batch.attempt)
}

// maxConcurrentBulk is how many bulk sends a node publishes to one queue concurrently. More would only wait in the memory of
// the queue's stream leader, which drops messages when 100,000 of them or 128 MiB are waiting.
const maxConcurrentBulk = 3

type bulkSlots struct {
	once  sync.Once
	taken chan struct{}
}

// AdmitBulk waits until this node has fewer than maxConcurrentBulk large sends to q in progress, or returns Unavailable
// after a timeout. The caller must call release when its send has ended.
func (q *Queue) AdmitBulk(ctx context.Context) (release func(), err error) {
	q.bulk.once.Do(func() { q.bulk.taken = make(chan struct{}, maxConcurrentBulk) })
	select {
	case q.bulk.taken <- struct{}{}:
		return func() { <-q.bulk.taken }, nil
	case <-ctx.Done():
		return nil, errcode.Wrap(errcode.Unavailable, context.Cause(ctx))
	case <-time.After(jsclient.FailoverTimeout):
		return nil, errcode.Errorf(errcode.Unavailable, "too many concurrent bulk sends to this queue; nothing was stored, retry the request")
	}
}
