//go:build compat

package clients

import (
	"os/exec"
	"testing"
)

func TestRustSDK(t *testing.T) {
	t.Parallel()
	// Cargo runs outside the isolated environment, because it needs its registry.
	if out, err := exec.CommandContext(t.Context(), "../../.ci/cargo", "build", "--quiet").CombinedOutput(); err != nil {
		t.Fatalf("build the application: %v\n%s", err, out)
	}
	program := beside(t, "rust", "target", "debug", "application")
	s := startService(t, nil)
	s.run(t, []string{program, "features"})
	s.survivesFailovers(t, application{program: []string{program}})
}
