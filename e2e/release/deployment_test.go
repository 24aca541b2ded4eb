//go:build soak

package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dms/e2e"
)

func TestDeploymentFiles(t *testing.T) {
	binary, err := e2e.Build(t.Context(), newFolder(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Run("default chart", func(t *testing.T) { checkDefaultChart(t, binary) })
	t.Run("long release names", func(t *testing.T) { checkLongReleaseNames(t, binary) })
	t.Run("chart values", func(t *testing.T) { checkChartValues(t, binary) })
	t.Run("keys copied by root", func(t *testing.T) { checkAsUser(t, binary) })
}

func checkAsUser(t *testing.T, binary string) {
	if os.Geteuid() != 0 {
		t.Fatal("this test switches users and needs root")
	}
	dir := newFolder(t)
	file := filepath.Join(dir, "dms.yaml")
	if err := os.WriteFile(file, []byte("keys_folder: keys\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	run(t, binary, "keys", "init", "--dir", filepath.Join(dir, "keys"))
	check := []string{"check", "--config", file, "--user", "nobody"}
	if out, err := exec.CommandContext(t.Context(), binary, check...).CombinedOutput(); err == nil || !strings.Contains(string(out), "permission denied") {
		t.Errorf("keys that only root can read: %v\n%s", err, out)
	}
	run(t, "chown", "-R", "nobody", dir)
	run(t, binary, check...)
}
