package task

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

var errStopped = errors.New("stopped")

func TestGroupCancelsAndWaitsForTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGroup(t.Context())
		ended, ticks := false, 0
		wait := g.Go(func(ctx context.Context) {
			<-ctx.Done()
			time.Sleep(time.Second) // cleanup
			ended = errors.Is(context.Cause(ctx), errStopped)
		})
		g.Every(time.Minute, func(context.Context) { ticks++ })
		time.Sleep(2*time.Minute + time.Second)
		g.Cancel(errStopped)
		wait()
		if !ended {
			t.Error("its end was not waited for, or it was not told why")
		}
		if err := g.Wait(); err != nil {
			t.Error(err)
		}
		if ticks != 3 {
			t.Errorf("it was done %d times in two minutes, want at once and at each tick", ticks)
		}
	})
}

// Storage that hangs must not keep a node from stopping.
func TestWaitTimesOutOnAHungTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, hangs := NewGroup(t.Context()), make(chan struct{})
		g.Go(func(context.Context) { <-hangs })
		g.Cancel(errStopped)
		if err := g.Wait(); err == nil {
			t.Error("it has ended")
		}
		close(hangs)
	})
}
