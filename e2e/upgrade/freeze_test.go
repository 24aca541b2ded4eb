//go:build durability

package upgrade

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Neither the nodes nor the CLI of 0.5.0 can ignore a freeze or a hold.
func TestAnOlderReleaseCannotIgnoreFreezesAndHolds(t *testing.T) {
	t.Parallel()
	old := released[deliveryRelease]
	c := startCluster(t, old, nil)
	project, plain := c.Projects[1].ID, c.Projects[2].ID
	url := func() string { return "http://" + c.Nodes[0].Address }
	// run expects success if failure is empty.
	run := func(program, failure string, args ...string) {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), program, append(args, "--url", url(), "--keys", c.KeysFolder())...).CombinedOutput()
		if (err == nil) != (failure == "") || !strings.Contains(string(out), failure) {
			t.Fatalf("dms %s: %v: %s; want the failure %q", args, err, out, failure)
		}
	}
	operate := func(verb string, status int, text string) {
		t.Helper()
		a, err := c.At(0, 0).Do(t.Context(), "POST", "/admin/v1/projects/"+project+"/"+verb, "")
		if err != nil || a.Status != status || !strings.Contains(string(a.Body), text) {
			t.Fatalf("%s: %v, %v; want %d with %q", verb, a, err, status, text)
		}
	}
	fresh := func() string { return filepath.Join(t.TempDir(), "backup") }
	saved, ofFrozen := fresh(), fresh()
	hold := []string{"restore", "--from", saved, "--hold"}

	run(old, "", "backup", "--to", saved, "--project", project)
	run(present, "upgraded and running", hold...)
	restartWith(t, c, present, stopAll)
	operate("freeze", http.StatusOK, `"frozen":true`)
	run(old, "newer version of dms", "backup", "--to", fresh(), "--project", project)
	run(old, "", "backup", "--to", fresh(), "--project", plain)
	run(old, "frozen", "restore", "--from", saved)
	run(present, "", "backup", "--unencrypted", "--to", ofFrozen, "--project", project)
	run(old, "has format 6", "restore", "--from", ofFrozen)
	operate("unfreeze", http.StatusOK, "")

	run(present, "", hold...)
	run(old, "newer version of dms", "backup", "--to", fresh(), "--project", project)
	run(old, "", "restore", "--from", saved)
	operate("unfreeze", http.StatusOK, `"held":true`) // the old CLI has not ended the hold
	operate("activate", http.StatusOK, "")
	run(old, "", "backup", "--to", fresh())
}
