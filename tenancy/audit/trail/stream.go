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

// streamConfig describes the stream of a trail. Its records cannot be deleted or purged. The
// oldest ones are removed when they are too old, or when the stream is full.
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

// bounds returns the first and the last sequence of the stream, as its leader knows them.
// The first is one more than the last while the stream is empty.
func bounds(ctx context.Context, a *jsclient.Account) (first, last uint64, err error) {
	info, err := a.Info(ctx, streamName, nil)
	return info.State.FirstSeq, info.State.LastSeq, err
}

const (
	attemptFor = 3 * time.Second
	// retryFor is longer than an election: a new leader is there after 4 to 9 seconds.
	retryFor = 12 * time.Second
)

// retry calls f until it succeeds or the time is over. It gives up early only if the project
// does not exist. Every other failure of the cluster may pass, and f stores nothing twice.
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
