// Package load drives concurrent requests and measures their latency, for "dms bench" and the benchmarks in e2e.
package load

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"dms/tenancy/base/tick"

	"golang.org/x/sync/errgroup"
)

// A Step does some work for the worker with this number, and returns how many messages it has moved.
type Step func(ctx context.Context, worker int) (messages int64, err error)

// ErrDone ends the worker whose step returns it.
var ErrDone = errors.New("no work is left")

// Run repeats step in each of n workers until they are done, one fails, or ctx ends. The end of ctx is no failure.
func Run(ctx context.Context, n int, step Step) (messages int64, err error) {
	var total atomic.Int64
	all, ctx := errgroup.WithContext(ctx)
	for worker := range n {
		all.Go(func() error {
			for ctx.Err() == nil {
				moved, err := step(ctx, worker)
				if err == nil {
					total.Add(moved)
				} else if errors.Is(err, ErrDone) {
					break
				} else if ctx.Err() == nil {
					return err
				}
			}
			return nil
		})
	}
	err = all.Wait()
	return total.Load(), err
}

// Each calls do for each number below n, at most atOnce at a time, until a call fails or ctx ends.
func Each(ctx context.Context, n, atOnce int, do func(context.Context, int) error) (took time.Duration, err error) {
	var next atomic.Int64
	begin := time.Now()
	_, err = Run(ctx, min(n, atOnce), func(ctx context.Context, _ int) (int64, error) {
		if i := int(next.Add(1)) - 1; i < n {
			return 0, do(ctx, i)
		}
		return 0, ErrDone
	})
	return time.Since(begin), errors.Join(err, context.Cause(ctx))
}

// A Schedule spaces the requests of all workers, regardless of the responses. A latency that counts from the time at which
// its request was due includes the wait for a busy worker.
type Schedule struct {
	Start  time.Time
	Length time.Duration
	// Due returns when the request with this number is due, counted from Start.
	Due func(n int64) time.Duration

	claimed atomic.Int64
}

// Next waits until another request is due, and returns that time, counted from Start. After the last one, it returns ErrDone.
func (s *Schedule) Next(ctx context.Context) (time.Duration, error) {
	due := s.Due(s.claimed.Add(1) - 1)
	if due >= s.Length || !tick.Sleep(ctx, due-time.Since(s.Start)) {
		return 0, ErrDone
	}
	return due, nil
}
