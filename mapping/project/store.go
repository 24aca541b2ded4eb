package project

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/google/uuid"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Outgoing is one message on its way into a stream.
type Outgoing struct {
	Message    *nats.Msg
	ID         dms.MessageID
	Delayed    bool
	request    string        // which request it came with; empty without a key
	placeID    dms.MessageID // made of the key and the place in the request; JetStream finds duplicates by it
	call       *streams.Call // once it was published
	isQuestion bool          // it is not to be stored, but to be refused by the leader
	placed     bool          // Sequence is wanted
	Sequence   uint64        // its place in the queue
	storedBy   uint64        // its sequence, or the last one of its atomic batch; 0 if unknown
	batch      *sync.Once    // shared by the requests of a combined batch; see OncePerBatch
	Stored     bool
	Err        error // final
	Last       error // of the latest attempt
}

// Store stores messages: those of now in the queue, and those of later in the stream of delayed messages. It repeats what
// is not answered until that is stored or refused, or the time for a request is over.
func (s *Project) Store(ctx context.Context, q *Queue, now, later []*Outgoing) error {
	done, err := s.useFor(ctx, q, now)
	if err != nil {
		return err
	}
	defer done()
	if len(later) == 0 && len(now) > 0 && len(now) <= dms.MaxBatch && q.combiner.store(ctx, s, now) {
		return nil
	}
	all := append(append(make([]*Outgoing, 0, len(now)+len(later)), now...), later...)
	defer Forget(all)
	attempt := func(ctx context.Context) { s.StoreEach(ctx, all) }
	if q.Mode == dms.FIFO && len(now) > 1 {
		t := &atomicBatch{s: s, out: now}
		defer t.forget()
		attempt = func(ctx context.Context) {
			t.store(ctx)
			s.StoreEach(ctx, later)
		}
	}
	return s.holdSend(ctx, q, func(ctx context.Context) error {
		attempt(ctx)
		return Unknown(all)
	})
}

// useFor keeps the queue's stream from going while messages are on their way, which no other one takes.
func (s *Project) useFor(ctx context.Context, q *Queue, out []*Outgoing) (done func(), err error) {
	done, err = s.Use(ctx, q.Ref.Queue)
	if err != nil {
		return nil, err
	}
	for _, o := range out {
		s.forPresent(q.Ref.Queue, o.Message)
	}
	return done, nil
}

// holdSend repeats an attempt until it succeeds, fails for good, or the time for a request is over.
func (s *Project) holdSend(ctx context.Context, q *Queue, attempt func(context.Context) error) error {
	return ToError(s.Paces.Sends.Hold(ctx, func(ctx context.Context) error {
		err := attempt(ctx)
		if errors.Is(err, nats.ErrNoResponders) {
			// Either the queue is deleted or its leader is away.
			if err := s.CheckExists(ctx, q.Ref.Queue); err != nil {
				return err
			}
		}
		return err
	}))
}

// Unknown returns the latest error of a message that is neither stored nor refused, or nil if there is none.
func Unknown(out []*Outgoing) error {
	for _, o := range out {
		if !o.Stored && o.Err == nil {
			return o.Last
		}
	}
	return nil
}

// LastSequence returns a sequence of the stream that none of the stored messages exceeds, or 0 if none is known.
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

// StoreEach publishes all messages, for the first time or again, before it waits for the
// first answer. The caller must forget them in the end.
func (s *Project) StoreEach(ctx context.Context, out []*Outgoing) {
	for _, o := range out {
		if o.Stored || o.Err != nil {
			continue
		}
		if o.call == nil {
			o.call = s.Calls.Expect()
		}
		o.Last = o.call.Put(o.Message)
	}
	for _, o := range out {
		if !o.Stored && o.Err == nil && o.Last == nil {
			s.awaitStored(ctx, o)
		}
	}
}

// awaitStored waits for the answer to a message that was published, and notes it.
func (s *Project) awaitStored(ctx context.Context, o *Outgoing) {
	var err error
	switch {
	case o.placed:
		var ack streams.Ack
		err = o.call.Committed(ctx, &ack)
		o.Sequence = ack.Sequence
	case o.request == "":
		var ack streams.Ack
		err = o.call.Committed(ctx, &ack)
		o.storedBy = ack.Sequence
	default:
		err = s.awaitIdempotent(ctx, o)
	}
	if err = s.takeLarger(ctx, o.Message.Subject, err); errors.Is(err, errGrown) || !o.isQuestion && isOutdated(err) {
		err = streams.MayPass(err)
	}
	switch {
	case err == nil, o.isQuestion && streams.Code(err) == streams.CodeOtherStream:
		o.Stored = true
	case mayBeStored(ctx, err):
		o.Last = err
	default:
		o.Err = ToError(err)
	}
}

