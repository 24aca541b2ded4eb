//go:build soak

package backup_test

import (
	"flag"
	"maps"
	"testing"
)

var seeds = flag.Uint64("backup.seeds", 8, "number of seeds in TestBackupOfManyRandomHistories")

func TestBackupOfManyRandomHistories(t *testing.T) {
	cases := make(map[string]func(*world))
	for seed := range *seeds {
		maps.Copy(cases, randomCases(seed))
	}
	runInWorlds(t, cases)
}
