// Package enginetest runs a real cluster of three embedded NATS servers for tests. Tests create their own streams.
package enginetest

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"testing"
)

// Main is the TestMain of a package whose tests share a cluster. Each test must use its own projects; see NewProject.
func Main(m *testing.M, shared **Cluster) { MainSized(m, shared, maxStore) }

// MainSized is like Main, but sets each server's storage limit in bytes.
func MainSized(m *testing.M, shared **Cluster, bytes int64) {
	c, err := OpenSized(bytes, false)
	if err != nil {
		fmt.Fprintln(os.Stderr, "cannot start the engine:", err)
		os.Exit(1)
	}
	*shared = c
	code := m.Run()
	c.Stop()
	os.Exit(code)
}

// RunBeside sets the test parallelism unless -test.parallel was given, because cluster tests mostly wait. Call it first in TestMain.
func RunBeside(n int) {
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })
	if !given {
		if err := flag.Set("test.parallel", strconv.Itoa(n)); err != nil {
			panic(err) // the flag is missing only outside a test binary
		}
	}
}
