package project

import (
	"context"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// CheckExists asks JetStream whether the queue is still there. Callers use it when the queue's stream does not answer:
// the queue was deleted, perhaps through another node, or the stream has no leader at the moment. If the queue sleeps, it is
// woken.
func (s *Project) CheckExists(ctx context.Context, id dms.QueueID) error {
	_, err := s.StreamInfo(ctx, id, nil)
	return ToError(err)
}

// StreamInfo asks the leader of a queue's stream. If the queue sleeps, it is woken. A request may be nil.
func (s *Project) StreamInfo(ctx context.Context, id dms.QueueID, request []byte) (jetstream.StreamInfo, error) {
	for {
		info, asleep, err := s.FindStream(ctx, id, request)
		if asleep == nil || err != nil {
			return info, err
		}
		done, err := s.Use(ctx, id)
		if err != nil {
			return info, err
		}
		done()
	}
}

// PresentInfo is what the queue's stream says or, while the queue sleeps, would say.
func (s *Project) PresentInfo(ctx context.Context, id dms.QueueID) (jetstream.StreamInfo, error) {
	info, asleep, err := s.FindStream(ctx, id, nil)
	if asleep == nil || err != nil {
		return info, err
	}
	return infoAsleep(asleep)
}

// infoAsleep is what the stream of a queue would say that sleeps.
func infoAsleep(r *layout.Record) (info jetstream.StreamInfo, err error) {
	info.Config, err = r.Stream.NextConfig()
	info.State.FirstSeq, info.State.LastSeq = info.Config.FirstSeq, info.Config.FirstSeq-1
	return info, err
}

// FindStream asks the leader of a queue's stream. If there is none because the queue sleeps, it returns the queue's record.
func (s *Project) FindStream(ctx context.Context, id dms.QueueID, request []byte) (info jetstream.StreamInfo, asleep *layout.Record, err error) {
	if q, ok := s.KnownQueue(id); ok && q.slept.Load() { // probably it still does, and JetStream need not search for its stream
		if r, _, err := s.Records.Of(ctx, id); err == nil && r.Stream.Asleep() {
			return info, r, nil
		}
	}
	for {
		asked := s.PresentStream(id)
		if info, err = s.Info(ctx, asked, request); err == nil && s.forceExpiry(ctx, id, &info) {
			info, err = s.Info(ctx, asked, request)
		}
		if !streams.NoStream(err) {
			return info, nil, err
		}
		r, exists, failed := s.missing(ctx, id, asked)
		switch {
		case failed != nil:
			return info, nil, failed
		case r.Stream.Asleep():
			return info, r, nil
		case !exists:
			s.Drop(id)
			return info, nil, err
		}
	}
}

// missing finds out why a queue does not have this stream. If the queue exists, it sleeps, or has another stream, which this node
// knows now. It may know it from elsewhere since it has asked for this one.
func (s *Project) missing(ctx context.Context, id dms.QueueID, stream string) (r *layout.Record, exists bool, err error) {
	r, revision, err := s.Records.Of(ctx, id)
	if err != nil || r.Stream.Asleep() {
		return r, true, err
	}
	s.LearnStream(id, r.Stream.Number)
	if s.PresentStream(id) != stream {
		return r, true, nil
	}
	if isNone(r, revision) {
		return r, false, nil
	}
	// A leader that was replaced may have answered with an old record.
	if r, _, err = s.Records.latest(ctx, id); err != nil {
		return r, false, err
	}
	s.LearnStream(id, r.Stream.Number)
	return r, r.Stream.Asleep() || s.PresentStream(id) != stream, nil
}
