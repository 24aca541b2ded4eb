package main

import (
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// Each Raft group has timers of its own, and an idle node would wake for each of them. So the kernel may wake it a little
// late, for several at once. But it is by a timer, too, that Go takes a processor from a thread that waits for the disk. So
// only a node that has processors to spare gets the wide slack.
const (
	defaultSlack = 50 * time.Microsecond
	narrowSlack  = 4 * time.Millisecond
	wideSlack    = 12 * time.Millisecond

	// enoughProcessors is the GOMAXPROCS at which some are left while others wait for the disk.
	enoughProcessors = 8
)

// A thread can set its own slack only, and others run by now. But a new process keeps it for all. This is the first thread,
// whose other settings have to be kept, too.
func init() {
	if len(os.Args) < 2 || os.Args[1] != "serve" {
		return
	}
	have := runtime.GOMAXPROCS(0)
	want := processors(have, runtime.NumCPU(), os.Getenv("GOMAXPROCS") != "")
	if widenTimerSlack(want) {
		_ = startAgain() // if it cannot, the node only costs more at rest
	}
	if want != have { // else Go goes on to follow the limits of a container
		runtime.GOMAXPROCS(want)
	}
}

// processors is the GOMAXPROCS of a node. What the operator has set stays. So does a number below that of the cores: it comes of
// a container's limit, which more threads would use up at once, and then all wait.
func processors(have, cores int, set bool) int {
	if set || have < cores {
		return have
	}
	return max(have, enoughProcessors)
}

// widenTimerSlack reports whether it has changed the slack of this thread. One that the operator has set stays.
func widenTimerSlack(processors int) bool {
	slack := narrowSlack
	if processors >= enoughProcessors {
		slack = wideSlack
	}
	return threadSlack() == defaultSlack && unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0) == nil && threadSlack() == slack
}

func threadSlack() time.Duration {
	slack, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0) // 0 if it is not told
	return time.Duration(slack)
}
