//go:build durability

package upgrade

import (
	"os/exec"
	"strings"
	"testing"
)

// Backups and restores fail with a clear error, and change nothing, unless the program and the nodes have the same version.
func TestBackupsNeedTheProgramOfTheNodesVersion(t *testing.T) {
	t.Parallel()
	old, saved, unencrypted := released[lastRelease], t.TempDir(), t.TempDir()
	c := startCluster(t, old, nil)
	// run expects success if failure is empty.
	run := func(program, failure string, args ...string) {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), program, append(args, "--url", "http://"+c.Nodes[0].Address, "--keys", c.KeysFolder())...).CombinedOutput()
		if (err == nil) != (failure == "") || !strings.Contains(string(out), failure) {
			t.Fatalf("dms %s: %v: %s; want the failure %q", args, err, out, failure)
		}
	}
	run(old, "", "backup", "--to", saved, "--project", c.Projects[1].ID)
	run(present, useSameVersion, "backup", "--to", t.TempDir())
	run(present, useSameVersion, "restore", "--from", saved)

	restartWith(t, c, present, stopAll)
	run(old, useSameVersion, "backup", "--to", t.TempDir())
	run(old, useSameVersion, "restore", "--from", saved)
	run(present, "", "restore", "--from", saved)
	run(present, "", "backup", "--unencrypted", "--to", unencrypted)
	run(old, useSameVersion, "restore", "--from", unencrypted)
}
