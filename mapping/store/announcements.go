package store

import (
	"sync"
	"time"

	"dms/mapping/domain"
)

// The leader of the control bucket announces every record that it stores, and each node caches that to save a read. An announcement can be
// lost, so the cache may be stale; a write based on a stale revision fails its compare-and-set.

const (
	maxAnnouncements     = 1024    // maximum number of broadcast queue records that a node caches per project
	maxAnnouncementBytes = 4 << 20 // maximum total size, in bytes, of the broadcast queue records cached per project
	announcementTTL      = time.Minute
)

// announcementCache caches the recently announced records of a project's queues.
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

// get returns a queue's latest announcement, unless it is older than announcementTTL.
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

// changedAfter reports whether a newer revision may have been announced. Evictions can cause a false positive.
func (a *announcementCache) changedAfter(id domain.QueueID, revision uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if last, ok := a.last[id]; ok {
		return last.revision > revision
	}
	return a.dropped > revision
}