// mayBeStored reports whether an error leaves open what has become of a message. That it has failed may only be said of one that was
// refused, and not when the wait for its answer has ended, as when the node stops.
func mayBeStored(ctx context.Context, err error) bool {
	return streams.Passing(err) || errors.Is(err, nats.ErrConnectionClosed) || ctx.Err() != nil && errors.Is(err, context.Cause(ctx))
}

var errGrown = errors.New("the stream takes the message now")

// takeLarger has a stream of an earlier version take messages of today's size when it has refused one. The error is
// errGrown then, and otherwise the one that it was given.
func (s *Project) takeLarger(ctx context.Context, subject string, refused error) error {
	if streams.Code(refused) != streams.CodeTooLarge {
		return refused
	}
	info, err := s.Info(ctx, layout.StreamOf(subject), nil)
	switch {
	case err != nil:
		return err
	case info.Config.MaxMsgSize == layout.MaxStored:
		return errGrown // just now; its leader has yet to hear of that
	case info.Config.MaxMsgSize != layout.FormerMaxStored:
		return refused
	}
	info.Config.MaxMsgSize = layout.MaxStored
	return cmp.Or(s.updateStream(ctx, info.Config), errGrown)
}

// Forget stops waiting for answers.
func Forget(out []*Outgoing) {
	for _, o := range out {
		if o.call != nil {
			o.call.Forget()
			o.call = nil
		}
	}
}

func NewOutgoing(q *Queue, m dms.Message, id dms.MessageID) *Outgoing {
	subject := layout.MessageSubject(q.Ref.Queue, m.Labels)
	o := &Outgoing{ID: id, Delayed: m.Delay > 0}
	if o.Delayed {
		o.Message = layout.Delayed(q.Ref.Queue, id, subject, m, time.Now())
	} else {
		o.Message = &nats.Msg{Subject: subject, Data: m.Payload, Header: nats.Header{jetstream.MsgIDHeader: {string(id)}}}
	}
	o.setOptionalHeaders(m)
	if m.Once != "" {
		o.Message.Header[jetstream.MsgIDHeader] = []string{layout.OnceID(m.Once)}
	}
	return o
}

// NewQuestion asks whether the queue is there. It is a message for another stream, which the queue's leader refuses; if
// the queue was deleted, nobody answers. JetStream's API could tell, too, but only two workers on each member answer it,
// which takes seconds when there are many senders.
func NewQuestion(q *Queue) *Outgoing {
	return &Outgoing{isQuestion: true, Message: &nats.Msg{
		Subject: layout.MessageSubject(q.Ref.Queue, nil),
		Header:  nats.Header{jetstream.ExpectedStreamHeader: {"none"}},
	}}
}

// setOptionalHeaders records the message's group key, and the trace to which its consumer's trace will link.
func (o *Outgoing) setOptionalHeaders(m dms.Message) {
	if m.Trace != "" {
		o.Message.Header[layout.HeaderTrace] = []string{m.Trace}
	}
	if m.GroupKey != "" {
		o.Message.Header[layout.HeaderKey] = []string{layout.GroupKeyHeader(m.GroupKey)}
	}
}

// MessageID is random, or derived from the request's key and the message's place so
// that a repeated request has the same ids on every node.
func MessageID(ref dms.QueueRef, key string, place int) dms.MessageID {
	if key == "" {
		id, err := uuid.NewV7()
		if err != nil {
			panic("mapping: no randomness: " + err.Error())
		}
		return dms.MessageID(id.String())
	}
	return DerivedID(fmt.Appendf(nil, "%s\n%s\n%d\n%s", ref.Project, ref.Queue, place, key))
}

func DerivedID(from []byte) dms.MessageID {
	sum := sha256.Sum256(from)
	var id uuid.UUID
	copy(id[:], sum[:])
	id[6], id[8] = id[6]&0x0f|0x80, id[8]&0x3f|0x80 // version 8, the variant of RFC 9562
	return dms.MessageID(id.String())
}
