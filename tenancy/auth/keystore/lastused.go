package keystore

import (
	"context"
	"strconv"
	"sync"
	"time"

	"dms/tenancy/storage/kv"
)

const (
	usageEvery = 10 * time.Minute // the stored time of the last use is this exact
	usageTTL   = 400 * 24 * time.Hour
	usageBatch = 20 // records that one round writes, and removes, at most
	// sweptTTL is how long the tombstone of a last-use record lasts. A node that misses it removes the record again.
	sweptTTL = time.Minute
)

// usage is when keys were last used on this node.
type usage struct {
	flushing sync.Mutex // one flush at a time

	mu   sync.Mutex
	last map[string]time.Time
}

func newUsage() usage { return usage{last: make(map[string]time.Time)} }

// Used records that a key was used now. It needs no I/O: the time is stored later, and is lost if the node stops first.
func (s *Store) Used(id string) {
	now := s.opts.Now()
	s.usage.mu.Lock()
	defer s.usage.mu.Unlock()
	s.usage.last[id] = now
}

// lastUsed returns the latest use that this node knows.
func (s *Store) lastUsed(id string) time.Time {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.lastUsedLocked(id)
}

// lastUsedLocked is lastUsed for a caller that holds s.mu.
func (s *Store) lastUsedLocked(id string) time.Time {
	at := s.mirror.used[id]
	s.usage.mu.Lock()
	defer s.usage.mu.Unlock()
	if own := s.usage.last[id]; own.After(at) {
		at = own
	}
	return at.UTC().Truncate(time.Second)
}

// flushUsage stores the times that are much later than the stored ones.
func (s *Store) flushUsage(ctx context.Context) error {
	s.usage.flushing.Lock() // or both would store the same
	defer s.usage.flushing.Unlock()
	s.mu.RLock()
	s.usage.mu.Lock()
	due := make(map[string]time.Time)
	for id, at := range s.usage.last {
		if _, exists := s.accessKeyLocked(id); !exists {
			delete(s.usage.last, id)
		} else if at.Sub(s.mirror.used[id]) >= usageEvery && len(due) < usageBatch {
			due[id] = at
		}
	}
	s.usage.mu.Unlock()
	s.mu.RUnlock()
	for id, at := range due {
		if err := s.overwrite(ctx, kindUsed+id, strconv.AppendInt(nil, at.Unix(), 10), usageTTL); err != nil {
			return err
		}
	}
	return nil
}

// sweepUsage removes the last-use records of deleted keys.
func (s *Store) sweepUsage(ctx context.Context) error {
	for _, id := range s.orphanedUsage() {
		if err := s.overwrite(ctx, kindUsed+id, nil, sweptTTL); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) orphanedUsage() (ids []string) {
	now := s.opts.Now()
	s.mu.RLock()
	defer s.mu.RUnlock()
	for id, at := range s.mirror.used {
		e, known := s.mirror.keys[id]
		if _, configured := s.configured.AccessKey(id); configured || e.rec != nil || e.unusable != nil {
			continue
		}
		if known || now.Sub(at) > markTTL { // an unknown key in recent use may be in another node's configuration
			if ids = append(ids, id); len(ids) == usageBatch {
				break
			}
		}
	}
	return ids
}

func usedOf(i kv.Record) time.Time {
	n, err := strconv.ParseInt(string(i.Value), 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(n, 0)
}
