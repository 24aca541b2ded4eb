// Package tick waits for timers until a context ends.
package tick

import (
	"context"
	"iter"
	"time"
)

// Every yields the time after each period, until ctx ends. Like a time.Ticker, it drops the ticks that a slow loop misses.
func Every(ctx context.Context, period time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		t := time.NewTicker(period)
		defer t.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case now := <-t.C:
				if !yield(now) {
					return
				}
			}
		}
	}
}

// Sleep waits for d, and reports whether the context is still active.
func Sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
