package quota

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"dms/mapping/schema"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// The estimate in project.go can only admit a write. If it leaves no room, the node measures the usage.

const (
	// A measurement sends one request for each stream, to workers that all projects share. The next one waits pauseFactor times
	// as long as those requests took, and at least pausePerStream for each, but at most usageLag.
	pauseFactor    = 4
	pausePerStream = 2 * time.Millisecond
	// pressedFor is how long space counts as tight after a write has found no room.
	pressedFor     = 4 * time.Second
	largestStreams = 5
)

// measurement is a project's storage usage according to the leaders of its streams. It includes every write and every
// deletion that was confirmed before it began.
type measurement struct {
	bytes   int64
	pause   time.Duration // until the next measurement
	largest []StreamSize  // the largest streams, in descending order

	// reclaimed means that the coordinators were first asked to delete consumed messages, and freeing that some may have any.
	reclaimed, freeing bool

	began, ended time.Time
}

// current reports whether a rejection may still rely on the measurement. It never does for longer than usageLag, which is less
// than a send waits after storage was freed, nor after pressedFor, when the coordinators stop announcing freeable space.
func (m measurement) current() bool {
	reuse := recentSlot + m.ended.Sub(m.began) + m.pause
	return m.reclaimed && time.Since(m.ended) < min(reuse, usageLag) && time.Since(m.began) < pressedFor
}

// measure updates q.measured with a measurement that began after the given time. Concurrent calls share one. With reclaim,
// the coordinators on all nodes first start to delete consumed messages.
func (q *Project) measure(ctx context.Context, after time.Time, reclaim bool) error {
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	if err := q.reading.Take(ctx); err != nil {
		return err
	}
	defer q.reading.End()
	last := q.lastMeasurement()
	if last.began.After(after) && (last.reclaimed || !reclaim) {
		return nil
	}
	if !tick.Sleep(ctx, time.Until(last.ended.Add(last.pause))) {
		return context.Cause(ctx)
	}
	m := measurement{began: time.Now(), reclaimed: reclaim}
	m.freeing = reclaim && q.config.Node.ReclaimOnAll(ctx, q.config.ID)
	q.mu.Lock()
	included := q.since - q.inFlight
	q.mu.Unlock()
	if err := q.sumStreams(ctx, &m); err != nil {
		return err
	}
	m.ended = time.Now()
	q.mu.Lock()
	q.measured, q.used, q.since, q.refreshed = m, m.bytes, q.since-included, m.ended
	q.floor, q.floorUntil = m.bytes, m.ended.Add(usageLag)
	q.mu.Unlock()
	q.config.Node.AnnounceUsage(q.config.ID, m.bytes)
	return nil
}

func (q *Project) sumStreams(ctx context.Context, m *measurement) error {
	began := time.Now()
	names, err := q.config.Account.Names(ctx, ">")
	if err != nil {
		return err
	}
	infos, err := q.config.Account.Infos(ctx, slices.DeleteFunc(names, func(name string) bool { return !schema.CountsTowardsQuota(name) }))
	if err != nil {
		return err
	}
	slices.SortFunc(infos, func(a, b *jetstream.StreamInfo) int { return cmp.Compare(b.State.Bytes, a.State.Bytes) })
	for i, info := range infos {
		if m.bytes += int64(info.State.Bytes); i < largestStreams && info.State.Bytes > 0 {
			m.largest = append(m.largest, StreamSize{info.Config.Name, int64(info.State.Bytes)})
		}
	}
	m.pause = min(max(pauseFactor*time.Since(began), time.Duration(len(infos))*pausePerStream), usageLag)
	return nil
}

// Measure returns the project's usage according to the leaders of its streams, and its quota. Unlike the measurements for writes, it is
// neither shared nor paced, so the caller must limit how often it calls.
func (q *Project) Measure(ctx context.Context) (used, limit int64, err error) {
	var m measurement
	if err := q.sumStreams(ctx, &m); err != nil {
		return 0, 0, err
	}
	project, err := q.config.Node.Project(ctx, q.config.ID)
	return m.bytes, project.Limits.StoredBytes, err
}

