package store

import (
	"maps"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
)

// maxListedAge is the age at which a listing rereads an unchanged record, in case a replaced leader has served it.
const maxListedAge = time.Hour

// listCache has what listings have read of a project's queues, with at most one entry for each queue of the latest catalog.
// It returns a record only if it can prove that the record is current; see "Listings" in DESIGN.md.
type listCache struct {
	mu     sync.Mutex
	queues map[domain.QueueID]*listEntry
	// Every write to the stream of records with a sequence above after, and up to through, was notified.
	after, through uint64
}

// listEntry is guarded by listCache.mu.
type listEntry struct {
	created  *domain.Queue // the attributes that the queue was created with; nil if unknown
	record   storedRecord
	asOf     uint64 // the last sequence of the stream of records before the record was read
	read     time.Time
	notified uint64 // the highest revision of the record that was notified
}

// cachedListing is the part of a queue's listing that needs no request. Either field may be nil, and neither may be modified.
type cachedListing struct {
	created *domain.Queue
	record  *schema.Record
	entry   *listEntry
}

// recordChanged notes the notification of a queue's record. It must precede the call of observe for that revision.
func (c *listCache) recordChanged(id domain.QueueID, revision uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.queues[id]; e != nil {
		e.notified = max(e.notified, revision)
	}
}

// observe takes the sequence of every notification from the stream of records.
func (c *listCache) observe(sequence uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if sequence != c.through+1 {
		c.after = sequence - 1
	}
	c.through = sequence
}

// lookup returns the cached parts of some of the catalog's queues, and evicts the queues that the catalog lacks.
// It creates the missing entries, so that they get the notifications that arrive while the caller reads their records.
func (c *listCache) lookup(all catalog, ids []domain.QueueID, now time.Time) []cachedListing {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queues == nil {
		c.queues = make(map[domain.QueueID]*listEntry, len(ids))
	}
	maps.DeleteFunc(c.queues, func(id domain.QueueID, _ *listEntry) bool {
		_, exists := all.queues[id]
		return !exists
	})
	found := make([]cachedListing, len(ids))
	for i, id := range ids {
		e := c.queues[id]
		if e == nil {
			e = new(listEntry)
			c.queues[id] = e
		}
		found[i] = cachedListing{created: e.created, entry: e}
		allNotified := all.sequence == e.asOf || c.after <= e.asOf && e.asOf < all.sequence && all.sequence <= c.through
		if allNotified && e.notified <= e.record.revision && now.Sub(e.read) < maxListedAge {
			found[i].record = e.record.Record
		}
	}
	return found
}

// setCreated caches the attributes that a queue was created with.
func (c *listCache) setCreated(e *listEntry, q domain.Queue) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.created = &q
}

// setRecord caches a record that was read after the catalog.
func (c *listCache) setRecord(e *listEntry, r storedRecord, all catalog, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.record, e.asOf, e.read = r, all.sequence, now
}

// size estimates the heap size of the cache, in bytes.
func (c *listCache) size() (bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.queues {
		bytes += queueCost + recordCostFactor*e.record.size
	}
	return bytes
}

func (c *listCache) drop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queues = nil
}
