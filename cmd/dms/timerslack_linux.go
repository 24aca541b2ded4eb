package main

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Each Raft group has timers of its own, and an idle node would wake for each of them. So the kernel may wake it a little
// late, for several at once. Nothing is late that comes from the network or a disk, or while the node works anyway.
const (
	timerSlack   = 4 * time.Millisecond
	defaultSlack = 50 * time.Microsecond
)

// A thread can set its own slack only, and others run by now. But a new process keeps it for all. This is the first thread,
// whose other settings have to be kept, too.
func init() {
	if len(os.Args) > 1 && os.Args[1] == "serve" && widenTimerSlack() {
		_ = startAgain() // if it cannot, the node only costs more at rest
	}
}

// widenTimerSlack reports whether it has changed the slack of this thread. One that the operator has set stays.
func widenTimerSlack() bool {
	return threadSlack() == defaultSlack && unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0, 0, 0) == nil && threadSlack() == timerSlack
}

func threadSlack() time.Duration {
	slack, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0) // 0 if it is not told
	return time.Duration(slack)
}