// RaiseEstimate raises this node's estimate to another node's measurement. That node takes a new share of the free
// quota after each measurement, so the shares of the others must shrink.
func (q *Project) RaiseEstimate(bytes int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.used, q.floor, q.floorUntil = max(q.used, bytes), bytes, time.Now().Add(usageLag)
}

func (q *Project) lastMeasurement() measurement {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.measured
}

type StreamSize struct {
	Name  string
	Bytes int64
}

// LargestStreams returns the streams that used the most storage at the last measurement, largest first.
func (q *Project) LargestStreams() []StreamSize { return q.lastMeasurement().largest }

// Press makes Pressure report that space is tight for the next few seconds, however little of the quota is used.
func (q *Project) Press() { q.pressedUntil.Store(new(time.Now().Add(pressedFor))) }

// Pressed reports whether a write has recently found no room. It takes no lock.
func (q *Project) Pressed() bool {
	until := q.pressedUntil.Load()
	return until != nil && time.Now().Before(*until)
}

// replicaUsageTimeout limits how long a send waits for nodes to report their storage usage.
const replicaUsageTimeout = 300 * time.Millisecond

// replicaUsage caches a project's usage on its largest replicas, for when JetStream's account usage may be too low.
type replicaUsage struct {
	project *Project

	mu     sync.Mutex // held while the nodes are queried for their usage, so that concurrent sends share one query
	stored int64
	until  time.Time // when the cached storage usage expires
}

// mayMissReplica reports whether a project may use significantly more than a third of all, JetStream's total for three replicas. That omits
// a node that is down, and includes the low usage of one that is catching up. If every node has all replicas, either case shows as a
// difference from own, the local usage. limit is the quota.
func mayMissReplica(all, own, limit int64, nodes int) bool {
	differs := all/schema.Replicas - own
	return all/(schema.Replicas-1) > limit/2 && (nodes > schema.Replicas || max(differs, -differs) > limit/16)
}

// get returns the usage that the nodes report. Failures are cached too, so that sends do not wait for a timeout each time.
func (f *replicaUsage) get() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Now().Before(f.until) {
		return f.stored
	}
	ctx, cancel := context.WithTimeout(f.project.base, replicaUsageTimeout)
	defer cancel()
	stored, err := f.project.config.Node.MaxUsage(ctx, f.project.config.ID)
	if err != nil {
		f.project.config.Log.LogAttrs(ctx, slog.LevelDebug, "too few nodes reported their storage usage", slog.Any("err", err))
	}
	f.stored, f.until = stored, time.Now().Add(usageRefreshAge)
	return stored
}

// usageLag is the maximum time until JetStream's reported storage usage includes a message that was just stored.
const usageLag = 2 * time.Second

// recentSlot is the width of the time buckets in which recently sent bytes are counted.
const recentSlot = usageLag / 8

// recentBytes counts what this node has sent during the last usageLag, which JetStream's report may not include yet.
type recentBytes struct {
	slots [usageLag/recentSlot + 1]int64
	last  int64 // index of the latest time bucket: the time since the Unix epoch divided by recentSlot
}

func (r *recentBytes) advance(now time.Time) {
	at := now.UnixNano() / int64(recentSlot)
	for range min(at-r.last, int64(len(r.slots))) {
		r.last++
		r.slots[r.last%int64(len(r.slots))] = 0
	}
	r.last = max(r.last, at)
}

func (r *recentBytes) add(now time.Time, size int64) {
	r.advance(now)
	r.slots[r.last%int64(len(r.slots))] += size
}

func (r *recentBytes) sum(now time.Time) (all int64) {
	r.advance(now)
	for _, size := range r.slots {
		all += size
	}
	return all
}
