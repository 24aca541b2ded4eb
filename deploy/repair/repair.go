// Package repair keeps the replicas of a node usable. It connects package scrub to the embedded
// servers, rebuilds corrupt replicas, and resumes streams that a power cut has stalled.
package repair

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"dms/deploy/disk"
	"dms/deploy/engine"
	"dms/deploy/memory"
	"dms/deploy/scrub"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/noderpc"
)

type Options struct {
	Supervisors []*engine.Supervisor // of the embedded servers in this process; none in dms dev
	Members     noderpc.Members      // all embedded servers of the cluster
	Encrypted   bool                 // the stored files cannot be parsed
	// Disk returns the state of the disk that holds a server's data.
	Disk func(member string) disk.State
	// Go runs work in the background. The work's context must end before any stop function of the Repairer is called.
	Go  func(work func(context.Context)) (wait func())
	Log *slog.Logger
}

// Repairer repairs one node's replicas. WatchStalls and YieldCorruptRecords start before there is a quorum, StartScrub after.
type Repairer struct {
	o        Options
	scrub    atomic.Pointer[[]serverScrub] // nil until StartScrub
	suspects chan struct{}                 // a reader has found a replica that looks corrupt
	lastSkip atomic.Int64
}

// New returns a Repairer with none of its parts started.
func New(o Options) *Repairer { return &Repairer{o: o, suspects: make(chan struct{}, 1)} }

// startEach calls start for each embedded server. The caller must call stop even after an error.
func (r *Repairer) startEach(start func(*engine.Supervisor) (stop func(), err error)) (stop func(), err error) {
	var stops []func()
	stop = func() {
		for _, end := range slices.Backward(stops) {
			end()
		}
	}
	for _, one := range r.o.Supervisors {
		end, err := start(one)
		if err != nil {
			return stop, err
		}
		stops = append(stops, end)
	}
	return stop, nil
}

// A replica that catches up caches the deduplication ID of every message it copies, however old, and sweeps them only once
// per deduplication window. No option or request makes a follower sweep sooner. A restarted server loads only the IDs that
// are still valid, and the copy continues where it stopped.
// Source: nats-server v2.15.4, server/jetstream_cluster.go, processCatchupMsg; server/stream.go, rebuildDedupe.

const (
	// idLifetime is the deduplication window of most queues.
	idLifetime = 2 * time.Minute
)

// BoundCatchUps restarts a server whose catch-up has filled memory with expired deduplication IDs. Call stop even after an error.
func (r *Repairer) BoundCatchUps(guard *memory.Guard) (stop func(), err error) {
	return r.startEach(func(one *engine.Supervisor) (func(), error) {
		return r.o.Go(func(ctx context.Context) { r.boundCatchUp(ctx, one, guard) }), nil
	})
}

func (r *Repairer) boundCatchUp(ctx context.Context, one *engine.Supervisor, guard *memory.Guard) {
	var atRestart []engine.CatchUp
	for tick.Sleep(ctx, time.Second) {
		m := one.Server()
		if m == nil || !guard.UnderPressure() {
			continue
		}
		now, _, err := m.CatchUps()
		if err != nil || !restartHelps(atRestart, now, guard.Budget()) {
			continue
		}
		atRestart = now
		r.o.Log.Warn("restarting the embedded server to free expired deduplication IDs; the catch-up will continue", "member", one.Name())
		_ = one.Work(ctx, func(string) error { return nil }) // the supervisor reports failures
	}
}

// restartHelps reports whether the expired IDs copied since the last restart may take a tenth of the budget. So every restart
// needs progress, and a catch-up finishes even if the pressure has another cause.
func restartHelps(atRestart, now []engine.CatchUp, budget memory.Budget) bool {
	before := make(map[[2]string]uint64)
	for _, c := range atRestart {
		before[[2]string{c.Account, c.Stream}] = c.Copied
	}
	var ids uint64
	for _, c := range now {
		if time.Since(c.Reached) > idLifetime {
			ids += c.Copied - min(c.Copied, before[[2]string{c.Account, c.Stream}])
		}
	}
	return ids*memory.IDCost >= uint64(budget)/10
}

// A leader that cannot read a record reports it as missing. Nodes need the control records to start, and only started nodes scrub.
// Until then, a node keeps its corrupt replicas of these records from leading.

const (
	buckets    = "KV_*" // the names of streams of records
	yieldEvery = 50 * time.Millisecond
	yieldFor   = 10 * time.Minute // by then the scrubber reads all files
)

// YieldCorruptRecords reads the files of the service's own records during leader election. account is the service account's public key.
func (r *Repairer) YieldCorruptRecords(ctx context.Context, account string) error {
	if r.o.Encrypted {
		return nil
	}
	for _, one := range r.o.Supervisors {
		folders, err := filepath.Glob(scrub.StreamDir(one.Store(), scrub.Key{Account: account, Stream: buckets}))
		if err != nil {
			return err
		}
		for _, dir := range folders {
			k := scrub.Key{Account: account, Stream: filepath.Base(dir)}
			switch bad, err := scrub.Check(ctx, one.Store(), k); {
			case err != nil: // the scrubber tries again
				r.o.Log.LogAttrs(ctx, slog.LevelWarn, "failed to verify a metadata replica", slog.String("stream", k.Stream), slog.Any("err", err))
			case bad != "":
				r.o.Log.LogAttrs(ctx, slog.LevelWarn, "metadata replica is corrupt; preventing it from leading", slog.String("stream", k.Stream), slog.String("what", bad))
				r.o.Go(func(ctx context.Context) { r.yield(ctx, one, k) })
			}
		}
	}
	return nil
}

// yield steps down whenever the server leads the stream, until the scrubber takes over.
func (r *Repairer) yield(ctx context.Context, one *engine.Supervisor, k scrub.Key) {
	found := func(s serverScrub) bool {
		return s.member == one.Name() && slices.ContainsFunc(s.Findings(), func(f scrub.Finding) bool { return f.Key == k })
	}
	ctx, cancel := context.WithTimeout(ctx, yieldFor)
	defer cancel()
	for again := true; again && !slices.ContainsFunc(r.scrubbers(), found); again = tick.Sleep(ctx, yieldEvery) {
		if m := one.Server(); m != nil && m.LeadsStream(k.Account, k.Stream) {
			_ = m.StepDown(k.Account, k.Stream) // it is tried again
		}
	}
}
