package store

import (
	"context"
	"fmt"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// ApplyRetention gives the queue's stream the retention in its record. Another node may concurrently write a stale value, so it rereads
// both until they agree.
func (s *Streams) ApplyRetention(ctx context.Context, q *Queue) error {
	for range retentionTries {
		r, err := s.project.FreshRecord(ctx, q)
		if err != nil {
			return err
		}
		want, changed := r.Attributes.KeptFor()
		if err := s.project.RetainExistingDeadLetters(ctx, q.Ref.Queue, want); err != nil {
			return err
		}
		if !changed || r.Stream.Hibernated() {
			return nil // the retention is unchanged, or will be applied when the queue resumes
		}
		info, err := s.StreamInfo(ctx, q.Ref.Queue, nil)
		if err != nil {
			return err
		}
		config := schema.WithRetention(info.Config, want)
		if config.MaxAge == info.Config.MaxAge && config.Duplicates == info.Config.Duplicates {
			return nil
		}
		if err := s.UpdateStream(ctx, config); err != nil {
			return fmt.Errorf("retention of queue %s: %w", q.Ref.Queue, err)
		}
	}
	return errcode.Errorf(errcode.Unavailable, "the queue is being updated concurrently on another node; retry the request")
}

const retentionTries = 5

// PrepareDeadLetters creates the stream of dead letters, and makes it keep them for at least the given time.
func (s *Project) PrepareDeadLetters(ctx context.Context, retention time.Duration) error {
	if err := s.DeadStore.Ensure(ctx); err != nil || retention <= domain.Retention {
		return err
	}
	return s.longDeadStore.Ensure(ctx)
}

// RetainExistingDeadLetters is PrepareDeadLetters if the queue has dead letters or redriven messages.
func (s *Project) RetainExistingDeadLetters(ctx context.Context, id domain.QueueID, retention time.Duration) error {
	if retention <= domain.Retention {
		return nil
	}
	for _, filter := range []string{schema.DeadQueueFilter(id), schema.RedrivenQueueFilter(id)} {
		if m, err := s.Account.Next(ctx, schema.DeadStream, filter, 1); err != nil {
			return err
		} else if m != nil {
			return s.PrepareDeadLetters(ctx, retention)
		}
	}
	return nil
}

func (s *Project) lengthenDeadStore(ctx context.Context) error {
	info, err := s.Account.Info(ctx, schema.DeadStream, nil)
	if err != nil || info.Config.MaxAge >= domain.MaxRetention {
		return err
	}
	info.Config.MaxAge = domain.MaxRetention
	return s.Streams.UpdateStream(ctx, info.Config)
}

func (s *Streams) UpdateStream(ctx context.Context, c jetstream.StreamConfig) error {
	return jsclient.RetryDuringElection(ctx, func(ctx context.Context) error {
		_, err := s.project.JS.UpdateStream(ctx, c)
		return err
	})
}

// After a crash, the NATS server rebuilds a stream from its Raft log. It applies the last entry only once a leader is
// elected, when the other messages may have expired again. That entry's messages then stay for a whole retention period,
// however old they are. Any update of the stream makes its replicas delete what has expired. Source: nats-server v2.15.4,
// server/stream.go, prepareForWALReplay, and server/filestore.go, startAgeChk and UpdateConfig.

const (
	// expiryGrace is how long messages may outlive their retention period before DMS makes JetStream delete them.
	expiryGrace = 3 * time.Second
	// forceExpiryEvery is the minimum interval between two forced deletions of expired messages, per node and queue.
	forceExpiryEvery = time.Minute
	// forceExpiryUpTo is the most messages for a forced expiry, which delays all other metadata changes in the cluster.
	forceExpiryUpTo = 10_000
)

// forceExpiry makes the server delete messages that have outlived their retention, and reports whether it has done so.
func (s *Streams) forceExpiry(ctx context.Context, id domain.QueueID, info *jetstream.StreamInfo) bool {
	if info.Config.MaxAge == 0 || info.State.Msgs == 0 || info.State.Msgs > forceExpiryUpTo || info.State.FirstTime.IsZero() ||
		info.TimeStamp.Sub(info.State.FirstTime) < info.Config.MaxAge+expiryGrace {
		return false
	}
	q, known := s.project.KnownQueue(id)
	if !known {
		return false
	}
	last, now := q.expiryForced.Load(), time.Now()
	if last != nil && now.Sub(*last) < forceExpiryEvery || !q.expiryForced.CompareAndSwap(last, &now) {
		return false
	}
	update, cancelUpdate := context.WithTimeout(ctx, jsclient.AttemptFor)
	defer cancelUpdate()
	err := s.UpdateStream(update, info.Config)
	// The update may have overwritten a concurrent change of the retention, so apply the stored one again, even if ctx is cancelled.
	correction, cancel := context.WithTimeout(context.WithoutCancel(ctx), jsclient.FailoverTimeout)
	defer cancel()
	return s.ApplyRetention(correction, q) == nil && err == nil
}
