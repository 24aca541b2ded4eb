//go:build soak

package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestEveryRowCanBeMeasured runs all of the bench in its shortest form. It says
// nothing about speed.
func TestEveryRowCanBeMeasured(t *testing.T) {
	o := options{
		rounds: 1, length: 500 * time.Millisecond, backlog: 200, wakes: 5, polls: 20, groups: 10, parked: time.Second,
	}
	if err := run(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	o.encrypted, o.only, o.profile = true, "send 10", filepath.Join(t.TempDir(), "cpu")
	if err := run(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(o.profile + ".send-10.1"); err != nil || info.Size() == 0 {
		t.Errorf("the profile is missing or empty: %v", err)
	}
}
