package store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A request with an Idempotency-Key is stored once. Each message's deduplication ID, which JetStream keeps for two minutes, derives from
// the key and the message's index. A header carries the request's fingerprint, so that a different request with that key is rejected. The
// first message claims the key: no other is stored before it.

// RequestOf returns a request's fingerprint: a hash of its stored content except the trace context, or "" without a key.
func RequestOf(req domain.Send) string {
	if req.Key == "" {
		return ""
	}
	h := sha256.New()
	for _, m := range req.Messages {
		if !m.At.IsZero() { // a retry has the same time, but a shorter delay
			m.Delay = -time.Duration(m.At.UnixMilli())
		}
		fmt.Fprintf(h, "%d %q %d\n", m.Delay, m.MessageTags, len(m.Payload))
		h.Write(m.Payload)
	}
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:16])
}

// newIdempotent prepares a message of a request with an Idempotency-Key and the fingerprint request. The deduplication ID keyedID is also
// the message ID, except for a delayed message, because a client may reuse the key before that is due.
func newIdempotent(q *Queue, m domain.Message, keyedID domain.MessageID, request string) *Outgoing {
	id := keyedID
	if m.Delay > 0 {
		id = DerivedID([]byte(string(keyedID) + request))
	}
	o := NewOutgoing(q, m, id)
	o.keyedID, o.fingerprint, o.derivedID = keyedID, request, hasDerivedID(m)
	o.Message.Header[jetstream.MsgIDHeader] = []string{string(keyedID)}
	o.Message.Header[schema.HeaderRequest] = []string{request}
	return o
}

// hasDerivedID reports whether every attempt of a keyed request gives the message the same ID. A message with a long delay gets a random
// one. The delay of a message with a due time was longer in an earlier attempt, by at most the deduplication window.
func hasDerivedID(m domain.Message) bool {
	if m.At.IsZero() {
		return m.Delay <= schema.ShortDelay
	}
	return m.Delay <= schema.ShortDelay/2
}

// storeOnce implements the strategy keyed for a request, whose parts are now and later. A repeat stores nothing, and a different request gets KeyReused.
func (p *Publisher) storeOnce(ctx context.Context, q *Queue, out, now, later []*flight) error {
	defer stopListening(out)
	first := out[0]
	t := &atomicBatch{publisher: p, out: now}
	defer t.release()
	storeNow := t.store
	if len(now) < 2 {
		storeNow = func(ctx context.Context) { p.storeEach(ctx, now) }
	}
	begin := storeNow
	if first.Delayed {
		begin = func(ctx context.Context) { p.storeEach(ctx, out[:1]) }
	}
	looked := false
	return p.retrySend(ctx, q, func(ctx context.Context) error {
		if !looked {
			if err := p.checkOtherStream(ctx, q, first); err != nil {
				return err
			}
			looked = true
		}
		if !first.result.Stored {
			begin(ctx)
		}
		switch {
		case Has(first.result.Err, errcode.KeyReused):
			return first.result.Err
		case first.result.Err != nil:
			for _, o := range out {
				o.result.Err = cmp.Or(o.result.Err, first.result.Err)
			}
			return nil
		case !first.result.Stored:
			return first.last
		}
		storeNow(ctx)
		p.storeEach(ctx, later)
		return unresolved(out)
	})
}

// ErrOtherStream is the KeyReused error for a key that was used with a delay and now without, or the reverse.
// Its cause keeps errors.Is from matching other errors with that code.
var ErrOtherStream error = errcode.Wrap(errcode.KeyReused, errors.New("the key is in the other stream"))

// checkOtherStream returns ErrOtherStream if the key of a request's first message was used in the other stream. Delayed and immediate
// messages are in separate streams, and JetStream deduplicates per stream.
func (p *Publisher) checkOtherStream(ctx context.Context, q *Queue, first *flight) error {
	if first.Delayed {
		at, err := p.lookupDeduplicationID(ctx, schema.MessageSubject(q.Ref.Queue, nil), first.keyedID)
		if at > 0 {
			return ErrOtherStream
		}
		return err
	}
	if !p.project.Delays.Load() {
		return nil
	}
	at, err := p.lookupDeduplicationID(ctx, schema.DelaySubject(q.Ref.Queue, string(first.keyedID), time.Unix(0, 0)), first.keyedID)
	if at > 0 {
		return ErrOtherStream
	}
	if jsclient.Code(err) == jsclient.CodeDuplicateInWork {
		return err
	}
	return nil // ignore other errors: sends without a delay must work while the stream of delayed messages has no leader
}

// lookupDeduplicationID returns the sequence that holds a deduplication ID, or 0. It publishes a probe to subject, which the stream rejects
// or reports as a duplicate, so nothing is stored.
func (p *Publisher) lookupDeduplicationID(ctx context.Context, subject string, id domain.MessageID) (at uint64, err error) {
	c, err := p.project.Account.Calls.Start(&nats.Msg{Subject: subject, Header: nats.Header{
		jetstream.MsgIDHeader:           {string(id)},
		jetstream.ExpectedLastSeqHeader: {strconv.FormatUint(jsclient.NoSequence, 10)},
	}})
	if err != nil {
		return 0, err
	}
	defer c.Cancel()
	var ack jsclient.Ack
	err = c.Committed(ctx, &ack)
	if jsclient.WrongSequence(err) {
		return 0, nil
	}
	return ack.Sequence, err
}

