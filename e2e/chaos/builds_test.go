package chaos

import (
	"testing"

	"dms/e2e/overlay"
)

func TestChangedBuildsDifferFromTheProduct(t *testing.T) {
	for _, name := range []string{shipped, unsynced, deaf, skewed, crashing, stuck, restless} {
		flags, err := overlay.Flags(t.Context(), t.TempDir(), changes(name))
		if changed := len(flags) > 0; err != nil || changed != (name != shipped) {
			t.Errorf("the %s build has the flags %q, %v", name, flags, err)
		}
	}
}
