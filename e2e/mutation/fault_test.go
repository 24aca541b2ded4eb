package mutation

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"dms/e2e/overlay"
)

// A fault is a small mistake in the product that breaks one guarantee.
type fault struct {
	name  string
	patch patch
	test  string // must fail; it may name a subtest, as in -test.run
	want  string // is part of the failure message, which tells the fault from a broken environment
	flags string // of the test binary, separated by spaces
}

// untilFailure repeats a test that catches its fault only in a race. A single run usually does.
const untilFailure = "-test.count=5 -test.failfast"

// function returns the name of the test without its subtest.
func (f fault) function() string {
	name, _, _ := strings.Cut(f.test, "/")
	return name
}

func faults() []fault {
	return slices.Concat(durabilityFaults(), sendingFaults(), deliveryFaults(), progressFaults(), orderingFaults(), deadLetterFaults(),
		sqsFaults(), failoverFaults(), queueFaults())
}

// controls plant their own faults, and pass if the checks find them. A guarantee that lists one needs no other fault.
var controls = []string{"TestAServiceThatDoesNotSyncLoses", "TestLeasesLostInHandoversAreFound", "TestTheModelCatchesALostWakeUp"}

// A patch returns a change that has no effect unless the Go expression active is true. It keeps the text that it looks for, so
// several patches can share a place.
type patch func(active string) overlay.Change

// insert runs statements before the statement that begins with place.
func insert(file, place, statements string) patch {
	return func(active string) overlay.Change {
		return overlay.Before(file, place, fmt.Sprintf("if %s { %s }", active, statements))
	}
}

// swap replaces a boolean expression.
func swap(file, right, wrong string) patch {
	return func(active string) overlay.Change {
		return overlay.Change{File: file, Old: right, New: fmt.Sprintf("(%[1]s && (%s) || !%[1]s && (%[3]s))", active, wrong, right)}
	}
}

// overlayFlags returns the compiler's flags for a build with all faults.
func overlayFlags(t *testing.T) []string {
	t.Helper()
	var changes []overlay.Change
	for _, f := range faults() {
		changes = append(changes, f.patch(fmt.Sprintf("planted.Fault(%q)", f.name)))
	}
	flags, err := overlay.Flags(t.Context(), t.TempDir(), changes)
	if err != nil {
		t.Fatal(err)
	}
	return flags
}
