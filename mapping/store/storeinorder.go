package store

import (
	"cmp"
	"context"
	"strings"

	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// StoreInOrder stores messages in order and records the sequence of each. A permanently rejected message does not block
// the next. After a retryable failure, all later messages get the same error, because they would overtake the retry. It
// returns an error if the queue does not exist.
func (s *Project) StoreInOrder(ctx context.Context, q *Queue, out []*Outgoing) error {
	done, err := s.useFor(ctx, q, out)
	if err != nil {
		return err
	}
	defer done()
	if len(out) > 1 {
		s.tryAtomic(ctx, out)
	}
	for i, o := range out {
		if !o.Stored {
			o.Err = s.storeSequenced(ctx, q, o)
		}
		switch {
		case Has(o.Err, errcode.QueueNotFound):
			return o.Err
		case Has(o.Err, errcode.Unavailable):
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

// tryAtomic makes one attempt to store the messages as an atomic batch, which fails if any is a duplicate. If the
// batch is applied after the timeout, deduplication prevents a retry from storing the messages twice.
func (s *Project) tryAtomic(ctx context.Context, out []*Outgoing) {
	ctx, cancel := context.WithTimeout(ctx, s.RTTEstimators.Sends.Limit(0, jsclient.FailoverTimeout))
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
