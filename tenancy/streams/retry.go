package streams

import (
	"context"
	"fmt"
	"time"
)

// answerWithin is how long one attempt of Retry waits. A stream without a leader drops requests
// and never answers them, so they must be sent again.
const answerWithin = 2 * time.Second

// Retry calls f until it succeeds, fails for good, or ctx ends. Each attempt has a time limit of
// its own. f may be called several times, so it must be safe to repeat.
func Retry(ctx context.Context, f func(context.Context) error) error {
	return RetryEach(ctx, answerWithin, f)
}

// newFor is how long a node that lags behind may deny that a new stream exists.
const newFor = 30 * time.Second

// RetryNew is Retry for a stream that is never deleted, and may have been created as late as opened.
func RetryNew(ctx context.Context, opened time.Time, f func(context.Context) error) error {
	return Retry(ctx, func(ctx context.Context) error {
		err := f(ctx)
		if NoStream(err) && time.Since(opened) < newFor {
			return MayPass(err)
		}
		return err
	})
}

// RetryEach is Retry with another time limit for each attempt.
func RetryEach(ctx context.Context, within time.Duration, f func(context.Context) error) error {
	for backoff := NewBackoff(FirstPause, LongestPause); ; {
		attempt, cancel := context.WithTimeout(ctx, within)
		err := f(attempt)
		cancel()
		if err == nil || !PassesInTime(err) {
			return err
		}
		if !backoff.Wait(ctx) {
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

// PassesInTime is Passing for callers who can wait longer. They can also wait until new members
// with free space have joined the cluster.
func PassesInTime(err error) bool { return Passing(err) || Code(err) == CodeServerFull }
