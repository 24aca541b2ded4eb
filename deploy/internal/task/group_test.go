package task

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

var errStopped = errors.New("stopped")

func TestWorkInTheBackgroundIsToldOfTheEndAndWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewGroup(t.Context())
		ended, ticks := false, 0
		wait := b.Go(func(ctx context.Context) {
			<-ctx.Done()
			time.Sleep(time.Second) // what it does last
			ended = errors.Is(context.Cause(ctx), errStopped)
		})
		b.Every(time.Minute, func(context.Context) { ticks++ })
		time.Sleep(2*time.Minute + time.Second)
		b.Cancel(errStopped)
		wait()
		if !ended {
			t.Error("its end was not waited for, or it was not told why")
		}
		if err := b.Wait(); err != nil {
			t.Error(err)
		}
		if ticks != 3 {
			t.Errorf("it was done %d times in two minutes, want at once and at each tick", ticks)
		}
	})
}

// Storage that hangs must not keep a node from stopping.
func TestWorkThatDoesNotEndIsNotWaitedForForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, hangs := NewGroup(t.Context()), make(chan struct{})
		b.Go(func(context.Context) { <-hangs })
		b.Cancel(errStopped)
		if err := b.Wait(); err == nil {
			t.Error("it has ended")
		}
		close(hangs)
	})
}
