//go:build durability

package upgrade

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dms/e2e"
)

const useSameVersion = "use the dms program of the nodes' version"

// The location of a 0.7.0 follower is continued and encrypted, and that release then leaves it alone.
func TestAFollowerEncryptsTheLocationOfPlainBackups(t *testing.T) {
	t.Parallel()
	old, folder, location := released[plainRelease], t.TempDir(), t.TempDir()
	p, keys := startDev(t, old, folder), filepath.Join(folder, "keys")
	c := firstCustomer(t, p)
	orders := "/queues/" + c.create("/queues", `{"name":"orders","queue_mode":"FIFO"}`)
	billing := c.group(orders, "billing")
	follow := func() []string {
		return []string{"backup", "--follow", "1s", "--to", location, "--url", p.Env.Endpoint, "--keys", keys}
	}
	followUntil := func(program, logged string) {
		follower, err := e2e.Launch(exec.Command(program, follow()...), t.Output())
		must(t, err)
		defer func() { must(t, follower.Kill()) }()
		must(t, await(t.Context(), waitLimit, func() error {
			out, err := exec.CommandContext(t.Context(), present, "restore", "--verify", "--list", "--from", location).CombinedOutput()
			if text := string(out) + follower.Log(); err != nil || !strings.Contains(text, "queue orders") || !strings.Contains(text, logged) {
				return fmt.Errorf("%v: %s", err, text)
			}
			return nil
		}))
	}
	c.send(orders, "", "before")
	followUntil(old, "not encrypted")
	c.send(orders, "", "after")
	followUntil(present, "not signed with the keys of this cluster") // 0.7.0 rejects a credential that names a version
	must(t, p.Stop(t.Context()))
	p = startDev(t, present, folder)
	if out, err := exec.CommandContext(t.Context(), old, follow()...).CombinedOutput(); err == nil || !strings.Contains(string(out), useSameVersion) {
		t.Errorf("the follower of 0.7.0 at an upgraded node: %v: %s", err, out)
	}
	followUntil(present, "are encrypted")
	for _, args := range [][]string{follow(), {"restore", "--verify", "--from", location}} {
		if out, err := exec.CommandContext(t.Context(), old, args...).CombinedOutput(); err == nil || !strings.Contains(string(out), "has format 7") {
			t.Errorf("dms %s of 0.7.0: %v: %s", args[0], err, out)
		}
	}

	folder = t.TempDir()
	p = startDev(t, present, folder)
	runCLI(t, present, p, folder, "restore", "--from", location, "--backup-keys", keys)
	firstCustomer(t, p).expect(true, billing+"/messages"+usual, "before", "after")
}
