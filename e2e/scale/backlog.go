package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"dms/cmd/dms/load"
	"dms/e2e/cluster"
)

const (
	// patience limits every wait without progress. A run takes hours and must survive a slow machine.
	patience      = 15 * time.Minute
	progressEvery = 30 * time.Second
)

// backlogRun measures a cluster with a large backlog.
type backlogRun struct {
	scaled
	o      options
	state  *backlogState
	tokens sync.Mutex   // guards the projects' tokens
	moved  atomic.Int64 // messages sent or consumed in this phase
}

// measureBacklog runs the chosen phases and prints a report.
func measureBacklog(ctx context.Context, o options) (err error) {
	if o.queues < 1 || o.backlog < o.queues || o.sample < 1 {
		return errors.New("-queues and -sample must be positive, and -backlog at least as large as -queues")
	}
	if o.body < minBody || o.body > maxBody {
		return fmt.Errorf("-body is %d; it must be between %d and %d bytes", o.body, minBody, maxBody)
	}
	chosen, err := parsePhases(o.phases)
	if err != nil {
		return err
	}
	if o.folder == "" {
		if o.folder, err = os.MkdirTemp("", "dms-backlog-"); err != nil {
			return err
		}
		defer os.RemoveAll(o.folder) //nolint:errcheck // temporary data
	}
	if o.folder, err = filepath.Abs(o.folder); err != nil {
		return err
	}
	o.sample = max(min(o.sample, o.backlog/30), 1)
	r := &backlogRun{o: o}
	if r.state, err = loadState(o); err != nil {
		return err
	}
	fmt.Printf("Plan: %s PHASES=%s\n", r.state.Plan, o.phases)
	if err := checkDisk(o.folder, o.backlog+4*o.sample, o.body); err != nil {
		return err
	}
	projects := max(o.queues/perProject+1, 2) // with one queue, the short one belongs to another project
	fullest := min(o.backlog, (o.queues/projects+1)*(o.backlog/o.queues+1)) + 4*o.sample
	// The quota is twice what a project stores, disk.limit is at least twice all quotas, and disk.keep_free is 64 MiB.
	// Only checkDisk therefore limits the size of a run.
	r.Cluster, err = cluster.Start(ctx, cluster.Options{
		Folder: o.folder, Nodes: o.nodes, Network: "127.78.0", Projects: projects, Queues: perProject, SleepAfter: o.sleep,
		Stored: 2*fullest*o.body.onDisk() + 4<<30, MemoryBudget: o.memory << 20, StartLimit: 12 * time.Hour, Profiles: true,
	})
	if err != nil {
		return err
	}
	defer r.Close()
	for _, p := range r.remainingPhases(chosen) {
		if err := r.runPhase(ctx, p); err != nil {
			return errors.Join(fmt.Errorf("%s: %w", p.name, err), r.state.save(), r.state.report())
		}
	}
	return r.state.report()
}

// runPhase runs a phase, verifies the queues and saves the result.
func (r *backlogRun) runPhase(ctx context.Context, p phase) error {
	r.moved.Store(0)
	defer r.showProgress(ctx, p.name)()
	if err := r.resetPeaks(); err != nil {
		return err
	}
	text, err := p.run(ctx)
	if err != nil {
		return err
	}
	if err := r.verify(ctx, 0); err != nil {
		return fmt.Errorf("%s, but: %w", text, err)
	}
	result := phaseResult{Name: p.name, Text: text, Budget: r.o.memory}
	if result.Peaks, err = r.peaks(); err != nil {
		return err
	}
	result.print()
	r.state.Results = append(r.state.Results, result)
	return r.state.save()
}

func (r *backlogRun) showProgress(ctx context.Context, name string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	begin := time.Now()
	go func() {
		for pause(ctx, progressEvery) == nil {
			all, _ := diskUsage(r.o.folder)
			fmt.Fprintf(os.Stderr, "  %s: %v, %d messages, %d MiB on disk\n", name, time.Since(begin).Round(time.Second), r.moved.Load(), all>>20)
		}
	}()
	return cancel
}

func (r *backlogRun) crash(ctx context.Context) (string, error) {
	took, err := r.RestartAll(ctx)
	return fmt.Sprintf("ready after %.1f s", took.Seconds()), err
}

// rebuild deletes one node's data, and waits until all replicas are complete again. The node may be ready earlier.
func (r *backlogRun) rebuild(ctx context.Context) (string, error) {
	if r.o.measureRest {
		r.tellIdle(ctx, "at rest", r.o)
	}
	_, before := diskUsage(r.o.folder)
	r.state.BlockBytes = max(r.state.BlockBytes, before)
	node := len(r.Nodes) - 1
	if err := errors.Join(r.state.save(), r.LoseDisk(node)); err != nil {
		return "", err
	}
	begin := time.Now()
	ready, err := r.Run(ctx)
	if err != nil {
		return "", err
	}
	want := r.state.BlockBytes - r.state.BlockBytes/10_000 // replicas need not have identical files
	if err := r.awaitBlocks(ctx, func(size int64) bool { return size >= want }); err != nil {
		return "", fmt.Errorf("waiting for %d bytes: %w", want, err)
	}
	text := fmt.Sprintf("ready after %.1f s, rebuilt after %.1f s", ready.Seconds(), time.Since(begin).Seconds())
	return text, r.verify(ctx, node)
}

// awaitBlocks waits for the size of all message files, for as long as it keeps changing.
func (r *backlogRun) awaitBlocks(ctx context.Context, reached func(size int64) bool) error {
	var last int64
	for changed := time.Now(); time.Since(changed) < patience; {
		begin := time.Now()
		_, size := diskUsage(r.o.folder)
		if reached(size) {
			return nil
		}
		if size != last {
			last, changed = size, time.Now()
		}
		if err := errors.Join(r.checkRunning(), pause(ctx, max(time.Second, 20*time.Since(begin)))); err != nil {
			return err
		}
	}
	return fmt.Errorf("the message files have had %d bytes for %v", last, patience)
}

// purge empties the backlog, and times sends to the short queue until the disk space is free.
func (r *backlogRun) purge(ctx context.Context) (string, error) {
	_, full := diskUsage(r.o.folder)
	r.state.BlockBytes = max(r.state.BlockBytes, full)
	var took, freed time.Duration
	others, err := r.whileSending(ctx, func() (err error) {
		begin := time.Now()
		took, err = load.Each(ctx, r.o.queues, 4, func(ctx context.Context, i int) error {
			q := r.state.Queues[i]
			q.Stored, q.Unconfirmed = 0, 0
			return r.call(ctx, 0, q, request{path: q.Path + "/purge", body: `{"source":"queue"}`}, nil)
		})
		if err == nil {
			err = r.awaitBlocks(ctx, func(size int64) bool {
				_, kept := streamUsage(r.o.folder, r.state.short().stream())
				return size-kept <= r.state.BlockBytes/100+int64(replicas*r.o.body.onDisk()*r.o.queues)
			})
		}
		freed = time.Since(begin)
		return err
	})
	return fmt.Sprintf("took %.1f s, space free after %.1f s; %s", took.Seconds(), freed.Seconds(), others), err
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return context.Cause(ctx)
}
