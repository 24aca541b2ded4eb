package mapping

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
)

// statsLoaders is how many queues a statistics pass loads at a time. A node's first pass needs up to four requests for each.
const statsLoaders = 8

// loadedQueue is a queue with the stored data that its statistics need.
type loadedQueue struct {
	id     domain.QueueID
	stream sampledStream
	again  rereads

	queue   *store.Queue // nil if the stream has no leader, or if the queue is unreadable or deleted
	deleted bool
	record  *schema.Record
	offline cachedJournal // zero if the queue has a coordinator, or has never had a stream
	groups  []coordinator.GroupSummary
}

// cachedJournal is the journal of a queue without a coordinator, with the record that was current when it was read.
type cachedJournal struct {
	journal *coordinator.OfflineState
	record  *schema.Record
	first   uint64 // the stream's first sequence before the journal was read
}

// loadQueues returns the selected queues in the order of their IDs, and updates the cached journals.
func (f *statsCollector) loadQueues(ctx context.Context, selected map[domain.QueueID]sampledStream) ([]loadedQueue, error) {
	all := make([]loadedQueue, 0, len(selected))
	for _, id := range slices.Sorted(maps.Keys(selected)) {
		all = append(all, loadedQueue{id: id, stream: selected[id], again: f.schedule.of(id, selected[id].hibernating)})
	}
	err := loadEach(ctx, len(all), func(ctx context.Context, i int) error {
		l := &all[i]
		if !l.stream.Led {
			return nil
		}
		err := f.load(ctx, l)
		if l.deleted = store.Has(err, errcode.QueueNotFound); l.deleted || store.Unreadable(err) {
			l.queue, err = nil, nil
		}
		return err
	})
	for _, l := range all { // also after a failure, so that the next pass continues from here
		if l.offline.journal != nil {
			f.journals[l.id] = l.offline
		} else if l.stream.Coordinated {
			delete(f.journals, l.id)
		}
	}
	return all, err
}

// loadEach calls load for the indexes below n, statsLoaders at a time, until one fails. Most calls need no request, and so get no
// goroutine of their own.
func loadEach(ctx context.Context, n int, load func(context.Context, int) error) error {
	loaders, ctx := panics.WithContext(ctx)
	var next atomic.Int64
	for range min(n, statsLoaders) {
		loaders.Go(func() error {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if err := load(ctx, i); err != nil {
					next.Store(int64(n))
					return err
				}
			}
			return nil
		})
	}
	return loaders.Wait()
}

// load runs concurrently for different queues, so it must not change the collector.
func (f *statsCollector) load(ctx context.Context, l *loadedQueue) (err error) {
	if l.queue, err = f.s.store.Queue(ctx, l.id); err != nil {
		return err
	}
	if l.again.record {
		l.queue.Invalidate()
	}
	if l.record, err = f.s.store.RecordOf(ctx, l.queue); err != nil {
		return err
	}
	switch {
	case l.stream.Coordinated:
		l.groups = l.stream.Groups
	case !l.record.Stream.NeverWoken():
		err = f.loadJournal(ctx, l)
	}
	return store.ToError(err)
}

// loadJournal takes the progress of a queue's groups from its journal. They are idle, so it rereads that only occasionally.
func (f *statsCollector) loadJournal(ctx context.Context, l *loadedQueue) error {
	r, first := l.record, l.stream.First
	known, at := f.journals[l.id], coordinator.Retained{First: first, DeadFirst: f.deadAt}
	if known.journal != nil && known.journal.Outdated(r, at) {
		known.journal = nil
	}
	// Reread the journal if it may be stale. Otherwise recently consumed or purged messages would count as expired.
	if known.journal == nil || l.again.journal || first != known.first || r.Stream.Hibernated() && r != known.record {
		journal, err := f.s.coordinators.ReadOfflineState(ctx, l.queue, known.journal)
		if err != nil {
			return err
		}
		known = cachedJournal{journal, r, first}
	}
	l.offline, l.groups = known, known.journal.Statistics(r, at)
	return nil
}
