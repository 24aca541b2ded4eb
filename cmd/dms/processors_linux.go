package main

import (
	"os"
	"runtime"
)

// enoughProcessors is the GOMAXPROCS at which some are left while others wait for the disk.
const enoughProcessors = 8

func init() {
	if len(os.Args) < 2 || os.Args[1] != "serve" {
		return
	}
	have := runtime.GOMAXPROCS(0)
	if want := processors(have, runtime.NumCPU(), os.Getenv("GOMAXPROCS") != ""); want != have { // otherwise Go keeps following a container's limit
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
