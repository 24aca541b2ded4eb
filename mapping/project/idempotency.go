package project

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

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A request with an Idempotency-Key is stored once, however often it is sent. The id of each message, by which
// JetStream finds duplicates for two minutes, is made of the key and the place of the message in the request. A
// header of the message says which request it came with, so that another request with the same key is refused. The
// first message decides: until it is stored, no other is.

// RequestOf is a hash of all that is stored of a request but its trace. It tells requests with the same key apart, and
// is empty without a key.
func RequestOf(req dms.Send) string {
	if req.Key == "" {
		return ""
	}
	h := sha256.New()
	for _, m := range req.Messages {
		fmt.Fprintf(h, "%d %q %d\n", m.Delay, m.Labels, len(m.Payload))
		h.Write(m.Payload)
	}
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:16])
}

// NewIdempotent is NewOutgoing for a message of a request with a key. A delayed message comes to its queue under an id
// of its own, since the key may be in use again by then. Nodes of earlier versions give it the id of its place, and so
// do the others as long as there are such nodes.
func NewIdempotent(q *Queue, m dms.Message, place dms.MessageID, request string, older bool) *Outgoing {
	id := place
	if m.Delay > 0 && !older {
		id = DerivedID([]byte(string(place) + request))
	}
	o := NewOutgoing(q, m, id)
	o.placeID, o.request = place, request
	o.Message.Header[jetstream.MsgIDHeader] = []string{string(place)}
	o.Message.Header[layout.HeaderRequest] = []string{request}
	return o
}

