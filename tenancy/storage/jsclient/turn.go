package jsclient

import (
	"context"
	"sync"

	"dms/tenancy/base/errcode"
)

// Turn is a mutex that is held across JetStream requests. Each holder may take FailoverTimeout, so the wait for it has to end
// at the caller's deadline. The zero value is unlocked.
type Turn struct {
	made sync.Once
	held chan struct{}
}

// Take waits until the turn is free. Unless it returns an error, the caller calls End.
func (t *Turn) Take(ctx context.Context) error {
	if t.TryTake() {
		return nil
	}
	select {
	case t.held <- struct{}{}:
		return nil
	case <-ctx.Done():
		return errcode.Wrap(errcode.Unavailable, context.Cause(ctx))
	}
}

// TryTake takes the turn if it is free, and reports whether it was.
func (t *Turn) TryTake() bool {
	t.made.Do(func() { t.held = make(chan struct{}, 1) })
	select {
	case t.held <- struct{}{}:
		return true
	default:
		return false
	}
}

// End leaves the turn to the next one.
func (t *Turn) End() { <-t.held }
