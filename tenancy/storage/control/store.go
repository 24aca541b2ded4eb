package control

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	bucket   = "monitor"
	stream   = "KV_" + bucket
	prefix   = "$KV." + bucket + "."
	replicas = 3
	// maxRecord bounds one record or log entry in bytes.
	maxRecord = 1 << 20
)

// ErrConflict means that the record has another revision than expected.
var ErrConflict = errors.New("the record was changed by somebody else")

// Record is one record with its key.
type Record struct {
	Key      string
	Value    []byte
	Revision uint64 // 0: there is none
}

// Store holds the records. It is safe for concurrent use.
type Store struct {
	conn *nats.Conn
	js   jetstream.JetStream
	kv   jetstream.Stream

	opened time.Time
	rounds *rounds
}

// Open opens the records, and creates their stream if needed. It retries until ctx ends. The caller
// closes the connection after the last use.
func Open(ctx context.Context, conn *nats.Conn) (*Store, error) {
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, fmt.Errorf("open control records: %w", err)
	}
	s := &Store{rounds: &rounds{next: make(map[roundKey]*round)}, conn: conn, js: js}
	config := jetstream.StreamConfig{
		Name: stream, Subjects: []string{prefix + ">"}, Storage: jetstream.FileStorage, Replicas: replicas,
		MaxMsgsPerSubject: 1, MaxMsgSize: maxRecord, Discard: jetstream.DiscardNew, AllowRollup: true,
		// No direct gets, because a follower may return a stale record.
		AllowDirect: false,
	}
	if s.kv, err = s.ensure(ctx, config); err != nil {
		return nil, fmt.Errorf("open control records: %w", err)
	}
	s.opened = time.Now()
	return s, nil
}

// ensure opens a stream, and creates or updates it if needed. It retries until ctx ends, because no server
// may respond while a cluster starts.
func (s *Store) ensure(ctx context.Context, config jetstream.StreamConfig) (jetstream.Stream, error) {
	var created jetstream.Stream
	err := jsclient.Retry(ctx, func(ctx context.Context) (err error) {
		if created, err = s.js.Stream(ctx, config.Name); err == nil {
			have := created.CachedInfo().Config
			if have.MaxBytes == config.MaxBytes && have.MaxAge == config.MaxAge && have.Compression == config.Compression {
				return nil
			}
			created, err = s.js.UpdateStream(ctx, config)
			return err
		}
		if errors.Is(err, jetstream.ErrStreamNotFound) {
			created, err = s.js.CreateStream(ctx, config)
		}
		if errors.Is(err, jetstream.ErrStreamNotFound) {
			return jetstream.ErrNoStreamResponse // another node is creating it
		}
		return err
	})
	return created, err
}

// Get reads a record from the leader. Revision 0 means that there is none.
func (s *Store) Get(ctx context.Context, key string) (r Record, err error) {
	r.Key = key
	err = jsclient.RetryNew(ctx, s.opened, func(ctx context.Context) error {
		m, err := s.kv.GetLastMsgForSubject(ctx, prefix+key)
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			return nil
		}
		if err == nil {
			r.Value, r.Revision = m.Data, m.Sequence
		}
		return err
	})
	if err != nil {
		return r, fmt.Errorf("read record %s: %w", key, err)
	}
	return r, nil
}

// Put replaces the record if it has this revision, 0 for a new one. It returns the new revision, or
// ErrConflict. If a response is lost, the write is retried with the same id. So the result is
// always that of this write.
func (s *Store) Put(ctx context.Context, key string, value []byte, revision uint64) (uint64, error) {
	m := nats.NewMsg(prefix + key)
	m.Data = value
	m.Header.Set(jetstream.ExpectedLastSubjSeqHeader, strconv.FormatUint(revision, 10))
	m.Header.Set(jetstream.MsgIDHeader, nats.NewInbox())
	var next uint64
	err := jsclient.RetryNew(ctx, s.opened, func(ctx context.Context) error {
		return jsclient.CompareAndSet(ctx, func() error {
			ack, err := s.js.PublishMsg(ctx, m)
			if err == nil {
				next = ack.Sequence
			}
			return err
		})
	})
	if jsclient.WrongSequence(err) {
		return 0, ErrConflict
	}
	if err != nil {
		return 0, fmt.Errorf("write record %s: %w", key, err)
	}
	return next, nil
}

// Delete removes a record regardless of its revision.
func (s *Store) Delete(ctx context.Context, key string) error {
	err := jsclient.RetryNew(ctx, s.opened, func(ctx context.Context) error {
		return s.kv.Purge(ctx, jetstream.WithPurgeSubject(prefix+key))
	})
	if err != nil {
		return fmt.Errorf("delete record %s: %w", key, err)
	}
	return nil
}

// List reads the records that match a pattern and were changed at a revision or later, in the order
// of their changes. From 0 it reads all. "*" in the pattern stands for one word, and ">" at its end
// for all that follow.
func (s *Store) List(ctx context.Context, pattern string, from uint64) (all []Record, err error) {
	for from = max(from, 1); ; {
		var next *jetstream.RawStreamMsg
		err := jsclient.RetryNew(ctx, s.opened, func(ctx context.Context) (err error) {
			next, err = s.kv.GetMsg(ctx, from, jetstream.WithGetMsgSubject(prefix+pattern))
			if errors.Is(err, jetstream.ErrMsgNotFound) {
				next, err = nil, nil
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("list records %s: %w", pattern, err)
		}
		if next == nil {
			return all, nil
		}
		all = append(all, Record{Key: next.Subject[len(prefix):], Value: next.Data, Revision: next.Sequence})
		from = next.Sequence + 1
	}
}
