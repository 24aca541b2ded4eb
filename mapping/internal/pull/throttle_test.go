package pull

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestThrottleAllowsABurstAndThenItsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		throttle, begin := NewThrottle(), time.Now()
		for _, step := range []struct {
			creations int
			want      time.Duration
		}{{createBurst, 0}, {10 * createRate, 10 * time.Second}} {
			for range step.creations {
				if err := throttle.Acquire(t.Context()); err != nil {
					t.Fatal(err)
				}
				throttle.Release()
			}
			if got := time.Since(begin).Round(time.Second); got != step.want {
				t.Errorf("%d more creations ended after %v, want %v", step.creations, got, step.want)
			}
		}
	})
}
