package testkit

import (
	"runtime"
	"syscall"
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

// Bounded fails the test if run allocates more bytes or uses more CPU time than given. Both are measured for the whole process, so the
// test must not be parallel. The CPU bound is for detecting runaway work: set it far above the expected time.
func Bounded(t testing.TB, what string, bytes int, cpu time.Duration, run func()) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	start := cpuTime(t)
	run()
	used := cpuTime(t) - start
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > uint64(bytes) || used > cpu {
		t.Fatalf("%s took %d bytes and %v of CPU time, want at most %d and %v", what, got, used, bytes, cpu)
	}
}

func cpuTime(t testing.TB) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
