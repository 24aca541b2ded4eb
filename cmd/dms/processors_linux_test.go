package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestOnlyANodeThatNobodyHasLimitedGetsMoreProcessors(t *testing.T) {
	for name, c := range map[string]struct {
		have, cores int
		set         bool
		want        int
	}{
		"a small machine":          {have: 2, cores: 2, want: 8},
		"a large machine":          {have: 32, cores: 32, want: 32},
		"a container with a limit": {have: 2, cores: 32, want: 2},
		"set by the operator":      {have: 2, cores: 2, set: true, want: 2},
	} {
		if got := processors(c.have, c.cores, c.set); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

// Started as a node, this program tells what the init of processors_linux.go has left, which runs before.
func init() {
	if len(os.Args) > 1 && os.Args[1] == "serve" {
		slack, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
		fmt.Print(runtime.GOMAXPROCS(0), " ", time.Duration(slack))
		os.Exit(0)
	}
}

func TestANodeRunsWithItsProcessorsAndKeepsItsTimerSlack(t *testing.T) {
	runtime.LockOSThread() // a process gets the slack of the thread that starts it
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(50*time.Microsecond), 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	node := func(args ...string) string {
		out, err := exec.CommandContext(t.Context(), "env", append(args, os.Args[0], "serve")...).Output()
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	if got := node("GOMAXPROCS=2"); got != "2 50µs" {
		t.Errorf("with GOMAXPROCS=2 it has %s", got)
	}
	// The limit of a container, in which this test may run, is not to count.
	if got, want := node("-u", "GOMAXPROCS", "GODEBUG=containermaxprocs=0"), fmt.Sprint(max(runtime.NumCPU(), 8), " 50µs"); got != want {
		t.Errorf("without a limit it has %s, want %s", got, want)
	}
}
