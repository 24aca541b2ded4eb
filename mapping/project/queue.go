package project

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
)

// Queue is what a node remembers of a queue. Its record is read again when another node has changed it, or when a
// group is not in it.
type Queue struct {
	dms.Queue // as it was made, without counters
	labels    labelSets
	most      atomic.Int64                    // failures that make a dead letter; 0: there are none
	hadLimit  atomic.Bool                     // dead-lettering is enabled, or may have been
	KeptFor   atomic.Int64                    // how long messages are stored, in nanoseconds
	Trims     atomic.Bool                     // they go when all groups have settled them
	Delay     atomic.Int64                    // of all messages of a FIFO queue, in nanoseconds
	deadQueue atomic.Value                    // a dms.QueueID: the queue that gets the dead letters; "" is the store of each group
	slept     atomic.Bool                     // when its record was read last
	next      atomic.Uint64                   // see NextSequence
	Restored  atomic.Pointer[layout.Restored] // nil unless the queue was restored from a backup
	combiner  sendCombiner
	bulk      bulkSlots

	expiryForced atomic.Pointer[time.Time] // see forceExpiry

	mu         sync.Mutex
	record     *layout.Record // nil: not known
	recordCost int            // see caches.go
	// version counts the changes heard of, so that a record read before a change is
	// not remembered after it.
	version uint64
	// learned is the version at which the read of the current settings began.
	learned uint64
}

// Queue returns what is remembered of the queue, or reads it. It returns QueueNotFound only when JetStream has just
// said so.
func (s *Project) Queue(ctx context.Context, id dms.QueueID) (*Queue, error) {
	s.queuesMu.Lock()
	q, ok := s.queues[id]
	s.queuesMu.Unlock()
	if ok {
		return q, nil
	}
	found, _, err := s.ReadQueue(ctx, dms.QueueRef{Project: s.ID, Queue: id})
	if err != nil {
		return nil, err
	}
	return s.remember(found, &layout.Record{}), nil
}

