package project

import (
	"context"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Bulk is a request whose message IDs derive from a layout.BatchID, which saves the ID header. It requires data format 6.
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
		o := &Outgoing{ID: b.id.MessageID(i), request: fingerprint, Message: &nats.Msg{Subject: untagged, Data: m.Payload}}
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
	b.Messages[0].placeID = shared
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
	defer batch.forget()
	return s.holdSend(ctx, q, batch.attempt)
}
