package jsclient

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"

	"github.com/nats-io/nats.go/jetstream"
)

// FailoverTimeout covers an election, which takes 4 to 9 s without fast failover, so clients get a late response, not an error.
const (
	FailoverTimeout = 12 * time.Second
	AttemptFor      = 3 * time.Second
	FirstPause      = 20 * time.Millisecond
	LongestPause    = 250 * time.Millisecond
	longestAttempt  = 1500 * time.Millisecond
	// From electionsFrom on, attempts are short: a new leader may appear at any moment, and does not respond to earlier requests.
	electionsFrom   = 3500 * time.Millisecond
	electionAttempt = 600 * time.Millisecond
	leastAttempt    = 100 * time.Millisecond
	lastAttempt     = AttemptFor + LongestPause // with the pause before it
)

// firstAttempts are short, because a leader that steps down loses the requests in flight, and its successor is elected soon.
var firstAttempts = [...]time.Duration{300 * time.Millisecond, 300 * time.Millisecond, 600 * time.Millisecond, 1200 * time.Millisecond}

// attemptLimit returns the time limit of an attempt. number counts from 0, and left is the remainder of FailoverTimeout. The last attempt
// is long and begins when an election must be over, so it succeeds if storage is only slow.
func attemptLimit(number int, left time.Duration) time.Duration {
	switch {
	case left < lastAttempt+leastAttempt:
		return left
	case left <= FailoverTimeout-electionsFrom:
		return min(electionAttempt, left-lastAttempt)
	case number < len(firstAttempts):
		return firstAttempts[number]
	}
	return longestAttempt
}

// RetryDuringElection calls f until it succeeds, fails permanently, or FailoverTimeout has elapsed. f must be safe to repeat: data that
// it stores must have the same id each time.
func RetryDuringElection(ctx context.Context, f func(context.Context) error) error {
	return retryWith(ctx, attemptLimit, f)
}

// retryWith is RetryDuringElection with other time limits for the attempts.
func retryWith(ctx context.Context, limit func(number int, left time.Duration) time.Duration, f func(context.Context) error) error {
	end := time.Now().Add(FailoverTimeout)
	pause := FirstPause
	for number := 0; ; number++ {
		// Only the attempts have a deadline. Most requests need just one, and a second context would cost time.
		attempt, done := context.WithTimeout(ctx, limit(number, time.Until(end)))
		err := f(attempt)
		done()
		if err == nil || !IsTransient(err) {
			return err
		}
		stream, _ := errors.AsType[unled](err)
		select {
		case <-ctx.Done():
			return errcode.Wrap(errcode.Unavailable, err)
		case <-stream.newLeader:
			pause = FirstPause // it may need a moment
		case <-time.After(min(pause, time.Until(end))):
			pause = min(2*pause, LongestPause)
		}
		if !time.Now().Before(end) {
			return errcode.Wrap(errcode.Unavailable, err)
		}
	}
}

// responseTimeout is how long one attempt of Retry waits. A stream without a leader drops requests silently.
const responseTimeout = 2 * time.Second

// Retry calls f, with a time limit for each attempt, until it succeeds, fails permanently, or ctx ends. f must be safe to repeat.
func Retry(ctx context.Context, f func(context.Context) error) error {
	return RetryEach(ctx, responseTimeout, f)
}

// FindStream is js.Stream for a cluster that may have just started. A stream without a leader drops requests, so it sends further ones
// without giving up the earlier, and returns the first response. ctx must have a deadline.
func FindStream(ctx context.Context, js jetstream.JetStream, name string) (jetstream.Stream, error) {
	type response struct {
		stream jetstream.Stream
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first := make(chan response, 1)
	for pause := 2 * FirstPause; ; pause = min(2*pause, LongestPause) {
		go func() { // ends with ctx
			stream, err := js.Stream(ctx, name)
			select {
			case first <- response{stream, err}:
			default:
			}
		}()
		select {
		case r := <-first:
			return r.stream, r.err
		case <-time.After(pause):
		}
	}
}

// newFor is how long a node that lags behind may deny that a new stream exists.
const newFor = 30 * time.Second

// RetryNew is Retry for a stream that is never deleted, and may have been created as late as opened.
func RetryNew(ctx context.Context, opened time.Time, f func(context.Context) error) error {
	return Retry(ctx, func(ctx context.Context) error {
		err := f(ctx)
		if NoStream(err) && time.Since(opened) < newFor {
			return MarkTransient(err)
		}
		return err
	})
}

// RetryEach is Retry with another time limit for each attempt.
func RetryEach(ctx context.Context, within time.Duration, f func(context.Context) error) error {
	for backoff := tick.NewBackoff(FirstPause, LongestPause); ; {
		attempt, cancel := context.WithTimeout(ctx, within)
		err := f(attempt)
		cancel()
		if err == nil || !IsRetryable(err) {
			return err
		}
		if !backoff.Wait(ctx) {
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

// IsRetryable is IsTransient for callers that can also wait until servers with free space have joined.
func IsRetryable(err error) bool { return IsTransient(err) || Code(err) == CodeServerFull }

var errWriteInProgress = MarkTransient(errors.New("another write to the record is in progress"))

// CompareAndSet calls publish, which expects a last sequence for its subject, and returns its error. If WrongSequence is true
// for that error, the subject has changed.
//
// While the leader processes a write to the subject, it rejects other writes without comparing their sequences. That write may
// never be committed, or may be the caller's previous one, which the leader acknowledges before it has finished processing it.
// CompareAndSet retries in that case, for up to FailoverTimeout.
func CompareAndSet(ctx context.Context, publish func() error) error {
	end := time.Now().Add(FailoverTimeout)
	for backoff := tick.NewBackoff(time.Millisecond, FirstPause); ; {
		if err := publish(); Code(err) != CodeWrongSequence2 {
			return err
		}
		if time.Now().After(end) || !backoff.Wait(ctx) {
			return errcode.Wrap(errcode.Unavailable, errWriteInProgress)
		}
	}
}
