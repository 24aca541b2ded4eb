package main

import (
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Were it widened twice, the process would start again for ever.
func TestOnlyTheDefaultSlackOfTimersIsWidened(t *testing.T) {
	runtime.LockOSThread() // so the thread ends with the test
	for had, want := range map[time.Duration]time.Duration{defaultSlack: timerSlack, timerSlack: timerSlack, time.Microsecond: time.Microsecond} {
		if err := unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(had), 0, 0, 0); err != nil {
			t.Fatal(err)
		}
		if changed := widenTimerSlack(); changed != (had != want) || threadSlack() != want {
			t.Errorf("%v has become %v, want %v; said to be changed: %t", had, threadSlack(), want, changed)
		}
	}
}
