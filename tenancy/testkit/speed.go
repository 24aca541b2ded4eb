package testkit

import (
	"testing"
	"time"
)

// AtMost checks an upper bound on a duration. See Slow.
func AtMost(t testing.TB, what string, took, limit time.Duration) {
	t.Helper()
	if took > limit {
		Slow(t, "%s took %v, want at most %v", what, took, limit)
	}
}

// Slow reports a missed speed bound. Speed depends on the machine, so the test fails only with the
// perf build tag. "make perf" runs every test function that calls Slow or AtMost.
func Slow(t testing.TB, format string, args ...any) {
	t.Helper()
	if enforceSpeed {
		t.Errorf(format, args...)
	} else {
		t.Logf("slow: "+format, args...)
	}
}
