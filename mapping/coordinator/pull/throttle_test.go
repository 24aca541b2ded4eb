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

func TestMovesLeaveHalfOfTheBurstToNewGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		share, moves := NewThrottle().Share(), 0
		for ; share.HasSpare() && share.Acquire(t.Context()) == nil; moves++ {
			share.Release()
		}
		if moves != createBurst/2 {
			t.Errorf("the throttle allowed %d moves at once, want %d", moves, createBurst/2)
		}
	})
}

func TestAProjectDoesNotWaitBehindAllConsumersOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, begin := NewThrottle(), time.Now()
		create := func(share *Throttle) {
			if share.Acquire(t.Context()) == nil {
				share.Release()
			}
		}
		noisy := node.Share()
		for range 10 * createBurst {
			go create(noisy)
		}
		synctest.Wait()
		create(node.Share())
		if waited := time.Since(begin).Round(time.Second); waited > (projectCreating+1)*time.Second/createRate {
			t.Errorf("the other project waited %v", waited)
		}
	})
}
