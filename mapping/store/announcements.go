package store

import (
	"sync"
	"time"

	"dms/mapping/domain"
)

// The leader of the control bucket (the project's key-value store of metadata) broadcasts every record that it stores. Each
// node caches these broadcasts, called announcements, so that it need not read a record that has just changed. An
// announcement can be lost, so the cache may be stale; a write based on a stale revision fails its compare-and-set.

const (
	maxAnnouncements     = 1024    // maximum number of broadcast queue records that a node caches per project
	maxAnnouncementBytes = 4 << 20 // maximum total size, in bytes, of the broadcast queue records cached per project
	announcementTTL      = time.Minute
)

// announcementCache caches the recently changed metadata records of a project's queues. JetStream broadcasts ("announces")
// each new revision of a record to all nodes.
type announcementCache struct {
	mu      sync.Mutex
	last    map[domain.QueueID]announcement
	bytes   int       // total size of the cached queue records, in bytes
	latest  time.Time // when the latest broadcast of a changed queue record arrived
	newest  uint64    // highest revision of any queue record received so far
	dropped uint64    // upper bound on the revisions of the evicted queue records
}

type announcement struct {
	value    []byte
	revision uint64
	received time.Time
}

func (a *announcementCache) add(id domain.QueueID, value []byte, revision uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if revision <= a.last[id].revision {
		return
	}
	if a.bytes += len(value) - len(a.last[id].value); a.last == nil || len(a.last) >= maxAnnouncements || a.bytes > maxAnnouncementBytes {
		a.last, a.dropped, a.bytes = make(map[domain.QueueID]announcement), a.newest, len(value)
	}
	a.latest = time.Now()
	a.last[id], a.newest = announcement{value, revision, a.latest}, max(a.newest, revision)
}

// get returns the most recently broadcast version of the metadata record of queue id. ok is false if none is cached or it is
// older than announcementTTL.
func (a *announcementCache) get(id domain.QueueID) (last announcement, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last, ok = a.last[id]
	return last, ok && time.Since(last.received) < announcementTTL
}

// size returns the total bytes of the cached queue records. If all records have expired, size frees them first.
func (a *announcementCache) size() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.latest) > announcementTTL {
		a.dropValuesLocked()
	}
	return a.bytes
}

// dropValues frees the contents of the cached queue records, but keeps their revision numbers.
func (a *announcementCache) dropValues() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.dropValuesLocked()
}

func (a *announcementCache) dropValuesLocked() {
	if a.bytes > 0 {
		for id, last := range a.last {
			a.last[id] = announcement{revision: last.revision}
		}
		a.bytes = 0
	}
}

// changedAfter reports whether this node may have received a broadcast of the queue's metadata record that is newer than
// revision. It can return a false positive after cache evictions.
func (a *announcementCache) changedAfter(id domain.QueueID, revision uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if last, ok := a.last[id]; ok {
		return last.revision > revision
	}
	return a.dropped > revision
}
