package pull

import (
	"context"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"
)

const (
	// MaxCreating is the number of consumers that one node creates at a time.
	MaxCreating = 16
	// projectCreating is how many of those one project holds or waits for.
	projectCreating = MaxCreating / 2
	// After a burst, a node creates consumers at createRate per second.
	createBurst = 100
	createRate  = 3
)

// A Throttle limits the load that one node's consumers put on the cluster's metadata. Every node applies each creation,
// and thousands of them at once delay the heartbeats of all streams.
type Throttle struct {
	slots *semaphore.Weighted
	rate  *rate.Limiter // of a node
	node  *Throttle     // of a share
}

// NewThrottle returns a throttle with its whole burst available.
func NewThrottle() *Throttle {
	return &Throttle{slots: semaphore.NewWeighted(MaxCreating), rate: rate.NewLimiter(createRate, createBurst)}
}

// Share returns the throttle of one project, so that other projects do not wait behind all of its consumers.
func (t *Throttle) Share() *Throttle {
	return &Throttle{slots: semaphore.NewWeighted(projectCreating), node: t}
}

// Acquire waits until the caller may create a consumer. The caller then calls Release.
func (t *Throttle) Acquire(ctx context.Context) error {
	if err := t.slots.Acquire(ctx, 1); err != nil {
		return err
	}
	var err error
	if t.node != nil {
		err = t.node.Acquire(ctx)
	} else {
		// Only the holders of a slot reserve a token, so cancelled callers cannot delay later ones for long.
		err = t.rate.Wait(ctx)
	}
	if err != nil {
		t.slots.Release(1)
	}
	return err
}

func (t *Throttle) Release() {
	if t.node != nil {
		t.node.Release()
	}
	t.slots.Release(1)
}

// HasSpare reports whether the node has more than half of its burst left. Optional creations use only that half.
func (t *Throttle) HasSpare() bool {
	if t.node != nil {
		return t.node.HasSpare()
	}
	return t.rate.Tokens() > createBurst/2
}