// StoreOnce is Store for a request with a key.
func (s *Project) StoreOnce(ctx context.Context, q *Queue, out []*Outgoing) error {
	defer Forget(out)
	first := out[0]
	var now, later []*Outgoing
	for _, o := range out {
		if o.Delayed {
			later = append(later, o)
		} else {
			now = append(now, o)
		}
	}
	done, err := s.useFor(ctx, q, now)
	if err != nil {
		return err
	}
	defer done()
	t := &atomicBatch{s: s, out: now}
	defer t.forget()
	storeNow := t.store
	if len(now) < 2 {
		storeNow = func(ctx context.Context) { s.StoreEach(ctx, now) }
	}
	begin := storeNow
	if first.Delayed {
		begin = func(ctx context.Context) { s.StoreEach(ctx, out[:1]) }
	}
	looked := false
	return s.holdSend(ctx, q, func(ctx context.Context) error {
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
		case Has(first.Err, dms.KeyReused):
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

// checkOtherStream asks whether the key was used for another request whose first message is not in the same stream:
// delayed messages have a stream of their own.
func (s *Project) checkOtherStream(ctx context.Context, q *Queue, first *Outgoing) error {
	if first.Delayed {
		at, err := s.storedLately(ctx, layout.MessageSubject(q.Ref.Queue, nil), first.placeID)
		if err != nil || at == 0 {
			return err
		}
		// A node of an earlier version stores a delayed message in its queue under this id.
		err = s.compareStored(ctx, first, layout.StreamName(q.Ref.Queue), at)
		first.Stored = err == nil
		return err
	}
	if !s.Delays.Load() {
		return nil
	}
	at, err := s.storedLately(ctx, layout.DelaySubject(q.Ref.Queue, first.placeID, time.Unix(0, 0)), first.placeID)
	if at > 0 {
		return &dms.Error{Code: dms.KeyReused}
	}
	if streams.Code(err) == streams.CodeDuplicateInWork {
		return err
	}
	return nil // messages without delay do not wait for the leader of the other stream
}

// storedLately asks the stream of a subject for the sequence of the message with the id; 0 if none was stored lately.
// The question is a message that the stream has to refuse, as that of NewQuestion is.
func (s *Project) storedLately(ctx context.Context, subject string, id dms.MessageID) (at uint64, err error) {
	c, err := s.Calls.Start(&nats.Msg{Subject: subject, Header: nats.Header{
		jetstream.MsgIDHeader:           {string(id)},
		jetstream.ExpectedLastSeqHeader: {strconv.FormatUint(streams.NoSequence, 10)},
	}})
	if err != nil {
		return 0, err
	}
	defer c.Forget()
	var ack streams.Ack
	err = c.Committed(ctx, &ack)
	if streams.WrongSequence(err) {
		return 0, nil
	}
	return ack.Sequence, err
}

// awaitIdempotent waits for the answer to a message of a request with a key. The error is KeyReused if the message of
// another request was stored before.
func (s *Project) awaitIdempotent(ctx context.Context, o *Outgoing) error {
	var ack streams.Ack
	if err := o.call.Committed(ctx, &ack); err != nil || !ack.Duplicate {
		o.storedBy = ack.Sequence
		return err
	}
	return s.compareStored(ctx, o, ack.Stream, ack.Sequence)
}

// compareStored returns nil if the stored message came with the same request, and KeyReused if it came with another
// one, or is not there any more.
func (s *Project) compareStored(ctx context.Context, o *Outgoing, stream string, at uint64) error {
	m, err := s.GetStored(ctx, stream, at)
	if queue, ok := layout.ParseStreamName(stream); ok && streams.Code(err) == streams.CodeNoMessage {
		if copied, failed := s.ReadCopy(ctx, queue, at); !errors.Is(failed, ErrNoCopy) {
			m, err = copied, failed
		}
	}
	switch {
	case streams.Code(err) == streams.CodeNoMessage && stream == layout.DelayStream:
		return s.compareMoved(ctx, o)
	case streams.Code(err) == streams.CodeNoMessage:
		return dms.Errorf(dms.KeyReused, "a request with this Idempotency-Key was accepted in the last two minutes, but its messages have been purged and cannot be compared; nothing new was stored")
	case err != nil:
		return err
	}
	return o.adoptStored(m)
}

// adoptStored takes over the id of the stored message if that came with the same request. Otherwise it returns
// KeyReused.
func (o *Outgoing) adoptStored(f streams.Message) error {
	if !o.sameRequest(f) {
		return &dms.Error{Code: dms.KeyReused}
	}
	o.ID = layout.IDOf(f)
	return nil
}

// sameRequest reports whether a stored message came with the same request. If a node of an earlier version has stored
// it, it does not say with which, and subject and payload are compared.
func (o *Outgoing) sameRequest(f streams.Message) bool {
	if request := f.Header.Get(layout.HeaderRequest); request != "" {
		return request == o.request
	}
	return cmp.Or(f.Header.Get(layout.HeaderSubject), f.Subject) == cmp.Or(o.Message.Header.Get(layout.HeaderSubject), o.Message.Subject) &&
		bytes.Equal(f.Payload, o.Message.Data)
}

// compareMoved is compareStored for a delayed message that is not in its slot any more. The message of another request has
// another id in its queue, so it is told by finding none. A former leader finds none either.
func (s *Project) compareMoved(ctx context.Context, o *Outgoing) error {
	if err := s.compareDue(ctx, o); !errors.Is(err, errNotDue) {
		return err
	}
	queue, _ := layout.QueueOfSubject(o.Message.Header.Get(layout.HeaderSubject))
	if err := s.ConfirmLeader(ctx, layout.DelayStream); err != nil {
		return err
	}
	switch err := s.ConfirmLeader(ctx, layout.StreamName(queue)); {
	case streams.NoStream(err): // the queue has another one by now, or is deleted
		return cmp.Or(s.CheckExists(ctx, queue), streams.MayPass(err))
	case err != nil:
		return err
	}
	if err := s.compareDue(ctx, o); !errors.Is(err, errNotDue) {
		return err
	}
	return &dms.Error{Code: dms.KeyReused}
}

var errNotDue = errors.New("no message with the id has come due")

// compareDue looks for a delayed message that has come due. JetStream has made it so, as earlier versions ask it to, or it is in
// its queue: there its id belongs to no other request, unless a node of an earlier version has moved it.
func (s *Project) compareDue(ctx context.Context, o *Outgoing) error {
	subject := o.Message.Header.Get(layout.HeaderSubject)
	queue, _ := layout.QueueOfSubject(subject)
	for _, id := range [...]dms.MessageID{o.ID, o.placeID} {
		m, err := s.Find(ctx, layout.DelayStream, map[string]any{"last_by_subj": layout.DueSubject(queue, id)})
		if err == nil {
			return o.adoptStored(m)
		}
		if streams.Code(err) != streams.CodeNoMessage {
			return err
		}
		at, err := s.storedLately(ctx, subject, id)
		switch {
		case err != nil || at > 0 && id == o.ID:
			return err
		case at > 0:
			return s.compareStored(ctx, o, layout.StreamName(queue), at)
		}
	}
	return errNotDue
}
