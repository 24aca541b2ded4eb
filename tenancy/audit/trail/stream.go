package trail

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dms/tenancy"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

const (
	streamName = "audit"
	subject    = "audit"

	maxRecord = 64 << 10 // bytes; counts of a minute are the largest
)

// streamConfig forbids deleting and purging records. The oldest are removed by age, or when the stream is full.
func streamConfig(keep time.Duration) jetstream.StreamConfig {
	return jetstream.StreamConfig{
		Name:               streamName,
		Description:        "who did what",
		Subjects:           []string{subject},
		Retention:          jetstream.LimitsPolicy,
		Storage:            jetstream.FileStorage,
		Replicas:           3,
		MaxAge:             keep,
		MaxBytes:           tenancy.AuditBytes,
		MaxMsgs:            -1,
		MaxMsgSize:         maxRecord,
		MaxMsgsPerSubject:  -1,
		MaxConsumers:       -1,
		Discard:            jetstream.DiscardOld,
		Duplicates:         2 * time.Minute,
		DenyDelete:         true,
		AllowAtomicPublish: true,
		DenyPurge:          true,
		RePublish:          &jetstream.RePublish{Source: subject, Destination: announcedTo},
		AllowDirect:        true, // any replica may respond when many records are read at once
	}
}

// bounds returns the stream's first and last sequence according to its leader. In an empty stream, first is last plus one.
func bounds(ctx context.Context, a *jsclient.Account) (first, last uint64, err error) {
	info, err := a.Info(ctx, streamName, nil)
	return info.State.FirstSeq, info.State.LastSeq, err
}

const (
	attemptFor = 3 * time.Second
	// retryFor is longer than an election: a new leader is there after 4 to 9 seconds.
	retryFor = 12 * time.Second
)

// retry calls f, which stores nothing twice, until it succeeds or times out. Only a missing project is a permanent failure.
func retry(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, retryFor)
	defer cancel()
	err := jsclient.RetryEach(ctx, attemptFor, func(ctx context.Context) error {
		err := f(ctx)
		if err == nil || errors.Is(err, tenancy.ErrNoProject) {
			return err
		}
		return jsclient.MarkTransient(err)
	})
	if err == nil || errors.Is(err, tenancy.ErrNoProject) {
		return err
	}
	return fmt.Errorf("%w: %w", tenancy.ErrUnavailable, err)
}
