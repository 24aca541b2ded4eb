package modeltest

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"
)

// TestBrokerModelSample compares a few fixed sequences with the reference.
func TestBrokerModelSample(t *testing.T) {
	t.Parallel()
	const samples, perSample = 2, 60
	for first := range samples {
		t.Run(fmt.Sprint(first), func(t *testing.T) {
			t.Parallel()
			var done atomic.Int64
			for seed := first; done.Load() < perSample; seed += samples {
				w := rapid.Custom(func(rt *rapid.T) *world {
					w := newWorld(t, rt, "", &done)
					defer w.close()
					w.untimed = true
					w.run(rt, false)
					return w
				}).Example(seed)
				if errors.Is(w.err, errUndecided) && seed < 100 {
					t.Logf("seed %d: %v", seed, w.err)
				} else if w.err != nil {
					t.Fatalf("seed %d: %v\n%s", seed, w.err, w.story())
				}
			}
		})
	}
}
