//go:build durability

package slowdisk

import (
	"os/exec"
	"strings"
	"testing"
	"time"
)

func TestEachFsyncOfAProcessIsDelayed(t *testing.T) {
	const delay, calls = 100 * time.Millisecond, 5
	var disk Disk
	disk.SetDelay(delay)
	begin := time.Now()
	// sync calls fsync once for each argument.
	p, err := disk.Launch(exec.CommandContext(t.Context(), "sync", strings.Fields(strings.Repeat(". ", calls))...), nil)
	must(t, err)
	<-p.Exited()
	if took := time.Since(begin); took < calls*delay || p.Log() != "" {
		t.Errorf("%d calls took %v, want at least %v each; output: %q", calls, took, delay, p.Log())
	}
}
