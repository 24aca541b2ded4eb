package main

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"dms/cmd/dms/load"
)

// workers repeat steps concurrently until they are stopped, or one of them fails.
type workers struct {
	ctx      context.Context
	cancel   context.CancelCauseFunc
	running  sync.WaitGroup
	messages atomic.Int64
}

// startWorkers opens n steps, and then starts them all. The caller must call stop.
func startWorkers(ctx context.Context, n int, open func(ctx context.Context, i int) (step, error)) *workers {
	w := new(workers)
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	steps := make([]step, n)
	for i := range steps {
		var err error
		if steps[i], err = open(w.ctx, i); err != nil {
			w.cancel(err)
			return w
		}
	}
	w.running.Go(func() {
		_, err := load.Run(w.ctx, n, func(_ context.Context, i int) (int64, error) {
			messages, err := steps[i]()
			if err == nil {
				w.messages.Add(int64(messages))
			}
			return 0, err
		})
		w.cancel(err)
	})
	return w
}

// wait returns after the duration, or once the workers have completed that many messages. It returns the first failure of a step.
func (w *workers) wait(d time.Duration, messages int64) error {
	for end := time.Now().Add(d); time.Now().Before(end) && w.messages.Load() < messages && w.ctx.Err() == nil; {
		time.Sleep(min(10*time.Millisecond, time.Until(end)))
	}
	return context.Cause(w.ctx)
}

func (w *workers) stop() {
	w.cancel(nil)
	w.running.Wait()
}
