//go:build durability

package upgrade

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/e2e"
	"dms/e2e/cluster"
	"dms/e2e/overlay"
	"dms/e2e/overlay/planted"
	"dms/e2e/slowdisk"
	"dms/e2e/workload"
)

// A coordinator may deliver before it has journaled the lease. Slow disks widen the time in which a successor could miss such
// a lease. The history has no fault window, so every second lease of a message is a violation.
func TestNoMessageIsLeasedTwiceOnSlowDisks(t *testing.T) {
	if out := handOverOnSlowDisks(t, nil); !out.OK() || out.Stored == 0 {
		t.Error("the history is empty or has violations")
	}
}

func TestLeasesLostInHandoversAreFound(t *testing.T) {
	if out := handOverOnSlowDisks(t, overlay.AbruptHandovers()); !slices.Contains(out.Violated(), "K6") {
		t.Errorf("the violated checks are %v, want K6 (two live leases) among them", out.Violated())
	}
}

// handOverOnSlowDisks upgrades a cluster under load to a build with these faults, forces handovers, and checks the history.
func handOverOnSlowDisks(t *testing.T, faults []overlay.Change) *workload.Outcome {
	const loadPerStep, finalRisky = 3 * time.Second, 20
	dir := t.TempDir()
	flags, err := overlay.Flags(t.Context(), dir, append(overlay.RiskyHandovers(), faults...))
	must(t, err)
	restless, err := e2e.Build(t.Context(), dir, flags...)
	must(t, err)

	var disk slowdisk.Disk
	handovers := filepath.Join(dir, "handovers")
	c := startClusterWith(t, cluster.Options{Binary: released[lastRelease], Launch: func(_ int, cmd *exec.Cmd) (*e2e.Process, error) {
		cmd.Env = []string{planted.Variable + "=" + handovers}
		return disk.Launch(cmd, os.Stderr)
	}})
	w, err := workload.New(workload.Plan{Seed: 1, Patience: time.Minute, Drain: 3 * time.Minute}, filepath.Join(dir, "history.jsonl"))
	must(t, err)
	defer w.Close()
	for i, n := range c.Nodes {
		w.Place(i, "http://"+n.Address)
	}
	// Prompt acknowledgements lead a coordinator to deliver ahead of the journal. Held messages show a lost lease, because
	// other consumers are waiting.
	quiet := workload.Steady{Queues: 3, Producers: 1, Consumers: 4, Every: 700 * time.Millisecond, Hold: 3 * time.Second, Prompt: .6}
	busy := workload.Steady{Queues: 1, Producers: 6, Consumers: 8, Every: 250 * time.Millisecond, Hold: time.Second, Prompt: .6}
	for i, s := range []workload.Steady{quiet, busy} {
		p := c.Projects[i]
		w.Admit(p.ID, p.Token, fmt.Sprintf("tenant%d-marked", i+1))
		_, err := w.AddSteady(t.Context(), i, s)
		must(t, err)
		_, err = w.AddSteadySQS(t.Context(), i, p.Key, c.Secret, false, s)
		must(t, err)
	}
	speedUp := slowDownInTurns(t.Context(), &disk)
	defer speedUp()
	stop := w.StartSteady(t.Context())
	defer stop()

	// force lets upgraded nodes hand their queues over for a step's time, and until enough handovers began with an unsaved lease.
	force := func(want int) (all, risky int) {
		must(t, os.WriteFile(handovers, nil, 0o600))
		workload.Pause(t.Context(), loadPerStep)
		must(t, await(t.Context(), 3*time.Minute, func() error {
			done, err := os.ReadFile(handovers)
			if all, risky = len(done), strings.Count(string(done), overlay.RiskyMark); err == nil && risky < want {
				err = fmt.Errorf("%d handovers began with an unsaved lease, want %d", risky, want)
			}
			return err
		}))
		must(t, os.Remove(handovers))
		return all, risky
	}
	// A queue that reaches a node of the release stays there, so only the last step is sure to have forced handovers.
	for node, want := range []int{0, 0, finalRisky} {
		workload.Pause(t.Context(), loadPerStep)
		must(t, c.Replace(t.Context(), node, restless))
		all, risky := force(want)
		t.Logf("%d nodes upgraded, %d forced handovers, %d of them with an unsaved lease", node+1, all, risky)
	}
	stop()
	speedUp()
	out, err := w.Finish(t.Context(), nil)
	must(t, err)
	t.Logf("\n%v", out)
	return out
}

// slowDownInTurns delays the disk's fsyncs in every second period. A coordinator delivers ahead of the journal only after a fast
// write, so a disk that is always slow would put no lease at risk. The result ends the delays, and may be called again.
func slowDownInTurns(ctx context.Context, disk *slowdisk.Disk) (stop func()) {
	const fsync, period = 40 * time.Millisecond, 500 * time.Millisecond
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			disk.SetDelay(fsync)
			workload.Pause(ctx, period)
			disk.SetDelay(0)
			workload.Pause(ctx, period)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}
