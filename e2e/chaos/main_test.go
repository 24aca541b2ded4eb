//go:build durability || soak || chaos

package chaos

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	loadFor  = flag.Duration("chaos.for", 0, "a long run under all faults; 0 is none")
	seed     = flag.Uint64("chaos.seed", 0, "repeats the choices of an earlier run; 0 takes a new seed")
	rate     = flag.Int("chaos.rate", 300, "messages offered a second in a long run")
	only     = flag.String("chaos.only", "", "faults of a long run by name, separated by commas; empty is all")
	section  = flag.Duration("chaos.section", 10*time.Second, "least time of each fault of a long run, with load before and after it")
	nodes    = flag.Int("chaos.nodes", 3, "nodes of a long run; with more than three, some of them leave and others come")
	zones    = flag.Bool("chaos.zones", false, "the nodes of a long run lie in three zones, of which one loses its power now and then")
	diskSize = flag.Int64("chaos.disk", 8<<30, "bytes of each node's disk in a long run; the files are sparse")
	keep     = flag.String("chaos.keep", "", "keep histories and logs in this folder")
	booked   = flag.Bool("chaos.book", false, "write the long run into the ledger")
)

// TestMain runs the tests in namespaces of their own, which needs root.
func TestMain(m *testing.M) {
	flag.BoolVar(&optimized, "chaos.optimizations", true, "false runs all nodes with cluster.disable_raft_optimizations")
	flag.Parse()
	size, zoned = *nodes, *zones
	os.Exit(mainCode(m))
}

func mainCode(m *testing.M) int {
	code, err := 1, error(nil)
	if os.Getenv(insideVariable) == "" {
		code, err = enter(builds())
	} else if err = furnish(); err == nil {
		code = m.Run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	return code
}

// flags are those of a long run that its ledger row needs beside its time and seed.
func flags() string {
	all := fmt.Sprintf("-chaos.rate=%d -chaos.section=%v", *rate, *section)
	if *only != "" {
		all += " -chaos.only=" + *only
	}
	if *nodes != 3 {
		all += fmt.Sprintf(" -chaos.nodes=%d", *nodes)
	}
	if !optimized {
		all += " -chaos.optimizations=false"
	}
	if *zones {
		all += " -chaos.zones"
	}
	return all
}

// builds are those that the tests need; that with a wrong clock takes long to make.
func builds() []string {
	needed := []string{shipped, unsynced, deaf, stuck}
	for name, faults := range map[string][]string{skewed: {"N22"}, crashing: {"N25", "N26"}, restless: {"N43"}} {
		asked := func(fault string) bool { return slices.Contains(strings.Split(*only, ","), fault) }
		if *loadFor > 0 && (*only == "" || slices.ContainsFunc(faults, asked)) {
			needed = append(needed, name)
		}
	}
	return needed
}

// folder is where a test keeps histories and logs. Those of a run that has failed stay: nobody can repeat its timing.
func folder(t *testing.T) string {
	t.Helper()
	if *keep == "" {
		dir, err := os.MkdirTemp("", "dms-chaos-run-")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("logs and histories are in %s", dir)
			} else if err := os.RemoveAll(dir); err != nil {
				t.Error(err)
			}
		})
		return dir
	}
	if err := os.MkdirAll(*keep, 0o700); err != nil {
		t.Fatal(err)
	}
	return *keep
}
