//go:build soak

package faults

import (
	"os/exec"
	"strings"
	"testing"

	"dms/e2e"
	"dms/e2e/overlay"
)

func TestTheModelCatchesALostWakeUp(t *testing.T) {
	flags, err := overlay.Flags(t.Context(), t.TempDir(), overlay.LostWakeUp())
	if err != nil {
		t.Fatal(err)
	}
	args := append([]string{"test", "-vet=off", "-count=1", "-run", "TestAPIModelScenarios/polls_of_a_hibernating_queue"}, flags...)
	cmd := exec.CommandContext(t.Context(), "go", append(args, "./mapping/modeltest")...)
	if cmd.Dir, err = e2e.Source(t.Context()); err != nil {
		t.Fatal(err)
	}
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "lost wake-up") {
		t.Errorf("the model must report the lost wake-up: %v\n%s", err, out)
	}
}
