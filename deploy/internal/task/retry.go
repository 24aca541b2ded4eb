package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dms/deploy/engine"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/streams"
)

const (
	// retryFor is how long a start tries to open what the service stores for itself, after the node
	// has joined the cluster. Other nodes may be starting too, and lead nothing yet.
	retryFor      = 5 * time.Minute
	RetryInterval = 500 * time.Millisecond
)

var errNotOpened = fmt.Errorf("the cluster was unavailable for %v", retryFor)

// Retry repeats a step of the start until it succeeds, fails for a cause that does not pass, or
// takes too long.
func Retry(ctx context.Context, log *slog.Logger, what string, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, retryFor, errNotOpened)
	defer cancel()
	for told := false; ; told = true {
		err := step(ctx)
		if err == nil || !Transient(err) {
			return err
		}
		if !told { // not at every attempt
			log.LogAttrs(ctx, slog.LevelWarn, "startup step failed; retrying", slog.String("step", what), slog.Any("err", err))
		}
		if !streams.Sleep(ctx, RetryInterval) {
			return fmt.Errorf("%s: %w: %w", what, context.Cause(ctx), err)
		}
	}
}

// Transient reports whether the error says that too few members answer at the moment, or that the
// member of this node is being started again.
func Transient(err error) bool {
	return errors.Is(err, engine.ErrStopped) || streams.PassesInTime(err) || errors.Is(err, tenancy.ErrUnavailable) || errors.Is(err, accounts.ErrUnavailable)
}
