package store

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"time"
	"uuid"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"
)

// records accesses the project's control bucket. Reads go to the leader, never to a lagging follower. Writes use compare-and-set, and are
// retried under one deduplication ID while there is no leader, so the caller learns whether its own write succeeded.
type records struct {
	s             *Project
	bucket        *lazyStream
	find          func(ctx context.Context, stream string, request map[string]any) (jsclient.Message, error) // reads one message from the stream leader
	announcements announcementCache
	reading       *semaphore.Weighted // see maxConcurrentReads
}

func newRecords(s *Project) *records {
	return &records{s: s, bucket: newLazyStream(s, schema.CtlConfig), find: s.Account.Find, reading: semaphore.NewWeighted(maxConcurrentReads)}
}

// ErrConflict means that a compare-and-set of a metadata record failed because the record has changed since it was read.
var ErrConflict = errors.New("the record has changed")

// Get returns the metadata record stored under key, and its revision. Revision 0 means that there is no such record.
func (c *records) Get(ctx context.Context, key string) (value []byte, revision uint64, err error) {
	if !c.reading.TryAcquire(1) {
		waiting, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
		defer cancel()
		if err := c.reading.Acquire(waiting, 1); err != nil {
			return nil, 0, errcode.Wrap(errcode.Unavailable, err)
		}
	}
	defer c.reading.Release(1)
	m, err := c.find(ctx, schema.CtlStream, map[string]any{"last_by_subj": schema.CtlPrefix + key})
	if jsclient.Absent(err) {
		return nil, 0, nil
	}
	return m.Payload, m.Seq, err
}

// Put stores value if the key is at revision (0 for a new key), and otherwise returns ErrConflict. A ttl of 0 means no expiry.
func (c *records) Put(ctx context.Context, key string, value []byte, revision uint64, ttl time.Duration) (next uint64, err error) {
	id := uuid.New().String()
	err = jsclient.CompareAndSet(ctx, func() (err error) {
		next, err = c.tryPut(ctx, id, write{key, value, revision}, ttl)
		return err
	})
	if jsclient.WrongSequence(err) {
		return 0, ErrConflict
	}
	return next, err
}

// tryPut is Put without the wait for other writes to the record. id is the write's deduplication ID. If the record has changed
// or is being written, jsclient.WrongSequence is true for the error.
func (c *records) tryPut(ctx context.Context, id string, w write, ttl time.Duration) (uint64, error) {
	if err := c.bucket.Ensure(ctx); err != nil {
		return 0, err
	}
	m := w.message()
	if ttl > 0 {
		m.Header.Set(jetstream.MsgTTLHeader, strconv.FormatInt(int64((ttl+time.Second-1)/time.Second), 10)+"s")
	}
	ack, err := c.s.Account.Publish(ctx, m, id)
	return ack.Sequence, err
}

// write is a compare-and-set of one metadata record. revision is the expected revision, or 0 for a new record.
type write struct {
	key      string
	value    []byte
	revision uint64
}

func (w write) message() *nats.Msg {
	m := nats.NewMsg(schema.CtlPrefix + w.key)
	m.Data = w.value
	m.Header.Set(jetstream.ExpectedLastSubjSeqHeader, strconv.FormatUint(w.revision, 10))
	return m
}

// putAtomic applies all writes, or none with ErrConflict if any record is at another revision.
func (c *records) putAtomic(ctx context.Context, writes ...write) error {
	if err := c.bucket.Ensure(ctx); err != nil {
		return err
	}
	all := make([]*nats.Msg, len(writes))
	for i, w := range writes {
		all[i] = w.message()
		all[i].Header.Set(jetstream.MsgIDHeader, uuid.New().String())
	}
	err := jsclient.CompareAndSet(ctx, func() error { return c.s.Account.PublishTogether(ctx, all) })
	if jsclient.WrongSequence(err) {
		return ErrConflict
	}
	return err
}

// Purge removes all of the project's metadata records that match any of keys, which may contain NATS wildcards.
func (c *records) Purge(ctx context.Context, keys ...string) error {
	for _, k := range keys {
		if err := c.s.Account.Purge(ctx, schema.CtlStream, schema.CtlPrefix+k, 0); err != nil {
			return err
		}
	}
	return nil
}

// change reads a queue's metadata record, modifies it with f, and writes it back, retrying after a concurrent update. An
// error from f is returned only once the record is confirmed to be current.
func (c *records) change(ctx context.Context, id domain.QueueID, f func(*schema.Record) error) (*schema.Record, error) {
	if r, revision, ok := c.announced(id); ok && f(r) == nil {
		if _, err := c.Put(ctx, schema.RecordKey(id), jsclient.JSON(r), revision, 0); err == nil {
			return r, nil
		} else if !errors.Is(err, ErrConflict) {
			return nil, err
		}
	}
	for read, latest := c.Of, false; ; {
		r, revision, err := read(ctx, id)
		if err != nil {
			return nil, err
		}
		if err := f(r); err != nil && latest {
			return nil, err
		} else if err != nil {
			read, latest = c.latest, true
			continue
		}
		_, err = c.Put(ctx, schema.RecordKey(id), jsclient.JSON(r), revision, 0)
		if errors.Is(err, ErrConflict) && ctx.Err() == nil {
			continue
		}
		if err != nil {
			return nil, err
		}
		return r, nil
	}
}

