package kv

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	replicas      = 3
	maxRecord     = 64 << 10        // bytes; see Config.MaxRecord
	writtenWithin = 4 * time.Second // then a write is repeated
	// operation is the header that marks a deleted record, as in the key-value buckets of NATS.
	operation = "KV-Operation"
)

var (
	// ErrConflict means that the record has another revision than the caller expected.
	ErrConflict = errors.New("the record was modified concurrently")
	// ErrUnsafe means that the bucket exists with settings that could lose records.
	ErrUnsafe = errors.New("the bucket has the wrong replication settings")
)

type Config struct {
	Name        string // letters
	Description string
	MaxRecord   int32 // bytes of one record in a new bucket; 0 means 64 KiB
	MaxBytes    int64 // 0 is no limit, and removes the limit of an existing bucket
	Expiring    bool  // records can expire; see Bucket.Write
	// WriteIDs gives each write an ID, so that JetStream recognizes its retry. The result of a write is then exact, even if
	// another one stores the same value or replaces it at once. Each ID costs memory for two minutes.
	WriteIDs bool
}

// Record is one record. If it was deleted, Value is nil.
type Record struct {
	Key      string
	Value    []byte
	Note     string // of a deleted record; see Bucket.Delete
	Revision uint64 // counts the changes of the whole bucket; 0 if there never was such a record
	Written  time.Time
	Ends     time.Time // when it expires, to about a second; zero if never
}

// Bucket reads and writes records. The leader serves every read. It is safe for concurrent use.
type Bucket struct {
	js       jetstream.JetStream
	stream   jetstream.Stream
	name     string // of the stream
	subjects string // prefix
	opened   time.Time
	writeIDs bool
}

// Open opens or creates the bucket. A starting cluster has no leader, so it retries until ctx ends, except after ErrUnsafe.
func Open(ctx context.Context, conn *nats.Conn, c Config) (*Bucket, error) {
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	var b *Bucket
	err = jsclient.Retry(ctx, func(ctx context.Context) (err error) {
		if b, err = tryOpen(ctx, js, c); err == nil || errors.Is(err, ErrUnsafe) {
			return err
		}
		return jsclient.MarkTransient(err)
	})
	return b, err
}

func Exists(ctx context.Context, conn *nats.Conn, name string) (bool, error) {
	js, err := jetstream.New(conn)
	if err != nil {
		return false, err
	}
	err = jsclient.Retry(ctx, func(ctx context.Context) error {
		_, err := jsclient.FindStream(ctx, js, "KV_"+name)
		return err
	})
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return false, nil
	}
	return err == nil, err
}

func tryOpen(ctx context.Context, js jetstream.JetStream, c Config) (*Bucket, error) {
	b := &Bucket{js: js, name: "KV_" + c.Name, subjects: "$KV." + c.Name + ".", opened: time.Now(), writeIDs: c.WriteIDs}
	// The key-value API of NATS would allow direct gets, which followers serve with stale data.
	config := jetstream.StreamConfig{
		Name:              b.name,
		Description:       c.Description,
		Subjects:          []string{b.subjects + ">"},
		Storage:           jetstream.FileStorage,
		Replicas:          replicas,
		MaxMsgsPerSubject: 1,
		MaxMsgSize:        cmp.Or(c.MaxRecord, maxRecord),
		Discard:           jetstream.DiscardNew,
		DenyDelete:        true,
		MaxBytes:          c.MaxBytes,
		AllowRollup:       true,
		AllowMsgTTL:       c.Expiring,
		AllowDirect:       false,
	}
	stream, err := jsclient.FindStream(ctx, js, config.Name)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		stream, err = js.CreateStream(ctx, config)
	}
	if err != nil {
		return nil, err
	}
	if got := stream.CachedInfo().Config; got.Replicas != replicas || got.AllowDirect || c.Expiring && !got.AllowMsgTTL {
		return nil, fmt.Errorf("%w: %s has %d replicas, direct gets %t, record TTLs %t", ErrUnsafe, c.Name, got.Replicas, got.AllowDirect, got.AllowMsgTTL)
	}
	if got := stream.CachedInfo().Config; c.MaxBytes == 0 && got.MaxBytes > 0 {
		got.MaxBytes = -1 // earlier versions accept this, and do not restore their limit
		if stream, err = js.UpdateStream(ctx, got); err != nil {
			return nil, err
		}
	}
	b.stream = stream
	return b, nil
}

// FenceOldNodes keeps nodes that read only format 1 from opening the bucket. They reject one whose records can expire, unless they need
// that themselves. JetStream cannot undo this setting.
func (b *Bucket) FenceOldNodes(ctx context.Context) error {
	return jsclient.Retry(ctx, func(ctx context.Context) error {
		info, err := b.stream.Info(ctx)
		if err != nil || info.Config.AllowMsgTTL {
			return err
		}
		info.Config.AllowMsgTTL = true
		_, err = b.js.UpdateStream(ctx, info.Config)
		return err
	})
}

// Get returns a record. If there never was one, its revision is 0.
func (b *Bucket) Get(ctx context.Context, key string) (Record, error) {
	i, _, err := b.ask(ctx, func(ctx context.Context) (*jetstream.RawStreamMsg, error) {
		return b.stream.GetLastMsgForSubject(ctx, b.subjects+key)
	})
	if err != nil {
		return Record{}, fmt.Errorf("read record: %w", err)
	}
	i.Key = key
	return i, nil
}

// Next returns the first change at or after the revision, if there is one. Only the latest change of each record is known.
func (b *Bucket) Next(ctx context.Context, from uint64) (i Record, ok bool, err error) {
	return b.next(ctx, ">", from) // the server matches no subjects for this filter
}

