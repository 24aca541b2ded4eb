package store

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
)

// Queue is a node's cached state of a queue. Its record is reread after a change, or when a requested group is missing from it.
type Queue struct {
	domain.Queue // the attributes that the queue was created with; message counts are not filled in
	tagSets      tagSets
	maxAttempts  atomic.Int64                    // failed attempts after which a message is dead-lettered; 0 disables dead-lettering
	hadLimit     atomic.Bool                     // the queue has or may have had a delivery attempt limit, so dead letters may exist
	KeptFor      atomic.Int64                    // how long the queue retains messages, in nanoseconds
	Trims        atomic.Bool                     // true if messages are deleted as soon as all consumer groups have finished with them
	Delay        atomic.Int64                    // delivery delay for all messages of a FIFO queue, in nanoseconds
	sendDelay    atomic.Int64                    // see domain.Queue.SendDelay
	maxBytes     atomic.Int64                    // see domain.Queue.MaxBytes
	deadQueue    atomic.Value                    // domain.QueueID of the dead-letter queue; "" if each group stores its own dead letters
	hibernating  atomic.Bool                     // true if the queue was idle and had no stream when its metadata was last read
	next         atomic.Uint64                   // first sequence number of a hibernating queue's next stream; 0 if unknown
	Restored     atomic.Pointer[schema.Restored] // describes the queue's restore from a backup; nil if it was never restored
	combiner     sendCombiner
	bulk         bulkSlots

	expiryForced atomic.Pointer[time.Time] // when this node last made JetStream delete messages past their retention; nil if never

	compiling sync.Mutex // held while the policy is compiled

	mu         sync.Mutex
	record     *schema.Record // the queue's cached metadata record; nil if not cached
	recordCost int            // estimated heap size of the cached metadata record, in bytes
	policy     cachedPolicy
	switches   delaySwitches
	// version counts the record's invalidations. A read is cached only if there was none meanwhile, so it is never outdated.
	version uint64
	// settingsVersion is the version at which the read of the cached settings began. It keeps an older read from overwriting them.
	settingsVersion uint64
	// readVersion is the highest version at which a successful read of the record began. It is valid if wasRead is set.
	readVersion          uint64
	wasRead              bool
	reread, confirmation *sharedRead // the latest of each, or nil
}

// Queue returns a queue from the cache, or loads it. QueueNotFound always comes from JetStream, and is never cached.
func (s *Project) Queue(ctx context.Context, id domain.QueueID) (*Queue, error) {
	if q, ok := s.KnownQueue(id); ok {
		return q, nil
	}
	domain.NotifyStreamWait(ctx)
	found, _, err := s.Catalog.ReadQueue(ctx, domain.QueueRef{Project: s.ID, Queue: id})
	if err != nil {
		return nil, err
	}
	return s.cacheQueue(found, &schema.Record{}), nil
}

// QueueAndRecord returns a queue and its record. It saves the stream lookup for a hibernating queue, whose record has all attributes.
func (s *Project) QueueAndRecord(ctx context.Context, id domain.QueueID) (*Queue, *schema.Record, error) {
	if _, known := s.KnownQueue(id); !known {
		if r, revision, err := s.Records.recent(ctx, id); err == nil && r.Stream.Hibernated() {
			info, err := hibernatedInfo(r)
			if found, _, unparsed := parseInfo(domain.QueueRef{Project: s.ID, Queue: id}, info); err == nil && unparsed == nil {
				// The queue had no cache entry that an announcement could invalidate, so check for a newer revision.
				if q := s.cacheQueue(found, r); !s.Records.announcements.changedAfter(id, revision) {
					q.cacheRecord(r, 0)
				}
			}
		}
	}
	q, err := s.Queue(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	r, err := s.RecordOf(ctx, q)
	return q, r, err
}

func (s *Project) cacheQueue(found domain.Queue, r *schema.Record) *Queue {
	s.queuesMu.Lock()
	defer s.queuesMu.Unlock()
	if q, ok := s.queues[found.Ref.Queue]; ok {
		return q
	}
	q := &Queue{Queue: found}
	q.Learn(r)
	s.queues[found.Ref.Queue] = q
	return q
}

func (s *Project) KnownQueue(id domain.QueueID) (*Queue, bool) {
	s.queuesMu.Lock()
	defer s.queuesMu.Unlock()
	q, ok := s.queues[id]
	return q, ok
}

// MaxConsume returns the cached number of failed attempts after which a message is dead-lettered; 0 means never.
func (q *Queue) MaxConsume() int { return int(q.maxAttempts.Load()) }

// Retains returns the cached retention of the queue's messages.
func (q *Queue) Retains() time.Duration { return time.Duration(q.KeptFor.Load()) }

// DeadLetters reports whether the queue may have dead letters. Disabling dead-lettering keeps the existing ones.
func (q *Queue) DeadLetters() bool { return q.hadLimit.Load() }

// Settings returns the queue's current attributes: those it was created with, overridden by its record.
func (q *Queue) Settings(r *schema.Record) domain.Queue {
	now := q.Queue
	r.Attributes.Apply(&now)
	return now
}

// Learn updates the settings cached in q from its record.
func (q *Queue) Learn(r *schema.Record) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.applySettings(r, q.version)
}

