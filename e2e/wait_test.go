package e2e

import (
	"context"
	"testing"
	"time"

	"dms/tenancy/base/testkit"
)

// waitLimit is how long a test waits for what has to come about.
const waitLimit = 60 * time.Second

// waitFor asks again and again until the answer is yes. It fails the test with the last
// state when that takes too long.
func waitFor(t *testing.T, ask func() (done bool, state string)) {
	t.Helper()
	testkit.WaitWithin(t, waitLimit, func() (string, bool) {
		done, state := ask()
		return state, done
	})
}

// detached returns a context for cleaning up, which happens after the test's own has
// ended. Every call has a limit of its own.
func detached(t *testing.T) context.Context { return context.WithoutCancel(t.Context()) }
