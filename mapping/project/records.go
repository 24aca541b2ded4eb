package project

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/google/uuid"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"
)

// records is the project's bucket of records. The leader answers reads, so they are never old. A write names the
// revision that it replaces.
//
// Each write has an id, and is repeated with the same id while the bucket has no leader. So it is known in the end
// whether this write has replaced the record.
type records struct {
	s      *Project
	bucket *lazyStream
	find   func(ctx context.Context, stream string, request map[string]any) (streams.Message, error) // asks the leader
	heard  announced
}

func newRecords(s *Project) *records {
	return &records{s: s, bucket: newLazyStream(s, layout.CtlConfig), find: s.Find}
}

// ErrConflict says that the record has changed since it was read.
var ErrConflict = errors.New("the record has changed")

// Get returns a record and its revision; revision 0 means that there is none.
func (c *records) Get(ctx context.Context, key string) (value []byte, revision uint64, err error) {
	m, err := c.find(ctx, layout.CtlStream, map[string]any{"last_by_subj": layout.CtlPrefix + key})
	if streams.Absent(err) {
		return nil, 0, nil
	}
	return m.Payload, m.Seq, err
}

// Put replaces the record at the revision (0 for a new one) and returns the new
// revision, or ErrConflict. A ttl of 0 means that the record stays.
func (c *records) Put(ctx context.Context, key string, value []byte, revision uint64, ttl time.Duration) (uint64, error) {
	if err := c.bucket.Ensure(ctx); err != nil {
		return 0, err
	}
	m := write{key, value, revision}.message()
	if ttl > 0 {
		m.Header.Set(jetstream.MsgTTLHeader, strconv.FormatInt(int64((ttl+time.Second-1)/time.Second), 10)+"s")
	}
	ack, err := c.s.Publish(ctx, m, uuid.NewString())
	if streams.WrongSequence(err) {
		return 0, ErrConflict
	}
	return ack.Sequence, err
}

// write replaces the record at the revision; 0 is for a new one.
type write struct {
	key      string
	value    []byte
	revision uint64
}

func (w write) message() *nats.Msg {
	m := nats.NewMsg(layout.CtlPrefix + w.key)
	m.Data = w.value
	m.Header.Set(jetstream.ExpectedLastSubjSeqHeader, strconv.FormatUint(w.revision, 10))
	return m
}

// putTogether makes all writes, or none and returns ErrConflict.
func (c *records) putTogether(ctx context.Context, writes ...write) error {
	if err := c.bucket.Ensure(ctx); err != nil {
		return err
	}
	all := make([]*nats.Msg, len(writes))
	for i, w := range writes {
		all[i] = w.message()
		all[i].Header.Set(jetstream.MsgIDHeader, uuid.NewString())
	}
	for {
		err := c.s.PublishTogether(ctx, all)
		if streams.Code(err) == streams.CodeNoBatches {
			if err := c.allowBatches(ctx); err != nil {
				return err
			}
			if streams.Sleep(ctx, streams.FirstPause) { // its leader has yet to hear of that
				continue
			}
		}
		if streams.WrongSequence(err) {
			return ErrConflict
		}
		return err
	}
}

// allowBatches changes a bucket that an earlier version has made. Members carry out such changes one after the other, also
// those that change nothing. So calls take turns here, and most find it done by then.
func (c *records) allowBatches(ctx context.Context) error {
	waiting, cancel := context.WithTimeout(ctx, longestTurn)
	defer cancel()
	if c.s.Host.upgrades.Acquire(waiting, 1) == nil {
		defer c.s.Host.upgrades.Release(1)
	}
	info, err := c.s.Info(ctx, layout.CtlStream, nil)
	if err != nil || info.Config.AllowAtomicPublish {
		return err
	}
	info.Config.AllowAtomicPublish = true
	return c.s.updateStream(ctx, info.Config)
}