// applySettings is Learn for a read that began at version, unless a later one has been applied. The caller holds q.mu.
func (q *Queue) applySettings(r *schema.Record, version uint64) {
	if version < q.settingsVersion {
		return
	}
	q.settingsVersion = version
	now := q.Settings(r)
	q.hadLimit.Store(q.MaxConsumeCount > 0 || r.Attributes.MaxConsume != nil || r.HasTargets())
	q.maxAttempts.Store(int64(now.MaxConsumeCount))
	q.KeptFor.Store(int64(now.Retention))
	q.Trims.Store(now.Keep == domain.KeepUnread)
	q.hibernating.Store(r.Stream.Hibernated())
	if r.Stream.Hibernated() {
		config, _ := r.Stream.NextConfig() // after a decoding error the sequence is 0, which means unknown
		q.next.Store(config.FirstSeq)
	}
	q.deadQueue.Store(now.DeadQueueID())
	q.maxBytes.Store(now.MaxBytes)
	q.sendDelay.Store(int64(now.SendDelay()))
	q.switches.count = r.Attributes.DelaySwitches
	if source := policy.SourceOf(q.Ref.Project, "", q.Name, now.SQS); source != q.policy.source {
		q.policy = cachedPolicy{source: source}
	}
	if seconds, err := strconv.Atoi(now.SQS[domain.SQSDelay]); err == nil && now.Mode == domain.FIFO {
		q.Delay.Store(int64(time.Duration(seconds) * time.Second))
	}
}

// DeadQueue returns the ID of the dead-letter queue, or "" if each group stores its own dead letters.
func (q *Queue) DeadQueue() domain.QueueID { return q.deadQueue.Load().(domain.QueueID) }

// NextSequence returns the next message's sequence if the queue was hibernating when its record was last read. 0 means unknown.
func (q *Queue) NextSequence() uint64 { return q.next.Load() }

// RecordChanged caches the announcement of a queue's record, and invalidates the decoded record.
func (s *Project) RecordChanged(id domain.QueueID, value []byte, revision uint64) {
	s.Records.announcements.add(id, value, revision)
	s.Catalog.cache.recordChanged(id, revision)
	s.Invalidate(id)
}

func (s *Project) Invalidate(id domain.QueueID) {
	if q, ok := s.KnownQueue(id); ok {
		q.Invalidate()
	}
}

func (q *Queue) Invalidate() {
	q.mu.Lock()
	q.record, q.version = nil, q.version+1
	q.mu.Unlock()
}

// Drop removes a deleted queue from the cache.
func (s *Project) Drop(id domain.QueueID) {
	s.queuesMu.Lock()
	delete(s.queues, id)
	s.queuesMu.Unlock()
	s.Dropped(id)
}

// FreshRecord reads the queue's record from the leader, bypassing the cache. A leader that was just replaced may return a stale one.
func (s *Project) FreshRecord(ctx context.Context, q *Queue) (*schema.Record, error) {
	q.mu.Lock()
	version := q.version
	q.mu.Unlock()
	r, _, err := s.Records.Of(ctx, q.Ref.Queue)
	if err != nil {
		return nil, ToError(err)
	}
	q.cacheRecord(r, version)
	return r, nil
}

// cacheRecord caches r, whose read began at version, unless it was invalidated meanwhile. Its settings are applied even then, because the
// cached ones are older still: they start as those of the queue's creation.
func (q *Queue) cacheRecord(r *schema.Record, version uint64) {
	cost := recordCost(r)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.Restored.Store(r.Restored) // safe even if r is outdated: Restored is the same in every revision
	if q.version == version {
		q.record, q.recordCost = r, cost
	}
	q.wasRead, q.readVersion = true, max(q.readVersion, version)
	q.applySettings(r, version)
}

