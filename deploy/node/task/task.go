// Package task runs the background work of a node.
package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"dms/deploy/engine"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"golang.org/x/sync/errgroup"
)

// stopTimeout is how long Wait waits. Tasks take longer only if storage hangs.
const stopTimeout = 10 * time.Second

// Group runs a node's background tasks, such as listeners and periodic checks, so that shutdown can wait for them.
type Group struct {
	Context context.Context // canceled when shutdown begins
	Cancel  context.CancelCauseFunc
	running sync.WaitGroup
}

func NewGroup(ctx context.Context) *Group {
	g := &Group{}
	g.Context, g.Cancel = context.WithCancelCause(ctx)
	return g
}

// Wait waits for all tasks to return. Call Cancel first.
func (g *Group) Wait() error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(g.Context), stopTimeout)
	defer cancel()
	if WaitFor(ctx, g.running.Wait) != nil {
		return fmt.Errorf("background tasks did not stop within %v", stopTimeout)
	}
	return nil
}

// Go runs work in a goroutine. work must return when its context is canceled. Call wait before closing a resource that it uses.
func (g *Group) Go(work func(context.Context)) (wait func()) {
	done := make(chan struct{})
	g.running.Go(func() {
		defer close(done)
		work(g.Context)
	})
	return func() { <-done }
}

// Every calls do at once and then at each tick, until the node stops.
func (g *Group) Every(d time.Duration, do func(context.Context)) (wait func()) {
	return g.Go(func(ctx context.Context) {
		do(ctx)
		for range tick.Every(ctx, d) {
			do(ctx)
		}
	})
}

// WaitFor waits until do returns or the context ends.
func WaitFor(ctx context.Context, do func()) error {
	done := make(chan struct{})
	go func() {
		defer close(done)
		do()
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ForEach calls do for each number below n, at most limit of them at a time, and waits for all.
func ForEach(n, limit int, do func(i int)) {
	var all errgroup.Group
	all.SetLimit(limit)
	for i := range n {
		all.Go(func() error {
			do(i)
			return nil
		})
	}
	_ = all.Wait() // no call returns an error
}

// Check is Every for work that can fail. It logs only the first failure of a series.
func (g *Group) Check(d time.Duration, log *slog.Logger, failure string, do func(context.Context) error) (wait func()) {
	failing := false
	return g.Every(d, func(ctx context.Context) {
		err := do(ctx)
		if err != nil && ctx.Err() == nil && !failing {
			log.WarnContext(ctx, failure, "err", err)
		}
		failing = err != nil
	})
}

const (
	// retryTimeout limits the retries of one startup step. Other nodes may be starting too, so streams may lack a leader.
	retryTimeout  = 5 * time.Minute
	RetryInterval = 500 * time.Millisecond
)

var errRetryTimeout = fmt.Errorf("the cluster was unavailable for %v", retryTimeout)

// Retry retries a startup step until it succeeds, fails permanently, or exceeds retryTimeout.
func Retry(ctx context.Context, log *slog.Logger, what string, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, retryTimeout, errRetryTimeout)
	defer cancel()
	for logged := false; ; logged = true {
		err := step(ctx)
		if err == nil || !Transient(err) {
			return err
		}
		if !logged { // log only the first failure
			log.LogAttrs(ctx, slog.LevelWarn, "startup step failed; retrying", slog.String("step", what), slog.Any("err", err))
		}
		if !tick.Sleep(ctx, RetryInterval) {
			return fmt.Errorf("%s: %w: %w", what, context.Cause(ctx), err)
		}
	}
}

// RetryValue is Retry for a step that returns a value.
func RetryValue[T any](ctx context.Context, log *slog.Logger, what string, step func(context.Context) (T, error)) (T, error) {
	var value T
	err := Retry(ctx, log, what, func(ctx context.Context) (err error) {
		value, err = step(ctx)
		return err
	})
	return value, err
}

// Transient reports whether an error means that there is no quorum at the moment, or that the local server is restarting.
func Transient(err error) bool {
	return errors.Is(err, engine.ErrStopped) || jsclient.IsRetryable(err) || errors.Is(err, tenancy.ErrUnavailable) || errors.Is(err, accounts.ErrUnavailable)
}
