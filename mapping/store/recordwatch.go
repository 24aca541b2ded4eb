package store

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
)

const (
	// watchEvery is how often a project in use checks for lost notifications. It takes two checks to find one.
	watchEvery = time.Second
	// watchTimeout limits one check.
	watchTimeout = time.Second
	// watchIdle is the pause after which requests wait for the next check, and watchWait how long they do.
	watchIdle = 3 * watchEvery
	watchWait = 250 * time.Millisecond
)

// recordWatch bounds how long a cached access policy can be outdated. A notification normally invalidates it at once, but can be
// lost. The watch then invalidates the records of all queues. It costs one request per second and project, only while requests arrive.
//
// A failed check is ignored: while the records have no leader, no policy changes, and messages must keep flowing.
type recordWatch struct {
	lastSequence func(context.Context) (uint64, error) // of the stream of records
	invalidate   func()
	spawn        func(func())
	base         context.Context

	mu        sync.Mutex
	notified  uint64 // all records up to this sequence were notified or invalidated
	stored    uint64 // the last sequence at the previous check
	seen      uint64 // the highest sequence that was notified
	started   time.Time
	running   chan struct{} // nil unless a check runs
	afterIdle bool
}

func newRecordWatch(s *Project) *recordWatch {
	return &recordWatch{invalidate: s.invalidateAll, spawn: s.Spawn, base: s.Base, lastSequence: func(ctx context.Context) (uint64, error) {
		info, err := s.Account.Info(ctx, schema.CtlStream, nil)
		return info.State.LastSeq, err
	}}
}

// RecordNotified takes the sequence of every notification from the stream of records, after the notification has been applied.
func (s *Project) RecordNotified(sequence uint64) {
	s.watch.observe(sequence)
	s.Catalog.cache.observe(sequence)
}

func (w *recordWatch) observe(sequence uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if sequence == w.notified+1 {
		w.notified = sequence
	}
	w.seen = max(w.seen, sequence)
}

// check starts a check if one is due. After a pause it waits for the result, because nothing has watched the cache meanwhile.
func (w *recordWatch) check(ctx context.Context) {
	w.mu.Lock()
	age := time.Since(w.started)
	if age >= watchEvery && w.running == nil {
		done, afterIdle := make(chan struct{}), age >= watchIdle
		w.started, w.running, w.afterIdle, age = time.Now(), done, afterIdle, 0
		w.spawn(func() { w.run(done, afterIdle) })
	}
	running, wait := w.running, w.afterIdle && age < watchWait
	w.mu.Unlock()
	if running != nil && wait {
		domain.NotifyStreamWait(ctx)
		select {
		case <-running:
		case <-ctx.Done():
		case <-time.After(watchWait - age):
		}
	}
}

func (w *recordWatch) run(done chan struct{}, afterIdle bool) {
	ctx, cancel := context.WithTimeout(w.base, watchTimeout)
	defer cancel()
	last, err := w.lastSequence(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	defer close(done)
	if w.running = nil; err != nil {
		return
	}
	// A notification in transit has until the next check to arrive. A lower sequence means that the stream was recreated.
	if w.notified < w.stored || afterIdle && w.notified < last || last < w.stored {
		if last < w.stored {
			w.seen = 0
		}
		w.notified = max(last, w.seen)
		w.invalidate()
	}
	w.stored = last
}

func (s *Project) invalidateAll() {
	s.queuesMu.Lock()
	queues := slices.Collect(maps.Values(s.queues))
	s.queuesMu.Unlock()
	for _, q := range queues {
		q.Invalidate()
	}
}
