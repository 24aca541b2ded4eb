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
	const attempts = 4
	for seed := 1; seed <= 4; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			var w *world
			for range attempts {
				w = rapid.Custom(func(rt *rapid.T) *world {
					w := newWorld(t, rt, "", new(atomic.Int64))
					defer w.close()
					w.untimed = true
					w.run(rt, false)
					return w
				}).Example(seed)
				if !errors.Is(w.err, errUndecided) {
					break
				}
			}
			t.Logf("%d operations", w.done.Load())
			if w.err != nil {
				t.Fatalf("%v\n%s", w.err, w.story())
			}
		})
	}
}
