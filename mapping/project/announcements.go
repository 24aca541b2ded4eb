package project

import (
	"sync"
	"time"

	"dms/mapping/dms"
)

// The control bucket's leader broadcasts every record that it stores. Caching these announcements saves reading a
// record that has just changed. An announcement can be lost, so the cache may be stale; a write based on a stale
// revision fails its compare-and-set.

const (
	maxAnnouncements     = 1024    // limit on cached records per project
	maxAnnouncementBytes = 4 << 20 // limit on the total size of the cached records
	announcementTTL      = time.Minute
)

// announcementCache caches the queue records from recent change announcements.
type announcementCache struct {
	mu      sync.Mutex
	last    map[dms.QueueID]announcement
	bytes   int       // total size of the cached records
	latest  time.Time // when the latest announcement arrived
	newest  uint64    // highest revision received
	dropped uint64    // upper bound on the revisions evicted from the cache
}

type announcement struct {
	value    []byte
	revision uint64
	received time.Time
}

func (a *announcementCache) add(id dms.QueueID, value []byte, revision uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if revision <= a.last[id].revision {
		return
	}
	if a.bytes += len(value) - len(a.last[id].value); a.last == nil || len(a.last) >= maxAnnouncements || a.bytes > maxAnnouncementBytes {
		a.last, a.dropped, a.bytes = make(map[dms.QueueID]announcement), a.newest, len(value)
	}
	a.latest = time.Now()
	a.last[id], a.newest = announcement{value, revision, a.latest}, max(a.newest, revision)
}

// get returns the latest announcement of a queue's record, unless it is missing or has expired.
func (a *announcementCache) get(id dms.QueueID) (last announcement, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last, ok = a.last[id]
	return last, ok && time.Since(last.received) < announcementTTL
}

// size returns the total bytes of the cached records. It first frees them if all have expired.
func (a *announcementCache) size() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.latest) > announcementTTL {
		a.dropValuesLocked()
	}
	return a.bytes
}

// dropValues frees the cached records, but keeps their revision numbers.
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

// changedAfter reports whether a later revision of a queue's record may have been announced.
func (a *announcementCache) changedAfter(id dms.QueueID, revision uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if last, ok := a.last[id]; ok {
		return last.revision > revision
	}
	return a.dropped > revision
}
