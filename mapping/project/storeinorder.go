package project

import (
	"cmp"
	"context"
	"strings"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// StoreInOrder stores messages in their order, and notes the place of each. One that is refused does not keep the next one back. One
// that its sender is to repeat does, and the rest get its error: they would overtake it. It returns an error if the queue does not exist.
func (s *Project) StoreInOrder(ctx context.Context, q *Queue, out []*Outgoing) error {
	done, err := s.useFor(ctx, q, out)
	if err != nil {
		return err
	}
	defer done()
	if len(out) > 1 {
		s.tryTogether(ctx, out)
	}
	for i, o := range out {
		if !o.Stored {
			o.Err = s.storePlaced(ctx, q, o)
		}
		switch {
		case Has(o.Err, dms.QueueNotFound):
			return o.Err
		case Has(o.Err, dms.Unavailable):
			for _, later := range out[i+1:] {
				later.Err = o.Err
			}
			return nil
		case o.Err == nil && strings.HasPrefix(o.Message.Header.Get(jetstream.MsgIDHeader), layout.OncePrefix):
			o.ID = layout.SequenceID(q.Ref.Queue, o.Sequence)
		}
	}
	return nil
}

// tryTogether makes one attempt to store the messages with one write. It fails if one of them was sent before. Should it be carried out
// late, their ids keep them from being stored twice.
func (s *Project) tryTogether(ctx context.Context, out []*Outgoing) {
	ctx, cancel := context.WithTimeout(ctx, s.Paces.Sends.Limit(0, streams.HoldFor))
	defer cancel()
	t := &atomicBatch{s: s, out: out}
	defer t.forget()
	var last streams.Ack
	if t.publish(ctx, &last) == nil {
		for i, o := range out {
			o.Stored, o.Sequence = true, last.Sequence-uint64(len(out)-1-i)
		}
	}
}

// storePlaced stores one message, and notes its place.
func (s *Project) storePlaced(ctx context.Context, q *Queue, o *Outgoing) error {
	one := []*Outgoing{o}
	defer Forget(one)
	o.placed = true
	err := s.holdSend(ctx, q, func(ctx context.Context) error {
		s.StoreEach(ctx, one)
		return Unknown(one)
	})
	return cmp.Or(err, o.Err)
}
