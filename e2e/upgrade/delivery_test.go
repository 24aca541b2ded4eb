//go:build durability

package upgrade

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The last release would ignore a delivery policy, so neither its nodes nor its command line may handle one.
func TestTheLastReleaseRefusesDeliveryPolicies(t *testing.T) {
	t.Parallel()
	folder, oldFolder, backup := t.TempDir(), t.TempDir(), t.TempDir()
	p, old := startDev(t, present, folder), startDev(t, released[lastRelease], oldFolder)
	firstCustomer(t, p).call(nil, "POST", "/definitions", `{"queues":[{"name":"orders","groups":[{"name":"g","delivery":{"paused":true}}]}]}`)
	runCLI(t, present, p, folder, "backup", "--to", backup)

	for _, c := range []struct {
		program, url, folder, want string
		args                       []string
	}{
		{released[lastRelease], p.Env.Endpoint, folder, "newer version of dms", []string{"backup", "--to", t.TempDir()}},
		{released[lastRelease], old.Env.Endpoint, oldFolder, "has format 5", []string{"restore", "--from", backup}},
		{present, old.Env.Endpoint, oldFolder, "all nodes are upgraded", []string{"restore", "--from", backup}},
	} {
		args := append(c.args, "--url", c.url, "--keys", filepath.Join(c.folder, "keys"))
		if out, err := exec.CommandContext(t.Context(), c.program, args...).CombinedOutput(); err == nil || !strings.Contains(string(out), c.want) {
			t.Errorf("dms %s: %v: %s; want an error with %q", c.args, err, out, c.want)
		}
	}
}