// emptyRecord is the JSON of a queue's metadata record with no content. It is treated like a missing record.
const emptyRecord = "{}"

func isEmptyRecord(r *schema.Record, revision uint64) bool {
	return revision == 0 || string(jsclient.JSON(r)) == emptyRecord
}

// latest is a linearizable read of a queue's metadata record and its revision. A replaced leader of the metadata store can
// return an outdated record, so latest writes the value back by compare-and-set, which fails if there is a newer revision.
func (c *records) latest(ctx context.Context, id domain.QueueID) (*schema.Record, uint64, error) {
	for {
		value, revision, err := c.Get(ctx, schema.RecordKey(id))
		if err != nil {
			return nil, 0, err
		}
		ttl := time.Duration(0)
		if revision == 0 || string(value) == emptyRecord { // the queue may have been deleted, so let the record expire
			value, ttl = []byte(emptyRecord), time.Minute
		}
		revision, err = c.Put(ctx, schema.RecordKey(id), value, revision, ttl)
		if errors.Is(err, ErrConflict) && tick.Sleep(ctx, jsclient.FirstPause) {
			continue
		}
		if err != nil {
			return nil, 0, err
		}
		r := &schema.Record{}
		return r, revision, c.s.Read("queue "+string(id), value, r)
	}
}

// maxConcurrentReads limits a project's record reads on a node. With thousands of new consumers, more would time out, and be retried.
const maxConcurrentReads = 64

// announced returns a queue's recently announced record, unless that is unreadable.
func (c *records) announced(id domain.QueueID) (r *schema.Record, revision uint64, ok bool) {
	last, ok := c.announcements.get(id)
	r = &schema.Record{}
	return r, last.revision, ok && json.Unmarshal(last.value, r) == nil
}

// recent is Of, but prefers an announced record, which may be stale.
func (c *records) recent(ctx context.Context, id domain.QueueID) (*schema.Record, uint64, error) {
	if r, revision, ok := c.announced(id); ok {
		return r, revision, nil
	}
	return c.Of(ctx, id)
}

// Of reads a queue's record and its revision. If there is none, it returns an empty one and 0.
func (c *records) Of(ctx context.Context, id domain.QueueID) (*schema.Record, uint64, error) {
	r, err := c.read(ctx, id)
	return r.Record, r.revision, err
}

// storedRecord is a queue's record with its revision and the size of its encoding.
type storedRecord struct {
	*schema.Record
	revision uint64
	size     int
}

func (c *records) read(ctx context.Context, id domain.QueueID) (storedRecord, error) {
	value, revision, err := c.Get(ctx, schema.RecordKey(id))
	r := &schema.Record{}
	if err == nil && revision > 0 {
		err = c.s.Read("queue "+string(id), value, r)
	}
	if err != nil {
		return storedRecord{}, err
	}
	return storedRecord{r, revision, len(value)}, nil
}

// lockTTL is the time after which a cluster-wide lock expires, so that a node that crashes cannot hold it forever.
const lockTTL = 10 * time.Second

const (
	lockHeld = "true"
	lockFree = "false"
)

// Lock acquires a named cluster-wide lock, to serialize checking a limit on the number of resources and then creating one.
// The lock expires after lockTTL, even if it is still in use, so it must not be relied on to keep data consistent.
func (s *Project) Lock(ctx context.Context, name string) (unlock func(), err error) {
	key := schema.LockKey(name)
	deadline := time.Now().Add(lockTTL + jsclient.FailoverTimeout)
	for backoff := tick.NewBackoff(jsclient.FirstPause, jsclient.LongestPause); ; {
		value, revision, err := s.Records.Get(ctx, key)
		if err == nil && string(value) != lockHeld {
			if revision, err = s.Records.Put(ctx, key, []byte(lockHeld), revision, lockTTL); err == nil {
				return func() {
					// Errors can be ignored: the lock expires by itself, and a conflict means that it already has.
					_, _ = s.Records.Put(context.WithoutCancel(ctx), key, []byte(lockFree), revision, lockTTL)
				}, nil
			}
		}
		if err != nil && !errors.Is(err, ErrConflict) {
			return nil, ToError(err)
		}
		if time.Now().After(deadline) || !backoff.Wait(ctx) {
			return nil, errcode.Errorf(errcode.Unavailable, "too many concurrent requests create %s; retry the request", name)
		}
	}
}
