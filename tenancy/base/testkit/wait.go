package testkit

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// waitLimit only ends a test that hangs. It is not a speed bound.
const waitLimit = 2 * time.Minute

// Poll calls check until it returns nil. If ctx ends first, Poll returns the last error of check.
func Poll(ctx context.Context, check func() error) error {
	begin := time.Now()
	for {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(min(5*time.Millisecond+time.Since(begin)/10, 100*time.Millisecond)):
		case <-ctx.Done():
			return fmt.Errorf("gave up after %v: %w", time.Since(begin).Round(time.Second), err)
		}
	}
}

// WaitWithin polls until done reports ok. After limit, it fails the test with the last state.
func WaitWithin(t testing.TB, limit time.Duration, done func() (state string, ok bool)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit) // t.Context is already canceled in cleanups
	defer cancel()
	if err := Poll(ctx, func() error {
		if state, ok := done(); !ok {
			return errors.New(state)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

// Eventually is WaitWithin with the default limit.
func Eventually(t *testing.T, done func() (state string, ok bool)) {
	t.Helper()
	WaitWithin(t, waitLimit, done)
}

// Wait polls until condition returns no problem. It has the default limit.
func Wait(t testing.TB, condition func() (problem string)) {
	t.Helper()
	WaitWithin(t, waitLimit, func() (string, bool) {
		problem := condition()
		return problem, problem == ""
	})
}

// Context returns the test's context with the default limit, to replace a client's short default timeout in a test's setup.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	t.Cleanup(cancel)
	return ctx
}
