package store

import (
	"crypto/sha256"
	"fmt"
	"time"
	"uuid"

	"dms/mapping/domain"
	"dms/mapping/schema"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Outgoing is a message to publish to a stream.
type Outgoing struct {
	Message *nats.Msg
	// ID is the message ID, unless the message turns out to repeat a stored one; see Result.ID.
	ID      domain.MessageID
	Delayed bool // the message goes to the project's stream of delayed messages

	// These are set only if the request has an Idempotency-Key.
	fingerprint string           // hash of the request's content
	keyedID     domain.MessageID // deduplication ID, derived from the key and the index in the request
	derivedID   bool             // every attempt of the request gives the message the same ID
}

func (o *Outgoing) deduplicationID() domain.MessageID {
	return domain.MessageID(o.Message.Header.Get(jetstream.MsgIDHeader))
}

// NewOutgoing prepares a message for a queue. id is its deduplication ID, unless it has one of SQS.
func NewOutgoing(q *Queue, m domain.Message, id domain.MessageID) *Outgoing {
	subject := schema.MessageSubject(q.Ref.Queue, m.MessageTags)
	o := &Outgoing{ID: id, Delayed: m.Delay > 0}
	if o.Delayed {
		o.Message = schema.Delayed(q.Ref.Queue, id, subject, m, time.Now())
		o.ID = domain.MessageID(o.Message.Header.Get(schema.HeaderID))
	} else {
		o.Message = &nats.Msg{Subject: subject, Data: m.Payload, Header: nats.Header{jetstream.MsgIDHeader: {string(id)}}}
	}
	o.setOptionalHeaders(m)
	if m.Once != "" {
		o.Message.Header[jetstream.MsgIDHeader] = []string{schema.OnceID(m.Once)}
	}
	return o
}

// setOptionalHeaders adds m's sender, origin, trace context and group key hash, if it has them.
func (o *Outgoing) setOptionalHeaders(m domain.Message) {
	schema.Lineage{Sender: m.Sender}.Put(o.Message.Header)
	schema.PutOrigin(o.Message.Header, m.Origin)
	if m.Trace != "" {
		o.Message.Header[schema.HeaderTrace] = []string{m.Trace}
	}
	if m.GroupKey != "" {
		o.Message.Header[schema.HeaderKey] = []string{schema.GroupKeyHeader(m.GroupKey)}
	}
}

// MessageID derives an ID from an Idempotency-Key and an index, the same for a retry on any node. Without a key it is random.
func MessageID(ref domain.QueueRef, key string, index int) domain.MessageID {
	if key == "" {
		return domain.MessageID(uuid.NewV7().String())
	}
	return DerivedID(fmt.Appendf(nil, "%s\n%s\n%d\n%s", ref.Project, ref.Queue, index, key))
}

// DerivedID returns an ID that depends only on the given bytes.
func DerivedID(from []byte) domain.MessageID {
	sum := sha256.Sum256(from)
	var id uuid.UUID
	copy(id[:], sum[:])
	id[6], id[8] = id[6]&0x0f|0x80, id[8]&0x3f|0x80 // set the UUID version (8) and variant bits, as RFC 9562 defines them
	return domain.MessageID(id.String())
}
