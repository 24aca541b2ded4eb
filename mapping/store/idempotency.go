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

// A request with an Idempotency-Key is stored once, however often it is sent. Each message's deduplication ID, which
// JetStream keeps for two minutes, derives from the key and the message's index in the request. A header carries the
// request's fingerprint (a hash of its content), so that a different request with the same key is rejected. The first
// message claims the key: no other message is stored before it.

// RequestOf returns a request's fingerprint: a hash of all its stored content except the trace context. It
// distinguishes requests that use the same Idempotency-Key, and is empty if there is no key.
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

// newIdempotent prepares message m of a request with an Idempotency-Key for publishing. keyedID is the deduplication ID,
// derived from the key and the message's index, and request is the hash of the request's content.
//
// keyedID is usually the message ID too. A delayed message gets a different ID, because a client may reuse the key before the
// message is due.
func newIdempotent(q *Queue, m domain.Message, keyedID domain.MessageID, request string) *Outgoing {
	id := keyedID
	if m.Delay > 0 {
		id = DerivedID([]byte(string(keyedID) + request))
	}
	o := NewOutgoing(q, m, id)
	o.keyedID, o.fingerprint = keyedID, request
	o.Message.Header[jetstream.MsgIDHeader] = []string{string(keyedID)}
	o.Message.Header[schema.HeaderRequest] = []string{request}
	return o
}

// storeOnce stores the messages of a request with an Idempotency-Key. now and later are the two parts of out. A repeated request
// stores nothing new. It returns KeyReused if a different request has used the key.
func (s *Project) storeOnce(ctx context.Context, q *Queue, out, now, later []*Outgoing) error {
	defer Cancel(out)
	first := out[0]
	t := &atomicBatch{s: s, out: now}
	defer t.release()
	storeNow := t.store
	if len(now) < 2 {
		storeNow = func(ctx context.Context) { s.StoreEach(ctx, now) }
	}
	begin := storeNow
	if first.Delayed {
		begin = func(ctx context.Context) { s.StoreEach(ctx, out[:1]) }
	}
	looked := false
	return s.retrySend(ctx, q, func(ctx context.Context) error {
		if !looked {
			if err := s.checkOtherStream(ctx, q, first); err != nil {
				return err
			}
			looked = true
		}
		if !first.Stored {
			begin(ctx)
		}
		switch {
		case Has(first.Err, errcode.KeyReused):
			return first.Err
		case first.Err != nil:
			for _, o := range out {
				o.Err = cmp.Or(o.Err, first.Err)
			}
			return nil
		case !first.Stored:
			return first.Last
		}
		storeNow(ctx)
		s.StoreEach(ctx, later)
		return Unknown(out)
	})
}

// ErrOtherStream is the KeyReused error for a key that was used with a delay and now without, or the reverse.
// Its cause keeps errors.Is from matching other errors with that code.
var ErrOtherStream error = errcode.Wrap(errcode.KeyReused, errors.New("the key is in the other stream"))

// checkOtherStream returns ErrOtherStream if a request has used the same Idempotency-Key in a different stream. Delayed and
// immediate messages are in separate streams, and JetStream deduplicates per stream. The parameter "first" is this request's
// first message, and determines which stream to check.
func (s *Project) checkOtherStream(ctx context.Context, q *Queue, first *Outgoing) error {
	if first.Delayed {
		at, err := s.lookupDeduplicationID(ctx, schema.MessageSubject(q.Ref.Queue, nil), first.keyedID)
		if at > 0 {
			return ErrOtherStream
		}
		return err
	}
	if !s.Delays.Load() {
		return nil
	}
	at, err := s.lookupDeduplicationID(ctx, schema.DelaySubject(q.Ref.Queue, string(first.keyedID), time.Unix(0, 0)), first.keyedID)
	if at > 0 {
		return ErrOtherStream
	}
	if jsclient.Code(err) == jsclient.CodeDuplicateInWork {
		return err
	}
	return nil // ignore other errors: sends without a delay must work while the stream of delayed messages has no leader
}

