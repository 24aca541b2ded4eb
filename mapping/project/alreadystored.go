package project

import (
	"cmp"
	"context"
	"errors"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// FindDuplicate returns the sequence of the message that was stored under the deduplication ID of o within the deduplication
// window, or 0. It stores nothing, and does not resume a hibernating queue.
func (s *Project) FindDuplicate(ctx context.Context, q *Queue, o *Outgoing) (seq uint64, err error) {
	id := cmp.Or(dms.MessageID(o.Message.Header.Get(jetstream.MsgIDHeader)), o.placeID)
	err = streams.Hold(ctx, func(ctx context.Context) (err error) {
		if seq, err = s.storedLately(ctx, o.Message.Subject, id); !errors.Is(err, nats.ErrNoResponders) {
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
		_, asleep, err := s.FindStream(ctx, q.Ref.Queue, nil)
		return asleep == nil, err
	}
	_, err := s.Info(ctx, layout.DelayStream, nil)
	if streams.NoStream(err) {
		return false, nil
	}
	return true, err
}