// Purge removes all records whose keys match.
func (c *records) Purge(ctx context.Context, keys ...string) error {
	for _, k := range keys {
		if err := c.s.Purge(ctx, layout.CtlStream, layout.CtlPrefix+k, 0); err != nil {
			return err
		}
	}
	return nil
}

// change reads the record of a queue, has f change it, and writes it. If another node has changed the record meanwhile,
// it begins again with the new one. Only of the latest record does it count that f refuses it.
func (c *records) change(ctx context.Context, id dms.QueueID, f func(*layout.Record) error) (*layout.Record, error) {
	if r, revision, ok := c.announced(id); ok && f(r) == nil {
		if _, err := c.Put(ctx, layout.RecordKey(id), streams.JSON(r), revision, 0); err == nil {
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
		_, err = c.Put(ctx, layout.RecordKey(id), streams.JSON(r), revision, 0)
		if errors.Is(err, ErrConflict) && ctx.Err() == nil {
			continue
		}
		if err != nil {
			return nil, err
		}
		return r, nil
	}
}

// noRecord says as much as if there were none.
const noRecord = "{}"

func isNone(r *layout.Record, revision uint64) bool {
	return revision == 0 || string(streams.JSON(r)) == noRecord
}

// latest returns the record of a queue as it is now. A leader that was replaced, and has not noticed, answers with an old
// one. So the record is written back, which JetStream refuses if there is a later one.
func (c *records) latest(ctx context.Context, id dms.QueueID) (*layout.Record, uint64, error) {
	for {
		value, revision, err := c.Get(ctx, layout.RecordKey(id))
		if err != nil {
			return nil, 0, err
		}
		ttl := time.Duration(0)
		if revision == 0 || string(value) == noRecord { // the queue may be deleted
			value, ttl = []byte(noRecord), time.Minute
		}
		revision, err = c.Put(ctx, layout.RecordKey(id), value, revision, ttl)
		if errors.Is(err, ErrConflict) && streams.Sleep(ctx, streams.FirstPause) {
			continue
		}
		if err != nil {
			return nil, 0, err
		}
		r := &layout.Record{}
		return r, revision, c.s.Read("queue "+string(id), value, r)
	}
}

// readAtOnce is how many records are read at the same time.
const readAtOnce = 64

// OfEach reads the records of many queues. One that cannot be read is nil.
func (c *records) OfEach(ctx context.Context, ids []dms.QueueID) ([]*layout.Record, error) {
	all := make([]*layout.Record, len(ids))
	readers, ctx := errgroup.WithContext(ctx)
	readers.SetLimit(readAtOnce)
	for i, id := range ids {
		readers.Go(func() (err error) {
			if all[i], _, err = c.Of(ctx, id); Unreadable(err) {
				return nil
			}
			return err
		})
	}
	return all, readers.Wait()
}

// announced returns the record of a queue if it was announced lately, and can be read.
func (c *records) announced(id dms.QueueID) (r *layout.Record, revision uint64, ok bool) {
	last, ok := c.heard.of(id)
	r = &layout.Record{}
	return r, last.revision, ok && json.Unmarshal(last.value, r) == nil
}

// recent is Of for who can do with an announced record.
func (c *records) recent(ctx context.Context, id dms.QueueID) (*layout.Record, uint64, error) {
	if r, revision, ok := c.announced(id); ok {
		return r, revision, nil
	}
	return c.Of(ctx, id)
}

// Of returns the record of a queue, which is empty if there is none, and its revision.
func (c *records) Of(ctx context.Context, id dms.QueueID) (*layout.Record, uint64, error) {
	value, revision, err := c.Get(ctx, layout.RecordKey(id))
	if err != nil {
		return nil, 0, err
	}
	r := &layout.Record{}
	if revision > 0 {
		if err := c.s.Read("queue "+string(id), value, r); err != nil {
			return nil, 0, err
		}
	}
	return r, revision, nil
}
