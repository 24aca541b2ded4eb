//go:build soak

package main

import (
	"errors"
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

func TestDiskRowsCountAndDelayFsyncs(t *testing.T) {
	o := options{only: allDiskRows, rounds: 1, length: time.Second, quietWarmUp: time.Second, quietLength: quietInterval}
	if err := errors.Join(o.setFsyncDelay("20ms"), interceptFsyncs()); err != nil {
		t.Fatal(err)
	}
	for _, row := range o.diskRows() {
		r, err := o.measureDiskRow(t.Context(), row)
		if err != nil {
			t.Fatalf("%s: %v", row.name, err)
		}
		if r.p50 < 1000*o.fsyncDelay.Seconds() || r.raftFsyncs == 0 || r.fsyncs < r.raftFsyncs {
			t.Errorf("%s: %+v; want a latency of at least one delay, and fsyncs of Raft logs", row.name, r)
		}
	}
}

func TestBadOptionsAreRejected(t *testing.T) {
	for _, delay := range []string{"", "40", "-1ms", "1h"} {
		if new(options).setFsyncDelay(delay) == nil {
			t.Errorf("the fsync delay %q was accepted", delay)
		}
	}
	if run(t.Context(), options{only: "sned 10"}) == nil {
		t.Error("an unknown row was accepted")
	}
}
