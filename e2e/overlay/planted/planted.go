package planted

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
)

// Variable names the mistake in the environment.
const Variable = "DMS_PLANTED"

// FaultVariable names a fault of package mutation. Without the prefix DMS_, it also reaches the processes that a test starts.
const FaultVariable = "PLANTED_FAULT"

var (
	named = os.Getenv(Variable)
	fault = os.Getenv(FaultVariable)
	told  atomic.Bool
)

// Now reports whether the process makes this mistake.
func Now(mistake string) bool { return named == mistake }

// Fault reports whether FaultVariable names this fault.
func Fault(name string) bool { return fault == name }

// Unlucky is Now, but only now and then.
func Unlucky(mistake string) bool { return Now(mistake) && rand.IntN(20) == 0 }

// Told reports whether the file that Variable names has appeared. It removes the file, so that
// the next process waits for another.
func Told() bool {
	if os.Remove(named) == nil {
		told.Store(true)
	}
	return told.Load()
}

// Crash ends the process as a crash does.
func Crash() {
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

// Counted reports whether the file that Variable names exists, and if so appends one byte to it.
func Counted() bool { return Marked(".") }

// Marked is Counted with a chosen byte.
func Marked(mark string) bool {
	f, err := os.OpenFile(named, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	_, err = f.WriteString(mark)
	return err == nil
}

// Exists reports whether the program's directory has a file with that name.
func Exists(file string) bool {
	_, err := os.Stat(filepath.Join(filepath.Dir(os.Args[0]), file))
	return err == nil
}