// ErrKeyPurged means that an Idempotency-Key is repeated, but the earlier request's messages are purged and cannot be compared.
var ErrKeyPurged = errcode.Errorf(errcode.KeyReused, "a request with this Idempotency-Key was accepted in the last two minutes, but its messages have been purged and cannot be compared; nothing new was stored")

// compareStored returns KeyReused unless the message at a sequence exists and came from the same request as o.
func (p *Publisher) compareStored(ctx context.Context, o *flight, stream string, at uint64) error {
	m, err := p.storedOrCopy(ctx, stream, at)
	switch {
	case jsclient.Code(err) == jsclient.CodeNoMessage && stream == schema.DelayStream:
		return p.compareMoved(ctx, o.Outgoing)
	case jsclient.Code(err) == jsclient.CodeNoMessage:
		return ErrKeyPurged
	case err != nil:
		return err
	}
	return o.adoptStored(m)
}

// storedOrCopy is GetStored, but also finds a queue's message that has been copied out of its stream.
func (p *Publisher) storedOrCopy(ctx context.Context, stream string, at uint64) (jsclient.Message, error) {
	m, err := p.project.Account.GetStored(ctx, stream, at)
	if queue, ok := schema.ParseStreamName(stream); ok && jsclient.Code(err) == jsclient.CodeNoMessage {
		if copied, failed := p.project.ReadCopy(ctx, queue, at); !errors.Is(failed, ErrNoCopy) {
			return copied, failed
		}
	}
	return m, err
}

// adoptStored gives o the ID of f if both came from the same request, and otherwise returns KeyReused.
func (o *flight) adoptStored(f jsclient.Message) error {
	if !o.sameRequest(f) {
		return &errcode.Error{Code: errcode.KeyReused}
	}
	o.result.ID = schema.IDOf(f)
	return nil
}

// sameRequest compares fingerprints. Messages of earlier versions have none, and are compared by subject and payload.
func (o *Outgoing) sameRequest(f jsclient.Message) bool {
	if request := f.Header.Get(schema.HeaderRequest); request != "" {
		return request == o.fingerprint
	}
	return cmp.Or(f.Header.Get(schema.HeaderSubject), f.Subject) == cmp.Or(o.Message.Header.Get(schema.HeaderSubject), o.Message.Subject) &&
		bytes.Equal(f.Payload, o.Message.Data)
}

// compareMoved is compareStored for a delayed message that has come due. A replaced leader could miss it, so after a miss it confirms the
// leaders and searches again. A second miss is KeyReused, because a different request's message has a different ID.
func (p *Publisher) compareMoved(ctx context.Context, o *Outgoing) error {
	if err := p.compareDue(ctx, o); !errors.Is(err, errNotDue) {
		return err
	}
	queue, _ := schema.QueueOfSubject(o.Message.Header.Get(schema.HeaderSubject))
	if err := p.project.Account.ConfirmLeader(ctx, schema.DelayStream); err != nil {
		return err
	}
	switch err := p.project.Account.ConfirmLeader(ctx, schema.StreamName(queue)); {
	case jsclient.NoStream(err): // the queue has a newer stream, or was deleted
		return cmp.Or(p.project.Streams.CheckExists(ctx, queue), jsclient.MarkTransient(err))
	case err != nil:
		return err
	}
	if err := p.compareDue(ctx, o); !errors.Is(err, errNotDue) {
		return err
	}
	return errcode.Errorf(errcode.KeyReused, "the Idempotency-Key was used less than two minutes ago, for another request or for a message that has been cancelled or purged: nothing was stored")
}

var errNotDue = errors.New("no message with the id has come due")

// compareDue returns errNotDue unless the queue has o's ID. That derives from the content, so a match proves the same request.
func (p *Publisher) compareDue(ctx context.Context, o *Outgoing) error {
	at, err := p.lookupDeduplicationID(ctx, o.Message.Header.Get(schema.HeaderSubject), o.ID)
	if err == nil && at == 0 {
		return errNotDue
	}
	return err
}

// FindDuplicate returns the sequence that holds o's deduplication ID, or 0. It stores nothing, and resumes no hibernating queue.
func (p *Publisher) FindDuplicate(ctx context.Context, q *Queue, o *Outgoing) (seq uint64, err error) {
	id, err := p.presentID(ctx, q, o, cmp.Or(o.Message.Header.Get(jetstream.MsgIDHeader), string(o.keyedID)))
	if err != nil {
		return 0, err
	}
	err = jsclient.RetryDuringElection(ctx, func(ctx context.Context) (err error) {
		if seq, err = p.lookupDeduplicationID(ctx, o.Message.Subject, domain.MessageID(id)); !errors.Is(err, nats.ErrNoResponders) {
			return err
		}
		if exists, failed := p.hasStreamFor(ctx, q, o); failed != nil || !exists {
			return failed
		}
		return err // the stream has no leader
	})
	return seq, ToError(err)
}

func (p *Publisher) hasStreamFor(ctx context.Context, q *Queue, o *Outgoing) (bool, error) {
	if !o.Delayed {
		_, hibernated, err := p.project.Streams.FindStream(ctx, q.Ref.Queue, nil)
		return hibernated == nil, err
	}
	_, err := p.project.Account.Info(ctx, schema.DelayStream, nil)
	if jsclient.NoStream(err) {
		return false, nil
	}
	return true, err
}
