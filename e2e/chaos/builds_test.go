package chaos

import (
	"os/exec"
	"slices"
	"testing"

	"dms/e2e/overlay"
)

func TestChangedBuildsDifferFromTheProduct(t *testing.T) {
	root, err := linkGoRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOROOT", root)
	for _, name := range []string{shipped, unsynced, deaf, skewed, crashing, stuck, restless} {
		flags, err := overlay.Flags(t.Context(), t.TempDir(), changes(name))
		if changed := len(flags) > 0; err != nil || changed != (name != shipped) {
			t.Errorf("the %s build has the flags %q, %v", name, flags, err)
		}
		list := exec.CommandContext(t.Context(), "go", slices.Concat([]string{"list"}, flags, []string{"time"})...)
		if out, err := list.CombinedOutput(); err != nil {
			t.Errorf("the go command rejects the overlay of the %s build: %v\n%s", name, err, out)
		}
	}
}
