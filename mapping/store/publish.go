package store

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// Order says what happens to the messages of a batch that follow a failed one.
type Order int

const (
	// Independent messages do not wait for each other. A FIFO queue stores the undelayed ones atomically.
	Independent Order = iota
	// SkipRejected stores messages in order, and records their sequences. A permanently rejected message does not block the next.
	// After a retryable failure, all later messages get the same error, because they would overtake the retry.
	SkipRejected
	// StopAtError stores messages in order, and stops at the first error of any kind.
	StopAtError
	// Together is Independent after one attempt to store many undelayed messages atomically, which is faster.
	Together
)

// Batch holds messages for one queue, ready to be published.
type Batch struct {
	Messages []*Outgoing
	Order    Order

	shared bool    // the messages are stored atomically under one deduplication ID
	bulk   *bulkID // set if the message IDs also derive from the ID of that atomic batch
}

// NewBatch prepares the messages of a send request. fingerprint identifies the request's content, and is empty without an
// idempotency key.
func NewBatch(q *Queue, req domain.Send, fingerprint string) Batch {
	b := Batch{shared: canShareID(req)}
	if b.shared && len(req.Messages) > domain.MaxBatch {
		return newBulk(q, req, fingerprint)
	}
	if req.InOrder {
		b.Order = SkipRejected
	}
	b.Messages = make([]*Outgoing, len(req.Messages))
	for i, m := range req.Messages {
		if id := MessageID(q.Ref, req.Key, i); fingerprint == "" {
			b.Messages[i] = NewOutgoing(q, m, id)
		} else {
			b.Messages[i] = newIdempotent(q, m, id, fingerprint)
		}
		b.Messages[i].strict = req.Strict
		if fingerprint != "" && hasDerivedID(m) {
			b.Messages[i].claim = b.Messages[0]
		}
	}
	return b
}

// Split divides the messages into those for the queue's stream, and those for the stream of delayed messages.
func (b Batch) Split() (now, later []*Outgoing) {
	if !slices.ContainsFunc(b.Messages, func(o *Outgoing) bool { return o.Delayed }) {
		return b.Messages, nil
	}
	for _, o := range b.Messages {
		if o.Delayed {
			later = append(later, o)
		} else {
			now = append(now, o)
		}
	}
	return now, later
}

// Publish stores a batch in a queue, and records the result in each message. Every message enters a queue through it. It retries
// until each message is stored or rejected, or the request times out. The caller has checked limits and quota.
func (s *Project) Publish(ctx context.Context, q *Queue, b Batch) error {
	now, later := b.Split()
	guarded := now
	if b.shared {
		if b.bulk == nil {
			shareID(now)
		}
		guarded = now[len(now)-1:] // a header on one message protects the whole atomic batch
	}
	done, err := s.useFor(ctx, q, guarded)
	if err != nil {
		return err
	}
	defer done()
	switch {
	case b.shared:
		return s.storeShared(ctx, q, b)
	case len(b.Messages) > 0 && b.Messages[0].fingerprint != "":
		return s.storeOnce(ctx, q, b.Messages, now, later)
	case b.Order != Independent && len(later) > 0:
		return errcode.Errorf(errcode.Internal, "an ordered batch has delayed messages")
	case b.Order == SkipRejected:
		return s.storeInOrder(ctx, q, now)
	case b.Order == StopAtError:
		return s.storePrefix(ctx, q, now)
	case b.Order == Together && len(now) > domain.MaxBatch:
		if s.tryAtomic(ctx, now); now[0].Stored {
			return nil
		}
	}
	return s.storeIndependent(ctx, q, now, later)
}

// storeInOrder implements SkipRejected. It returns an error only if the queue does not exist.
func (s *Project) storeInOrder(ctx context.Context, q *Queue, out []*Outgoing) error {
	s.storeOrderedAtOnce(ctx, q, out)
	for i, o := range out {
		if !o.isResolved() {
			o.Err = s.storeSequenced(ctx, q, o)
		}
		switch {
		case Has(o.Err, errcode.QueueNotFound):
			return o.Err
		case Has(o.Err, errcode.Unavailable), o.Err != nil && o.strict:
			for _, later := range out[i+1:] {
				later.Err = o.Err
			}
			return nil
		case o.Err == nil && strings.HasPrefix(o.Message.Header.Get(jetstream.MsgIDHeader), schema.OncePrefix):
			o.ID = schema.SequenceID(q.Ref.Queue, o.Sequence)
		}
	}
	return nil
}

// storePrefix implements StopAtError, so that no message overtakes an earlier one that the caller will retry.
func (s *Project) storePrefix(ctx context.Context, q *Queue, out []*Outgoing) error {
	s.storeOrderedAtOnce(ctx, q, out)
	for _, o := range out {
		if o.Stored {
			continue
		}
		if o.Err != nil {
			return o.Err
		}
		if err := s.storeSequenced(ctx, q, o); err != nil {
			return err
		}
	}
	return nil
}

// storeOrderedAtOnce stores as many ordered messages as it can without a round trip for each. If the atomic batch fails, a large request
// is probably a retry: the stored messages are looked up concurrently, and the others form a second atomic batch.
func (s *Project) storeOrderedAtOnce(ctx context.Context, q *Queue, out []*Outgoing) {
	if len(out) < 2 {
		return
	}
	s.tryAtomic(ctx, out)
	first, rest := out[0], out[1:]
	if first.Stored || len(out) <= domain.MaxBatch {
		return
	}
	first.Err = s.storeSequenced(ctx, q, first) // which waits for a leader, and for a batch that is only slow
	if first.Err != nil {
		return
	}
	s.findStored(ctx, rest)
	if missing := slices.DeleteFunc(slices.Clone(rest), (*Outgoing).isResolved); len(missing) > 1 {
		s.tryAtomic(ctx, missing)
	}
}

// tryAtomic makes one attempt to store the messages as an atomic batch, which fails if any is a duplicate. If the
// batch is applied after the timeout, deduplication prevents a retry from storing the messages twice.
func (s *Project) tryAtomic(ctx context.Context, out []*Outgoing) {
	ctx, cancel := context.WithTimeout(ctx, s.Account.RTTEstimators.Sends.Limit(0, jsclient.FailoverTimeout))
	defer cancel()
	t := &atomicBatch{s: s, out: out}
	defer t.release()
	var last jsclient.Ack
	stored := t.publish(ctx, &last) == nil
	for i, o := range out {
		if o.likelyDuplicate = !stored; stored {
			o.Stored, o.Sequence = true, last.Sequence-uint64(len(out)-1-i)
		}
	}
}

// storeSequenced stores one message and sets o.Sequence to the message's sequence number in queue q.
func (s *Project) storeSequenced(ctx context.Context, q *Queue, o *Outgoing) error {
	one := []*Outgoing{o}
	defer Cancel(one)
	o.needsSequence = true
	err := s.retrySend(ctx, q, func(ctx context.Context) error {
		s.StoreEach(ctx, one)
		return Unknown(one)
	})
	return cmp.Or(err, o.Err)
}
