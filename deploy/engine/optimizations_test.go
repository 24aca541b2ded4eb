package engine

import (
	"context"
	"fmt"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"
)

func TestOneOptionDisablesAllRaftOptimizations(t *testing.T) {
	optional := map[string]bool{
		"runFailover": true, "repairDivergedLogs": true, "batchHeartbeats": true, "closeSilentRoutes": true, "hastenNewGroups": true,
		"watch": false, "announceCapacity": false, "awaitLearners": false,
	}
	for _, disabled := range []bool{false, true} {
		t.Run(fmt.Sprint("disabled=", disabled), func(t *testing.T) {
			t.Parallel()
			// The label tells this cluster's goroutines from those of other tests.
			pprof.Do(t.Context(), pprof.Labels("test", t.Name()), func(context.Context) {
				c, err := StartThree(Options{Dir: t.TempDir(), Keys: newKeys(t), MaxStore: 1 << 30, DisableRaftOptimizations: disabled})
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(c.Abort)
				waitReady(t, c)
			})
			wait(t, func() string {
				var dump strings.Builder
				if err := pprof.Lookup("goroutine").WriteTo(&dump, 1); err != nil {
					t.Fatal(err)
				}
				stacks := strings.Split(dump.String(), "\n\n")
				for loop, isOptional := range optional {
					runs := slices.ContainsFunc(stacks, func(s string) bool {
						return strings.Contains(s, t.Name()) && strings.Contains(s, "(*Server)."+loop+"+")
					})
					if runs == (disabled && isOptional) {
						return fmt.Sprintf("%s runs: %t", loop, runs)
					}
				}
				return ""
			})
		})
	}
}
