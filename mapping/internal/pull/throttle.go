package pull

import (
	"context"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"
)

const (
	// MaxCreating is the number of consumers that one node creates at a time.
	MaxCreating = 16
	// After a burst, a node creates consumers at createRate per second.
	createBurst = 100
	createRate  = 3
)

// A Throttle limits the load that one node's consumers put on the cluster's metadata. Every node applies each creation,
// and thousands of them at once delay the heartbeats of all streams.
type Throttle struct {
	slots *semaphore.Weighted
	rate  *rate.Limiter
}

// NewThrottle returns a throttle with its whole burst available.
func NewThrottle() *Throttle {
	return &Throttle{semaphore.NewWeighted(MaxCreating), rate.NewLimiter(createRate, createBurst)}
}

// Acquire waits until the caller may create a consumer. The caller then calls Release.
func (t *Throttle) Acquire(ctx context.Context) error {
	if err := t.slots.Acquire(ctx, 1); err != nil {
		return err
	}
	// Only the holders of a slot reserve a token, so cancelled callers cannot delay later ones for long.
	err := t.rate.Wait(ctx)
	if err != nil {
		t.Release()
	}
	return err
}

// Release ends a creation.
func (t *Throttle) Release() { t.slots.Release(1) }
