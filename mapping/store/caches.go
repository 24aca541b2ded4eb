package store

import (
	"maps"
	"slices"
	"sync"

	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Approximate heap sizes, in bytes, of one cached queue, one cached combination of tags, and one cached message count.
const (
	queueCost    = 1 << 10
	tagSetCost   = 256
	tagCountCost = 400
	// A record of up to smallRecord bytes stays cached under memory pressure, because the saving would not justify another read.
	smallRecord = 4 << 10
	// recordCostFactor is the heap size of a decoded record, relative to its encoding.
	recordCostFactor = 2
)

// cacheCharge is the cache memory that is currently counted against a project's memory budget.
type cacheCharge struct {
	mu    sync.Mutex
	bytes int64
}

func recordCost(r *schema.Record) int { return recordCostFactor * len(jsclient.JSON(r)) }

// TrimCaches charges the project's caches to its memory budget, and evicts entries if that is exceeded.
func (s *Project) TrimCaches() {
	s.caches.mu.Lock()
	defer s.caches.mu.Unlock()
	if s.Base.Err() != nil || s.Records == nil {
		s.Memory.Set(tenancy.MemoryCaches, &s.caches.bytes, 0)
		return
	}
	s.queuesMu.Lock()
	queues := slices.Collect(maps.Values(s.queues))
	s.queuesMu.Unlock()
	listed := s.Catalog.cache.size()
	bytes := s.Records.announcements.size() + listed
	for _, q := range queues {
		bytes += q.cacheSize()
	}
	s.Memory.Set(tenancy.MemoryCaches, &s.caches.bytes, int64(bytes))
	if s.Memory.Free(tenancy.MemoryCaches) < 0 {
		s.Records.announcements.dropValues()
		s.Catalog.cache.drop()
		s.Memory.Set(tenancy.MemoryCaches, &s.caches.bytes, int64(bytes-listed))
	}
	for _, q := range queues {
		if s.Memory.Free(tenancy.MemoryCaches) >= 0 {
			return
		}
		before := q.cacheSize()
		q.dropCaches()
		s.Memory.Set(tenancy.MemoryCaches, &s.caches.bytes, max(s.caches.bytes-int64(before-q.cacheSize()), 0))
	}
}

func (q *Queue) cacheSize() int {
	bytes := queueCost + int(q.tagSets.size.Load())*tagSetCost + q.tagSets.counts.len()*tagCountCost
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.record != nil {
		bytes += q.recordCost
	}
	return bytes + q.policy.size()
}

// dropCaches evicts the queue's large cache entries. It keeps the counts by tag filter, which are small and expensive to recompute.
func (q *Queue) dropCaches() {
	q.tagSets.drop()
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.recordCost > smallRecord {
		q.record = nil
	}
	if q.policy.size() > smallRecord {
		q.policy.compiled = nil
	}
}

// chargeWrite charges any published message to the project's memory budget, because it uses memory on every replica.
func (s *Project) chargeWrite(m *nats.Msg) {
	s.Memory.RecordWrite(len(m.Data), m.Header[jetstream.MsgIDHeader] != nil)
}