// RecordOf returns the queue's record from the cache, or else reads it.
func (s *Project) RecordOf(ctx context.Context, q *Queue) (*schema.Record, error) {
	if r := q.CachedRecord(); r != nil {
		return r, nil
	}
	return s.FreshRecord(ctx, q)
}

// Group returns a group of q, or GroupNotFound. It rereads the record if the cached one lacks the group.
func (s *Project) Group(ctx context.Context, q *Queue, id domain.GroupID) (schema.Group, error) {
	if r := q.CachedRecord(); r != nil {
		if g := r.Find(id); g != nil {
			return *g, nil
		}
	}
	r, err := s.FreshRecord(ctx, q)
	if err != nil {
		return schema.Group{}, err
	}
	if g := r.Find(id); g != nil {
		return *g, nil
	}
	// Deleting a queue also deletes its record, so check whether the queue or only the group is missing.
	if _, err := s.ExistingQueue(ctx, q.Ref); err != nil {
		return schema.Group{}, err
	}
	if r, err = s.LatestRecord(ctx, q); err != nil {
		return schema.Group{}, err
	}
	if g := r.Find(id); g != nil {
		return *g, nil
	}
	return schema.Group{}, errcode.Errorf(errcode.GroupNotFound, "the consumer group does not exist")
}

// LatestRecord is a linearizable read of the queue's record, even if a replaced leader responds. It costs a write.
func (s *Project) LatestRecord(ctx context.Context, q *Queue) (*schema.Record, error) {
	r, _, err := s.Records.latest(ctx, q.Ref.Queue)
	return r, ToError(err)
}

// Change applies f to the queue's record, stores and returns the result, and invalidates the cache. f may be called several times.
func (s *Project) Change(ctx context.Context, q *Queue, f func(*schema.Record) error) (*schema.Record, error) {
	r, err := s.changeAudited(ctx, q, f)
	if Has(err, errcode.GroupNotFound) {
		// The cached record was stale: the group was deleted, possibly with its queue.
		q.Invalidate()
		if _, err := s.ExistingQueue(ctx, q.Ref); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, ToError(err)
	}
	q.Invalidate()
	return r, nil
}

// ChangeExisting is Change after a check that the queue exists. The record of a hibernating queue proves that without a stream lookup.
func (s *Project) ChangeExisting(ctx context.Context, q *Queue, f func(*schema.Record) error) (*schema.Record, error) {
	asked := !q.hibernating.Load()
	if asked {
		if _, err := s.ExistingQueue(ctx, q.Ref); err != nil {
			return nil, err
		}
	}
	return s.Change(ctx, q, func(r *schema.Record) error {
		if !asked && !r.Stream.Hibernated() {
			if _, err := s.ExistingQueue(ctx, q.Ref); err != nil {
				return err
			}
		}
		return f(r)
	})
}

// CachedQueue returns the queue without confirming that it still exists.
func (s *Project) CachedQueue(ctx context.Context, ref domain.QueueRef) (*Queue, error) {
	return s.Queue(ctx, ref.Queue)
}

// ExistingQueue returns the queue after confirming with JetStream that it exists. It does not resume a hibernating queue.
func (s *Project) ExistingQueue(ctx context.Context, ref domain.QueueRef) (*Queue, error) {
	if _, err := s.Streams.PresentInfo(ctx, ref.Queue); err != nil {
		return nil, ToError(err)
	}
	return s.Queue(ctx, ref.Queue)
}

// ActiveQueue is ExistingQueue, but resumes a hibernating queue.
func (s *Project) ActiveQueue(ctx context.Context, ref domain.QueueRef) (*Queue, error) {
	if err := s.Streams.CheckExists(ctx, ref.Queue); err != nil {
		return nil, err
	}
	return s.Queue(ctx, ref.Queue)
}

// GroupNow reads a consumer group's stored settings, bypassing the cache.
func (s *Project) GroupNow(ctx context.Context, ref domain.GroupRef) (schema.Group, error) {
	q, err := s.ExistingQueue(ctx, ref.QueueRef)
	if err != nil {
		return schema.Group{}, err
	}
	q.Invalidate()
	return s.Group(ctx, q, ref.Group)
}

// CachedGroupName returns a group's name from the cached record, or "".
func (q *Queue) CachedGroupName(id domain.GroupID) string {
	if r := q.CachedRecord(); r != nil && r.Find(id) != nil {
		return r.Find(id).Name
	}
	return ""
}

func (q *Queue) CachedRecord() *schema.Record {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.record
}
