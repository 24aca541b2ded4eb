package leader

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/domain"
	"dms/monitor/history"
	"dms/monitor/sample"
	"dms/monitor/webhook"
	"dms/tenancy"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/kv"
)

// Options configure a Watch. Only Alertmanager, Begin, Unreadable and Now may be missing.
type Options struct {
	Node         string // names this node in the lease
	Records      Records
	Journal      Journal
	History      *history.History
	Collector    Collector
	Sender       *webhook.Sender
	Keys         []seal.Key    // newest first, the same on all nodes
	Alertmanager *Alertmanager // also gets all alarms that fire
	SampleEvery  time.Duration // 10 s in production
	LeaseEvery   time.Duration // between renewals of the lease; 3 s in production
	MaxAlarms    int           // rules of one project
	// AlarmQuota, if set, returns a project's own limit of rules, or 0 for MaxAlarms. It must not block.
	AlarmQuota func(tenancy.ProjectID) int
	// Groups, if set, gives a new alarm the names of its queue and group without waiting for a sample.
	Groups Groups
	// Suspended, if set, reports whether a project is frozen or held. Its notifications then wait. It must not block.
	Suspended func(tenancy.ProjectID) (frozen, held bool)
	// Begin is closed when this node may watch. Nil means at once.
	Begin <-chan struct{}
	// Unreadable lists alarms that cannot be read.
	Unreadable *stored.Unreadable
	Log        *slog.Logger
	Now        func() time.Time // nil is time.Now
}

func (o Options) check() error {
	switch {
	case o.Node == "" || o.Records == nil || o.Journal == nil || o.History == nil || o.Collector == nil || o.Sender == nil || o.Log == nil:
		return errors.New("watch: a required option is missing")
	case o.SampleEvery <= 0 || o.LeaseEvery <= 0 || o.MaxAlarms <= 0:
		return fmt.Errorf("watch: sampling every %v, lease every %v, %d alarms: expected more than 0", o.SampleEvery, o.LeaseEvery, o.MaxAlarms)
	}
	return nil
}

// Watch samples and evaluates while this node has the lease. The caller must close it.
type Watch struct {
	o     Options
	log   *slog.Logger
	rules *Rules

	stop   context.CancelCauseFunc
	base   context.Context
	work   sync.WaitGroup // ended by Close
	latest atomic.Pointer[Latest]
	stats  stats
}

// Latest is the last sample. Only the monitoring leader has one.
type Latest struct {
	At       time.Time
	Projects []Project
	Frames   []sample.Frame
	Firing   []FiringCount
	Missing  int // nodes that did not respond
	Took     time.Duration
}

// FiringCount is the number of queues and groups for which alarms of a project fire.
type FiringCount struct {
	Project  string
	Severity string
	Targets  int
}

type stats struct {
	sent, failed, given, lost atomic.Int64
}

// Deliveries counts this node's delivered notifications, failed attempts and abandoned notifications since its start.
func (w *Watch) Deliveries() (arrived, failed, givenUp int64) {
	return w.stats.sent.Load(), w.stats.failed.Load(), w.stats.given.Load()
}

// LostPasses returns how many samples this node could not take or store since it started.
func (w *Watch) LostPasses() int64 { return w.stats.lost.Load() }

var errClosed = errors.New("the node is stopping")

func New(o Options) (*Watch, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Suspended == nil {
		o.Suspended = func(tenancy.ProjectID) (frozen, held bool) { return false, false }
	}
	if o.AlarmQuota == nil {
		o.AlarmQuota = func(tenancy.ProjectID) int { return 0 }
	}
	boxes, err := seal.New(o.Keys)
	if err != nil {
		return nil, err
	}
	w := &Watch{
		o: o, log: o.Log.With(slog.String("component", "watch")),
		rules: &Rules{records: o.Records, journal: o.Journal, sealer: sealer{boxes}, sender: o.Sender, groups: o.Groups, limit: o.MaxAlarms, quota: o.AlarmQuota, now: o.Now},
	}
	w.base, w.stop = context.WithCancelCause(context.Background())
	w.work.Go(w.run)
	return w, nil
}

func (w *Watch) Rules() *Rules { return w.rules }

// Latest returns the last sample, or nil on a node that does not watch.
func (w *Watch) Latest() *Latest { return w.latest.Load() }

// Close stops sampling and alarm evaluation, and releases the lease so that another node can take over.
func (w *Watch) Close(ctx context.Context) error {
	w.stop(errClosed)
	done := make(chan struct{})
	go func() { // ends soon, because every call of the work has a time limit
		defer close(done)
		w.work.Wait()
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// run samples and evaluates alarms while this node has the lease, until Close.
func (w *Watch) run() {
	if w.o.Begin != nil {
		select {
		case <-w.o.Begin:
		case <-w.base.Done():
			return
		}
	}
	l := &lease{records: w.o.Records, me: w.o.Node + "." + rand.Text(), every: w.o.LeaseEvery, log: w.log}
	tick := time.NewTicker(w.o.LeaseEvery)
	defer tick.Stop()
	var end func(cause error) // of the watcher; nil while there is none
	stopWatching := func(cause error) {
		if end != nil {
			end(cause)
			end = nil
			w.latest.Store(nil)
		}
	}
	for {
		switch held := l.step(w.base); {
		case !held:
			stopWatching(kv.ErrConflict)
		case end == nil:
			end = w.begin()
		}
		select {
		case <-tick.C:
		case <-w.base.Done():
			stopWatching(errClosed)
			ctx, cancel := context.WithTimeout(context.WithoutCancel(w.base), w.o.LeaseEvery)
			l.release(ctx)
			cancel()
			return
		}
	}
}

// begin starts a watcher. The returned function stops it and waits for its end.
func (w *Watch) begin() (end func(cause error)) {
	ctx, cancel := context.WithCancelCause(w.base)
	var running sync.WaitGroup
	// A panic outside the work for one project discards the watcher, as a change of the monitoring leader does.
	running.Go(panics.Retrying(ctx, w.log, "monitoring", func() { newWatcher(w).run(ctx) }))
	return func(cause error) {
		cancel(cause)
		running.Wait()
	}
}

// Records is the part of kv.Bucket that stores alarms and the lease.
type Records interface {
	Get(ctx context.Context, key string) (kv.Record, error)
	Put(ctx context.Context, key string, value []byte, revision uint64) (uint64, error)
	Purge(ctx context.Context, key string) error
	List(ctx context.Context, pattern string, from uint64) ([]kv.Record, error)
}

// Journal stores the histories of alarms.
type Journal interface {
	Append(ctx context.Context, key, id string, value []byte) error
	Read(ctx context.Context, key string, from time.Time, f func(at time.Time, value []byte) error) error
	Forget(ctx context.Context, key string) error
}

// Project is the state that all nodes have of a project.
type Project struct {
	tenancy.Project
	Queues []domain.QueueStats
	Used   int64 // bytes stored
	Err    error // why no data is available now
}

type Collected struct {
	At       time.Time
	Projects []Project
	Runs     map[string][]sample.Counted // by the run of a node
	Missing  int                         // nodes that did not respond
}

type Collector interface {
	Collect(context.Context) (Collected, error)
}
