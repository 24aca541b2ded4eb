package jsclient

import (
	"cmp"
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

func (t *Turn) End() { <-t.held }

// Turns has a Turn for each key that is in use. The zero value is empty.
type Turns[K comparable] struct {
	mu  sync.Mutex
	all map[K]*keyTurn
}

type keyTurn struct {
	Turn
	users int // guarded by Turns.mu
}

// Take waits for the key's turn. Unless it fails, the caller must call end.
func (ts *Turns[K]) Take(ctx context.Context, key K) (end func(), err error) {
	t := ts.addUsers(key, 1)
	if err := t.Take(ctx); err != nil {
		ts.addUsers(key, -1)
		return nil, err
	}
	return func() { t.End(); ts.addUsers(key, -1) }, nil
}

// Users returns how many goroutines hold or await the key's turn.
func (ts *Turns[K]) Users(key K) int {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return cmp.Or(ts.all[key], new(keyTurn)).users
}

func (ts *Turns[K]) addUsers(key K, n int) *keyTurn {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if ts.all == nil {
		ts.all = make(map[K]*keyTurn)
	}
	t := cmp.Or(ts.all[key], new(keyTurn))
	ts.all[key] = t
	if t.users += n; t.users == 0 {
		delete(ts.all, key)
	}
	return t
}
