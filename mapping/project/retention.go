package project

import (
	"context"
	"fmt"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// ApplyRetention gives the queue's stream the retention that the record says. Two nodes may do so at the same moment,
// one of them with an old value. So it reads the record and the stream again until they agree.
func (s *Project) ApplyRetention(ctx context.Context, q *Queue) error {
	for range retentionTries {
		r, err := s.FreshRecord(ctx, q)
		if err != nil {
			return err
		}
		want, changed := r.Attributes.KeptFor()
		if !changed || r.Stream.Asleep() {
			return nil // as it was made, or to be applied when the queue wakes
		}
		info, err := s.StreamInfo(ctx, q.Ref.Queue, nil)
		if err != nil {
			return err
		}
		config := layout.WithRetention(info.Config, want)
		if config.MaxAge == info.Config.MaxAge && config.Duplicates == info.Config.Duplicates {
			return nil
		}
		if err := s.updateStream(ctx, config); err != nil {
			return fmt.Errorf("retention of queue %s: %w", q.Ref.Queue, err)
		}
	}
	return dms.Errorf(dms.Unavailable, "the queue is being updated concurrently on another node; retry the request")
}

const retentionTries = 5

func (s *Project) updateStream(ctx context.Context, c jetstream.StreamConfig) error {
	return streams.Hold(ctx, func(ctx context.Context) error {
		_, err := s.JS.UpdateStream(ctx, c)
		return err
	})
}
