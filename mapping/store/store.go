// Package store is a node's access to one project (a tenant): its queues, their metadata records and its quota usage. It
// stores messages and dead letters, and reads from another replica when a corrupt replica is missing messages.
package store

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"
	"uuid"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Outgoing is a message to publish to a stream, with the result of publishing it.
type Outgoing struct {
	Message         *nats.Msg
	ID              domain.MessageID
	Delayed         bool
	fingerprint     string           // hash of the send request's content; empty if the request has no Idempotency-Key
	keyedID         domain.MessageID // deduplication ID, derived from the Idempotency-Key and the index in the request
	claim           *Outgoing        // the first message of a request with an Idempotency-Key; nil if the message's ID can only be read
	ack             jsclient.Ack     // JetStream's response to a message with an Idempotency-Key that was published on its own
	call            *jsclient.Call   // receives JetStream's response to the message; nil until the first publish
	isProbe         bool             // the message only tests whether the queue exists; the stream leader is expected to reject it
	likelyDuplicate bool             // the atomic batch that contained the message was not confirmed
	needsSequence   bool             // the stored message's sequence number must be recorded in the Sequence field
	Sequence        uint64           // the stored message's sequence number in the queue; 0 unless it was stored by an ordered send
	storedBy        uint64           // sequence of the message, or of the last message in its atomic batch; 0 if unknown
	batch           *sync.Once       // shared by all send requests that were stored in the same atomic batch, or nil; see OncePerBatch
	Stored          bool
	Err             error // permanent error from publishing; the message is not retried
	Last            error // retryable error from the latest attempt to publish the message
	strict          bool  // see domain.Send.Strict
}

func (s *Project) storeIndependent(ctx context.Context, q *Queue, now, later []*Outgoing) error {
	if len(now) == 0 && len(later) > 0 { // the stream of delayed messages would accept them even if the queue was deleted
		later = append(later, newExistenceProbe(q))
	}
	if len(later) == 0 && len(now) > 0 && len(now) <= domain.MaxBatch && q.combiner.store(ctx, s, now) {
		return nil
	}
	all := append(append(make([]*Outgoing, 0, len(now)+len(later)), now...), later...)
	defer Cancel(all)
	attempt := func(ctx context.Context) { s.StoreEach(ctx, all) }
	if q.Mode == domain.FIFO && len(now) > 1 {
		t := &atomicBatch{s: s, out: now}
		defer t.release()
		attempt = func(ctx context.Context) {
			t.store(ctx)
			s.StoreEach(ctx, later)
		}
	}
	return s.retrySend(ctx, q, func(ctx context.Context) error {
		attempt(ctx)
		return Unknown(all)
	})
}

// useFor is Use, and also makes only the current stream accept the messages, and identifies those that repeat a restored message.
func (s *Project) useFor(ctx context.Context, q *Queue, out []*Outgoing) (done func(), err error) {
	done, err = s.Use(ctx, q.Ref.Queue)
	if err != nil {
		return nil, err
	}
	for _, o := range out {
		if err := s.matchRestored(ctx, q, o); err != nil {
			done()
			return nil, err
		}
		s.expectCurrentStream(q.Ref.Queue, o.Message)
	}
	return done, nil
}

// retrySend retries attempt until it succeeds, fails permanently, or the request times out.
func (s *Project) retrySend(ctx context.Context, q *Queue, attempt func(context.Context) error) error {
	return ToError(s.Account.RTTEstimators.Sends.RetryDuringElection(ctx, func(ctx context.Context) error {
		err := attempt(ctx)
		if errors.Is(err, nats.ErrNoResponders) {
			// Either the queue was deleted or its stream has no leader.
			if err := s.CheckExists(ctx, q.Ref.Queue); err != nil {
				return err
			}
		}
		return err
	}))
}

// Unknown returns the latest error of the first message that is neither stored nor rejected, or nil if there is none.
func Unknown(out []*Outgoing) error {
	for _, o := range out {
		if !o.Stored && o.Err == nil {
			return o.Last
		}
	}
	return nil
}

// LastSequence returns an upper bound on the sequences of the stored messages, or 0 if none is known.
func LastSequence(out []*Outgoing) (last uint64) {
	for _, o := range out {
		seq := max(o.Sequence, o.storedBy)
		if o.Stored && seq == 0 {
			return 0
		}
		last = max(last, seq)
	}
	return last
}

func (o *Outgoing) deduplicationID() domain.MessageID {
	return domain.MessageID(o.Message.Header.Get(jetstream.MsgIDHeader))
}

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

// newExistenceProbe returns a message that names a wrong stream, so the leader rejects it; a deleted queue has no responders. A stream info
// request takes seconds with many senders, because each server has only two API workers.
func newExistenceProbe(q *Queue) *Outgoing {
	return &Outgoing{isProbe: true, Message: &nats.Msg{
		Subject: schema.MessageSubject(q.Ref.Queue, nil),
		Header:  nats.Header{jetstream.ExpectedStreamHeader: {"none"}},
	}}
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

func DerivedID(from []byte) domain.MessageID {
	sum := sha256.Sum256(from)
	var id uuid.UUID
	copy(id[:], sum[:])
	id[6], id[8] = id[6]&0x0f|0x80, id[8]&0x3f|0x80 // set the UUID version (8) and variant bits, as RFC 9562 defines them
	return domain.MessageID(id.String())
}
