package store

import (
	"context"
	"slices"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Every replica keeps each deduplication ID in memory. Messages that are only ever published as one atomic batch need just
// one ID, because JetStream rejects a whole batch that contains a duplicate. See "Deduplication IDs" in DESIGN.md.

// maxSharedPayload is the largest payload, in bytes, of a message in an atomic batch that has a single deduplication ID.
const maxSharedPayload = domain.MaxMessageSize + 60<<10

// canShareID reports whether the messages can be one atomic batch under one deduplication ID. The result depends on the request alone, and
// must not differ from the previous release, so that all retries with an Idempotency-Key are stored in the same way.
func canShareID(req domain.Send) bool {
	if len(req.Messages) < 2 || req.InOrder || req.Key != "" && len(req.Messages) <= domain.MaxBatch {
		return false
	}
	return !slices.ContainsFunc(req.Messages, func(m domain.Message) bool {
		return m.Delay > 0 || m.Once != "" || len(m.Payload) > maxSharedPayload
	})
}

// shareID leaves the batch one deduplication ID: the first message's ID, which derives from the Idempotency-Key if there is one. The last
// message carries it, because JetStream stores and removes that message last.
func shareID(out []*Outgoing) {
	for _, o := range out {
		h := o.Message.Header
		h[schema.HeaderID] = h[jetstream.MsgIDHeader]
		delete(h, jetstream.MsgIDHeader)
	}
	last := len(out) - 1
	for _, o := range out[:last] {
		delete(o.Message.Header, schema.HeaderRequest)
	}
	out[last].Message.Header[jetstream.MsgIDHeader] = []string{string(out[0].ID)}
}

// storeShared implements sharedID, and with a bulkID the strategy bulk.
func (p *Publisher) storeShared(ctx context.Context, q *Queue, out []*flight, bulkID *bulkID) error {
	if len(out) <= domain.MaxBatch && q.combiner.store(ctx, p, out) {
		return nil
	}
	batch := &sharedBatch{atomicBatch: atomicBatch{publisher: p, out: out}, q: q, keyedID: func(i int) domain.MessageID { return out[i].keyedID }}
	if bulkID != nil {
		batch.id, batch.keyedID = &bulkID.id, func(i int) domain.MessageID { return MessageID(q.Ref, bulkID.key, i) }
	}
	defer batch.release()
	return p.retrySend(ctx, q, batch.attempt)
}

// sharedBatch is an atomic batch with one deduplication ID. Its messages must never be published individually.
type sharedBatch struct {
	atomicBatch
	q *Queue
	// keyedID derives a message ID from the request's Idempotency-Key and the message's index.
	keyedID func(index int) domain.MessageID
}

func (b *sharedBatch) idempotent() bool { return b.out[0].fingerprint != "" }

// attempt tries once to store the batch. It returns nil once the messages are stored or permanently rejected.
func (b *sharedBatch) attempt(ctx context.Context) error {
	if b.call == nil && b.idempotent() {
		if err := b.publisher.checkOtherStream(ctx, b.q, b.out[0]); err != nil {
			return err
		}
	}
	ack, err := b.submit(ctx)
	if jsclient.Code(err) == jsclient.CodeBatchDuplicate {
		if b.idempotent() {
			return jsclient.MarkTransient(err) // the next attempt finds the stored request
		}
		err = nil
	}
	switch {
	case isOutdated(err, b.out...):
		return jsclient.MarkTransient(err)
	case err != nil && mayBeStored(ctx, err):
		return err
	case err != nil:
		for _, o := range b.out {
			o.result.Err = ToError(err)
		}
		return nil
	case ack.Duplicate && b.idempotent():
		if err := b.adoptStored(ctx, ack.Sequence); err != nil {
			return err
		}
	}
	for _, o := range b.out {
		o.result.Stored, o.result.upTo = true, ack.Sequence
	}
	return nil
}

// adoptStored gives the messages the IDs of the earlier request with the same key, whose last message is at seq. Those may derive from its
// batch ID or from the key. It returns KeyReused if the requests differ.
func (b *sharedBatch) adoptStored(ctx context.Context, seq uint64) error {
	last := b.out[len(b.out)-1]
	if err := b.publisher.compareStored(ctx, last, schema.StreamName(b.q.Ref.Queue), seq); err != nil {
		return err
	}
	id, fromBatch := schema.BatchIDOf(last.result.ID)
	for i, o := range b.out {
		if fromBatch {
			o.result.ID = id.MessageID(i)
		} else {
			o.result.ID = b.keyedID(i)
		}
	}
	return nil
}

// bulkID identifies a large atomic batch. Its message IDs derive from the batch's ID and their positions, so they need no header.
type bulkID struct {
	id  schema.BatchID
	key string // the request's Idempotency-Key, or "" if it has none
}

// newBulk is NewBatch for more than domain.MaxBatch messages that canShareID. The deduplication ID is the same as with shareID.
func newBulk(q *Queue, req domain.Send, fingerprint string) Batch {
	b := Batch{Messages: make([]*Outgoing, len(req.Messages)), Strategy: bulk, bulkID: &bulkID{schema.NewBatchID(time.Now()), req.Key}}
	untagged := schema.MessageSubject(q.Ref.Queue, nil)
	last := len(req.Messages) - 1
	for i, m := range req.Messages {
		o := &Outgoing{ID: b.bulkID.id.MessageID(i), fingerprint: fingerprint, Message: &nats.Msg{Subject: untagged, Data: m.Payload}}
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

// maxConcurrentBulk is how many bulk sends a node publishes to one queue concurrently. More would only wait in the memory of
// the queue's stream leader, which drops messages when 100,000 of them or 128 MiB are waiting.
const maxConcurrentBulk = 3

type bulkSlots struct {
	once  sync.Once
	taken chan struct{}
}

// AdmitBulk takes one of the maxConcurrentBulk slots until the caller calls release, or returns Unavailable after a timeout.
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