// List returns the records that match a pattern and were changed at a revision or later, in the order of their changes. "*" in the
// pattern stands for one word, and ">" at its end for all that follow.
func (b *Bucket) List(ctx context.Context, pattern string, from uint64) (all []Record, err error) {
	for from = max(from, 1); ; {
		r, ok, err := b.next(ctx, b.subjects+pattern, from)
		if err != nil {
			return nil, err
		}
		if !ok {
			return all, nil
		}
		all, from = append(all, r), r.Revision+1
	}
}

func (b *Bucket) next(ctx context.Context, filter string, from uint64) (i Record, ok bool, err error) {
	i, ok, err = b.ask(ctx, func(ctx context.Context) (*jetstream.RawStreamMsg, error) {
		return b.stream.GetMsg(ctx, from, jetstream.WithGetMsgSubject(filter))
	})
	if err != nil {
		err = fmt.Errorf("read changes: %w", err)
	}
	return i, ok, err
}

func (b *Bucket) ask(ctx context.Context, f func(context.Context) (*jetstream.RawStreamMsg, error)) (i Record, ok bool, err error) {
	var m *jetstream.RawStreamMsg
	err = jsclient.RetryNew(ctx, b.opened, func(ctx context.Context) (err error) {
		m, err = f(ctx)
		return err
	})
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return Record{}, false, nil
	}
	if err != nil {
		return Record{}, false, err
	}
	return b.recordOf(m), true, nil
}

func (b *Bucket) recordOf(m *jetstream.RawStreamMsg) Record {
	i := Record{Key: strings.TrimPrefix(m.Subject, b.subjects), Revision: m.Sequence, Written: m.Time}
	if ttl, err := time.ParseDuration(m.Header.Get(jetstream.MsgTTLHeader)); err == nil {
		i.Ends = m.Time.Add(ttl)
	}
	if m.Header.Get(operation) == "" {
		i.Value = m.Data
	} else {
		i.Note = string(m.Data)
	}
	return i
}

// Write replaces the record if it still has the revision at, or 0 if it never existed, and otherwise returns ErrConflict. Nil data deletes
// it, and a ttl of 0 never expires. Write retries until ctx ends. Without Config.WriteIDs, a conflict of a retry counts as success if the
// record has the same value.
func (b *Bucket) Write(ctx context.Context, key string, data []byte, at uint64, ttl time.Duration) (Record, error) {
	return b.publish(ctx, key, data, "", ttl, &at)
}

// Delete is Write with nil data, and stores a note in the tombstone. Earlier versions ignore the note.
func (b *Bucket) Delete(ctx context.Context, key, note string, at uint64, ttl time.Duration) (Record, error) {
	return b.publish(ctx, key, nil, note, ttl, &at)
}

// Put is Write for a record that never expires, and returns its new revision. An empty value does not delete the record.
func (b *Bucket) Put(ctx context.Context, key string, value []byte, at uint64) (uint64, error) {
	r, err := b.Write(ctx, key, append([]byte{}, value...), at, 0)
	return r.Revision, err
}

// Purge removes a record regardless of its revision. It leaves no tombstone, so Scan does not report the change.
func (b *Bucket) Purge(ctx context.Context, key string) error {
	err := jsclient.RetryNew(ctx, b.opened, func(ctx context.Context) error {
		return b.stream.Purge(ctx, jetstream.WithPurgeSubject(b.subjects+key))
	})
	if err != nil {
		return fmt.Errorf("delete record: %w", err)
	}
	return nil
}

// Overwrite is Write without a comparison.
func (b *Bucket) Overwrite(ctx context.Context, key string, data []byte, ttl time.Duration) (Record, error) {
	return b.publish(ctx, key, data, "", ttl, nil)
}

func (b *Bucket) publish(ctx context.Context, key string, data []byte, note string, ttl time.Duration, at *uint64) (Record, error) {
	var opts []jetstream.PublishOpt
	if at != nil {
		opts = append(opts, jetstream.WithExpectLastSequencePerSubject(*at))
	}
	if ttl > 0 {
		opts = append(opts, jetstream.WithMsgTTL(ttl))
	}
	if b.writeIDs {
		opts = append(opts, jetstream.WithMsgID(rand.Text()))
	}
	var i Record
	unanswered := false
	err := jsclient.RetryEach(ctx, writtenWithin, func(ctx context.Context) error {
		m := &nats.Msg{Subject: b.subjects + key, Data: data, Header: nats.Header{}}
		if data == nil {
			m.Header.Set(operation, "DEL")
			m.Data = []byte(note)
		}
		var ack *jetstream.PubAck
		err := jsclient.CompareAndSet(ctx, func() (err error) {
			ack, err = b.js.PublishMsg(ctx, m, opts...)
			return err
		})
		if jsclient.WrongSequence(err) {
			if unanswered && !b.writeIDs {
				there, err := b.Get(ctx, key)
				if err == nil && there.Revision > *at && bytes.Equal(there.Value, data) {
					i = there
					return nil
				}
			}
			return ErrConflict
		}
		if err != nil {
			unanswered = true // or JetStream has rejected the write, which makes no difference here
			return err
		}
		i = Record{Key: key, Value: data, Note: note, Revision: ack.Sequence, Written: time.Now()}
		if ttl > 0 {
			i.Ends = i.Written.Add(ttl)
		}
		return nil
	})
	if err != nil && !errors.Is(err, ErrConflict) {
		err = fmt.Errorf("write record: %w", err)
	}
	return i, err
}
