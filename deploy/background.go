package deploy

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// endWithin is how long a stop waits for the work in the background. It takes longer only if
// storage hangs.
const endWithin = 10 * time.Second

// background is all work of a node beside its requests, such as servers and regular checks. Such
// work starts only here, and Stop waits until it has ended.
type background struct {
	ctx     context.Context // ends when the node begins to stop
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
}

func newBackground(ctx context.Context) *background {
	b := &background{}
	b.ctx, b.cancel = context.WithCancelCause(ctx)
	return b
}

// end waits until all work has ended. The work was told to end before.
func (b *background) end() error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(b.ctx), endWithin)
	defer cancel()
	if waitFor(ctx, b.running.Wait) != nil {
		return fmt.Errorf("background tasks did not stop within %v", endWithin)
	}
	return nil
}

// start runs work in the background. The work ends when its context does. If the work uses
// something that is about to be closed, the caller calls wait first.
func (b *background) start(work func(context.Context)) (wait func()) {
	done := make(chan struct{})
	b.running.Go(func() {
		defer close(done)
		work(b.ctx)
	})
	return func() { <-done }
}

// every calls do at once and then at each tick, until the node stops.
func (b *background) every(d time.Duration, do func(context.Context)) (wait func()) {
	return b.start(func(ctx context.Context) {
		tick := time.NewTicker(d)
		defer tick.Stop()
		for {
			do(ctx)
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	})
}

// waitFor waits until do returns or the context ends.
func waitFor(ctx context.Context, do func()) error {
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

// forEach calls do for each number below n, at most atOnce of them at a time, and waits for all.
func forEach(n, atOnce int, do func(i int)) {
	var all errgroup.Group
	all.SetLimit(atOnce)
	for i := range n {
		all.Go(func() error {
			do(i)
			return nil
		})
	}
	_ = all.Wait() // no call returns an error
}