// lookupDeduplicationID returns the sequence of the message stored under a deduplication ID, or 0 if there is none in the
// deduplication window. It publishes a probe message to subject. The stream rejects the probe or reports it as a duplicate,
// so nothing is stored.
func (s *Project) lookupDeduplicationID(ctx context.Context, subject string, id domain.MessageID) (at uint64, err error) {
	c, err := s.Account.Calls.Start(&nats.Msg{Subject: subject, Header: nats.Header{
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

// awaitIdempotent waits for the publish acknowledgement of a message with an Idempotency-Key. It returns KeyReused if a
// different request has used the key.
func (s *Project) awaitIdempotent(ctx context.Context, o *Outgoing) error {
	var ack jsclient.Ack
	if err := o.call.Committed(ctx, &ack); err != nil || !ack.Duplicate {
		o.storedBy = ack.Sequence
		return err
	}
	return s.compareStored(ctx, o, ack.Stream, ack.Sequence)
}

// ErrKeyPurged is returned when a request repeats an Idempotency-Key, but the earlier request's messages have been purged,
// so that DMS cannot check whether the two requests are the same.
var ErrKeyPurged = errcode.Errorf(errcode.KeyReused, "a request with this Idempotency-Key was accepted in the last two minutes, but its messages have been purged and cannot be compared; nothing new was stored")

// compareStored returns nil if the message stored at the given sequence number came from the same send request as the
// outgoing message o. It returns KeyReused if that message came from a different request or no longer exists.
func (s *Project) compareStored(ctx context.Context, o *Outgoing, stream string, at uint64) error {
	m, err := s.storedOrCopy(ctx, stream, at)
	switch {
	case jsclient.Code(err) == jsclient.CodeNoMessage && stream == schema.DelayStream:
		return s.compareMoved(ctx, o)
	case jsclient.Code(err) == jsclient.CodeNoMessage:
		return ErrKeyPurged
	case err != nil:
		return err
	}
	return o.adoptStored(m)
}

// storedOrCopy is GetStored, but also finds a queue's message that has been copied out of its stream.
func (s *Project) storedOrCopy(ctx context.Context, stream string, at uint64) (jsclient.Message, error) {
	m, err := s.Account.GetStored(ctx, stream, at)
	if queue, ok := schema.ParseStreamName(stream); ok && jsclient.Code(err) == jsclient.CodeNoMessage {
		if copied, failed := s.ReadCopy(ctx, queue, at); !errors.Is(failed, ErrNoCopy) {
			return copied, failed
		}
	}
	return m, err
}

// adoptStored sets o.ID to the ID of the stored message f if o and f came from the same send request. Otherwise it returns
// KeyReused, the error for a reused Idempotency-Key.
func (o *Outgoing) adoptStored(f jsclient.Message) error {
	if !o.sameRequest(f) {
		return &errcode.Error{Code: errcode.KeyReused}
	}
	o.ID = schema.IDOf(f)
	return nil
}

// sameRequest reports whether a stored message came from the same send request as o, by comparing the hashes of the
// requests' content. Earlier DMS versions store no such hash, so their messages are compared by subject and payload.
func (o *Outgoing) sameRequest(f jsclient.Message) bool {
	if request := f.Header.Get(schema.HeaderRequest); request != "" {
		return request == o.fingerprint
	}
	return cmp.Or(f.Header.Get(schema.HeaderSubject), f.Subject) == cmp.Or(o.Message.Header.Get(schema.HeaderSubject), o.Message.Subject) &&
		bytes.Equal(f.Payload, o.Message.Data)
}

// compareMoved checks whether the delayed message o repeats an earlier request with the same Idempotency-Key. It handles the
// case in which the earlier message has already come due. It returns nil if it finds a matching message. A replaced stream
// leader could miss that message, so after a miss compareMoved confirms the leaders and searches again. A second miss
// returns KeyReused, because a different request's message has a different ID.
func (s *Project) compareMoved(ctx context.Context, o *Outgoing) error {
	if err := s.compareDue(ctx, o); !errors.Is(err, errNotDue) {
		return err
	}
	queue, _ := schema.QueueOfSubject(o.Message.Header.Get(schema.HeaderSubject))
	if err := s.Account.ConfirmLeader(ctx, schema.DelayStream); err != nil {
		return err
	}
	switch err := s.Account.ConfirmLeader(ctx, schema.StreamName(queue)); {
	case jsclient.NoStream(err): // the queue has a newer stream, or was deleted
		return cmp.Or(s.CheckExists(ctx, queue), jsclient.MarkTransient(err))
	case err != nil:
		return err
	}
	if err := s.compareDue(ctx, o); !errors.Is(err, errNotDue) {
		return err
	}
	return errcode.Errorf(errcode.KeyReused, "the Idempotency-Key was used less than two minutes ago, for another request or for a message that has been cancelled or purged: nothing was stored")
}

var errNotDue = errors.New("no message with the id has come due")

// compareDue returns errNotDue unless the queue has a message with the ID of the delayed message o. That ID derives from the request's
// content, so a match proves that the request is the same.
func (s *Project) compareDue(ctx context.Context, o *Outgoing) error {
	at, err := s.lookupDeduplicationID(ctx, o.Message.Header.Get(schema.HeaderSubject), o.ID)
	if err == nil && at == 0 {
		return errNotDue
	}
	return err
}

// FindDuplicate returns the sequence number of the message that was stored under the deduplication ID of o within the
// deduplication window, or 0 if there is none. It stores nothing, and does not create a stream for a hibernating queue.
func (s *Project) FindDuplicate(ctx context.Context, q *Queue, o *Outgoing) (seq uint64, err error) {
	id, err := s.presentID(ctx, q, o, cmp.Or(o.Message.Header.Get(jetstream.MsgIDHeader), string(o.keyedID)))
	if err != nil {
		return 0, err
	}
	err = jsclient.RetryDuringElection(ctx, func(ctx context.Context) (err error) {
		if seq, err = s.lookupDeduplicationID(ctx, o.Message.Subject, domain.MessageID(id)); !errors.Is(err, nats.ErrNoResponders) {
			return err
		}
		if exists, failed := s.hasStreamFor(ctx, q, o); failed != nil || !exists {
			return failed
		}
		return err // the stream has no leader
	})
	return seq, ToError(err)
}

func (s *Project) hasStreamFor(ctx context.Context, q *Queue, o *Outgoing) (bool, error) {
	if !o.Delayed {
		_, hibernated, err := s.FindStream(ctx, q.Ref.Queue, nil)
		return hibernated == nil, err
	}
	_, err := s.Account.Info(ctx, schema.DelayStream, nil)
	if jsclient.NoStream(err) {
		return false, nil
	}
	return true, err
}