// SleptQueue is Queue and RecordOf for a queue that probably sleeps. Then its record tells all, and JetStream need not search for its stream.
func (s *Project) SleptQueue(ctx context.Context, id dms.QueueID) (*Queue, *layout.Record, error) {
	if _, known := s.KnownQueue(id); !known {
		if r, revision, err := s.Records.recent(ctx, id); err == nil && r.Stream.Asleep() {
			info, err := infoAsleep(r)
			if found, _, unparsed := parseInfo(dms.QueueRef{Project: s.ID, Queue: id}, info); err == nil && unparsed == nil {
				// A change that came before the queue was known has not been noted in it.
				if q := s.remember(found, r); !s.Records.heard.changedAfter(id, revision) {
					q.keep(r, 0)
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

func (s *Project) remember(found dms.Queue, r *layout.Record) *Queue {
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

// KnownQueue returns what is remembered of a queue, if anything is.
func (s *Project) KnownQueue(id dms.QueueID) (*Queue, bool) {
	s.queuesMu.Lock()
	defer s.queuesMu.Unlock()
	q, ok := s.queues[id]
	return q, ok
}

// MaxConsume is how often a group may fail a message before it becomes a dead letter, as
// far as this node has heard; 0 means that the queue has no dead letters.
func (q *Queue) MaxConsume() int { return int(q.most.Load()) }

// DeadLetters reports whether messages of the queue can be dead letters. Disabling dead-lettering keeps the existing ones.
func (q *Queue) DeadLetters() bool { return q.hadLimit.Load() }

// Settings returns the queue with the changes in its record applied.
func (q *Queue) Settings(r *layout.Record) dms.Queue {
	now := q.Queue
	r.Attributes.Apply(&now)
	return now
}

// Learn takes over the attributes from the queue's record.
func (q *Queue) Learn(r *layout.Record) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.learn(r, q.version)
}

// learn is Learn for a record whose read began at the version. It does nothing if a later read has ended. The caller holds q.mu.
func (q *Queue) learn(r *layout.Record, version uint64) {
	if version < q.learned {
		return
	}
	q.learned = version
	now := q.Settings(r)
	q.hadLimit.Store(q.MaxConsumeCount > 0 || r.Attributes.MaxConsume != nil || r.HasTargets())
	q.most.Store(int64(now.MaxConsumeCount))
	q.KeptFor.Store(int64(now.Retention))
	q.Trims.Store(now.Keep == dms.KeepUnread)
	q.slept.Store(r.Stream.Asleep())
	if r.Stream.Asleep() {
		config, _ := r.Stream.NextConfig() // of one that cannot be read the sequence is not known
		q.next.Store(config.FirstSeq)
	}
	q.deadQueue.Store(dms.QueueID(now.SQS[dms.SQSDeadQueue]))
	if seconds, err := strconv.Atoi(now.SQS[dms.SQSDelay]); err == nil && now.Mode == dms.FIFO {
		q.Delay.Store(int64(time.Duration(seconds) * time.Second))
	}
}

// DeadQueue is the queue that gets the dead letters, "" if each group stores its own.
func (q *Queue) DeadQueue() dms.QueueID { return q.deadQueue.Load().(dms.QueueID) }

// NextSequence is with which sequence the queue goes on, if it slept when its record was read last; 0 is not known.
func (q *Queue) NextSequence() uint64 { return q.next.Load() }

// RecordChanged takes the leader's announcement that a queue has another record.
func (s *Project) RecordChanged(id dms.QueueID, value []byte, revision uint64) {
	s.Records.heard.hear(id, value, revision)
	s.Forget(id)
}

// Forget has the queue's record read again when it is needed next.
func (s *Project) Forget(id dms.QueueID) {
	s.queuesMu.Lock()
	q := s.queues[id]
	s.queuesMu.Unlock()
	if q != nil {
		q.Forget()
	}
}

func (q *Queue) Forget() {
	q.mu.Lock()
	q.record, q.version = nil, q.version+1
	q.mu.Unlock()
}

// Drop forgets a queue that was deleted.
func (s *Project) Drop(id dms.QueueID) {
	s.queuesMu.Lock()
	delete(s.queues, id)
	s.queuesMu.Unlock()
	s.Dropped(id)
}

// FreshRecord reads the record from its leader. One that was replaced a moment ago may answer with an old record.
func (s *Project) FreshRecord(ctx context.Context, q *Queue) (*layout.Record, error) {
	q.mu.Lock()
	version := q.version
	q.mu.Unlock()
	r, _, err := s.Records.Of(ctx, q.Ref.Queue)
	if err != nil {
		return nil, ToError(err)
	}
	q.keep(r, version)
	return r, nil
}

// keep caches a record, unless it has changed since the version. The settings apply even then, because the current ones are older:
// before the first read, they are those that the queue was created with.
func (q *Queue) keep(r *layout.Record, version uint64) {
	cost := recordCost(r)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.Restored.Store(r.Restored) // the same in every revision
	if q.version == version {
		q.record, q.recordCost = r, cost
	}
	q.learn(r, version)
}

// RecordOf returns what is remembered of the record, or reads it.
func (s *Project) RecordOf(ctx context.Context, q *Queue) (*layout.Record, error) {
	q.mu.Lock()
	r := q.record
	q.mu.Unlock()
	if r != nil {
		return r, nil
	}
	return s.FreshRecord(ctx, q)
}

// Group returns the group's record. If the remembered record of the queue does not have the group, it is read again.
func (s *Project) Group(ctx context.Context, q *Queue, id dms.GroupID) (layout.Group, error) {
	q.mu.Lock()
	r := q.record
	q.mu.Unlock()
	if r != nil {
		if g := r.Find(id); g != nil {
			return *g, nil
		}
	}
	r, err := s.FreshRecord(ctx, q)
	if err != nil {
		return layout.Group{}, err
	}
	if g := r.Find(id); g != nil {
		return *g, nil
	}
	// The record goes with its queue, so it is asked which of the two is missing.
	if err := s.CheckExists(ctx, q.Ref.Queue); err != nil {
		return layout.Group{}, err
	}
	if r, err = s.LatestRecord(ctx, q); err != nil {
		return layout.Group{}, err
	}
	if g := r.Find(id); g != nil {
		return *g, nil
	}
	return layout.Group{}, dms.Errorf(dms.GroupNotFound, "the consumer group does not exist")
}

// LatestRecord returns the record as it is now, also if a leader that was replaced answers with an old one. It costs a write.
func (s *Project) LatestRecord(ctx context.Context, q *Queue) (*layout.Record, error) {
	r, _, err := s.Records.latest(ctx, q.Ref.Queue)
	return r, ToError(err)
}

// Change changes the queue's record, and has it read again when it is needed next.
func (s *Project) Change(ctx context.Context, q *Queue, f func(*layout.Record) error) (*layout.Record, error) {
	r, err := s.Records.change(ctx, q.Ref.Queue, f)
	if Has(err, dms.GroupNotFound) {
		// What was remembered had the group. It is gone, perhaps with its queue.
		q.Forget()
		if err := s.CheckExists(ctx, q.Ref.Queue); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, ToError(err)
	}
	q.Forget()
	return r, nil
}

// ChangeExisting is Change of a queue that may have been deleted. The record of one that sleeps shows that it exists, so
// JetStream is not asked for that one.
func (s *Project) ChangeExisting(ctx context.Context, q *Queue, f func(*layout.Record) error) (*layout.Record, error) {
	asked := !q.slept.Load()
	if asked {
		if _, err := s.ExistingQueue(ctx, q.Ref); err != nil {
			return nil, err
		}
	}
	return s.Change(ctx, q, func(r *layout.Record) error {
		if !asked && !r.Stream.Asleep() {
			if _, err := s.ExistingQueue(ctx, q.Ref); err != nil {
				return err
			}
		}
		return f(r)
	})
}

// ExistingQueue returns the queue if JetStream says that it still exists. One that sleeps goes on sleeping.
func (s *Project) ExistingQueue(ctx context.Context, ref dms.QueueRef) (*Queue, error) {
	if _, err := s.PresentInfo(ctx, ref.Queue); err != nil {
		return nil, ToError(err)
	}
	return s.Queue(ctx, ref.Queue)
}

// AwakeQueue is ExistingQueue for who needs the queue's stream.
func (s *Project) AwakeQueue(ctx context.Context, ref dms.QueueRef) (*Queue, error) {
	if err := s.CheckExists(ctx, ref.Queue); err != nil {
		return nil, err
	}
	return s.Queue(ctx, ref.Queue)
}

// GroupNow reads the group's record from its leader.
func (s *Project) GroupNow(ctx context.Context, ref dms.GroupRef) (layout.Group, error) {
	if err := s.CheckExists(ctx, ref.Queue); err != nil {
		return layout.Group{}, err
	}
	q, err := s.Queue(ctx, ref.Queue)
	if err != nil {
		return layout.Group{}, err
	}
	q.Forget()
	return s.Group(ctx, q, ref.Group)
}
