package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	logSubjects = "log."
	// readAtOnce and readBytes limit one response to a read.
	readAtOnce = 500
	readBytes  = 4 << 20
	readWithin = 10 * time.Second
	// dedupeWindow is how long the ID of an entry prevents a second copy.
	dedupeWindow = 2 * time.Minute
)

// LogOptions set the retention of a Log, which drops the oldest entries of the projects that hold the most.
type LogOptions struct {
	Name   string        // one word, part of the names it is stored under
	MaxAge time.Duration // 0 keeps entries until there are too many
	Bytes  int64         // of all entries together
	PerKey int64         // entries of one key; 0 is no limit
}

// Log stores entries under keys. Entries never change.
type Log struct {
	conn  *nats.Conn
	js    jetstream.JetStream
	name  string
	bytes int64

	appended atomic.Int64 // bytes since the last trim
	trimming atomic.Bool
}

// OpenLog opens a log, and creates or updates its stream if needed. It retries until ctx ends. Entries are not compressed, because
// JetStream has had errors with compressed blocks that it cuts, encrypts or sends to other servers. Compressed streams stay readable.
func OpenLog(ctx context.Context, conn *nats.Conn, o LogOptions) (*Log, error) {
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	config := jetstream.StreamConfig{
		Name: "log_" + o.Name, Subjects: []string{logSubjects + o.Name + ".>"}, Storage: jetstream.FileStorage,
		Replicas: 3, MaxAge: o.MaxAge, MaxBytes: o.Bytes, MaxMsgsPerSubject: cmp.Or(o.PerKey, -1), MaxMsgSize: maxRecord,
		Discard: jetstream.DiscardOld, AllowDirect: true, Duplicates: min(cmp.Or(o.MaxAge, dedupeWindow), dedupeWindow),
	}
	err = jsclient.Retry(ctx, func(ctx context.Context) error {
		stream, err := jsclient.FindStream(ctx, js, config.Name)
		if err == nil {
			if have := stream.CachedInfo().Config; have.MaxBytes != config.MaxBytes || have.MaxAge != config.MaxAge || have.Compression != config.Compression {
				_, err = js.UpdateStream(ctx, config)
			}
		} else if errors.Is(err, jetstream.ErrStreamNotFound) {
			if _, err = js.CreateStream(ctx, config); errors.Is(err, jetstream.ErrStreamNotFound) {
				return jetstream.ErrNoStreamResponse // another node is creating it
			}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("open log %s: %w", o.Name, err)
	}
	return &Log{conn: conn, js: js, name: o.Name, bytes: o.Bytes}, nil
}

// Append stores an entry under the key, unless one with the same id was stored within dedupeWindow.
func (l *Log) Append(ctx context.Context, key, id string, value []byte) error {
	err := jsclient.Retry(ctx, func(ctx context.Context) error {
		_, err := l.js.Publish(ctx, logSubjects+l.name+"."+key, value, jetstream.WithMsgID(id))
		return err
	})
	if err != nil {
		return fmt.Errorf("append to log %s: %w", l.name, err)
	}
	l.recordAppended(len(value) + entryOverhead)
	return nil
}

// Read calls f with the key's entries since a time, oldest first, until f fails. The newest entries may be missing.
func (l *Log) Read(ctx context.Context, key string, from time.Time, f func(at time.Time, value []byte) error) error {
	request := map[string]any{"next_by_subj": logSubjects + l.name + "." + key, "batch": readAtOnce, "max_bytes": readBytes}
	if from.Unix() > 0 {
		request["start_time"] = from.UTC().Format(time.RFC3339Nano)
	} else {
		request["seq"] = 1
	}
	for {
		last, more, err := l.batch(ctx, request, f)
		if err != nil {
			return fmt.Errorf("read log %s: %w", l.name, err)
		}
		if !more {
			return nil
		}
		delete(request, "start_time")
		request["seq"] = last + 1
	}
}

// Last returns the newest entry of the key. ok is false if there is none.
func (l *Log) Last(ctx context.Context, key string) (at time.Time, value []byte, ok bool, err error) {
	err = jsclient.Retry(ctx, func(ctx context.Context) error {
		// The library would query any replica, and one may not have the last change yet.
		m, err := l.conn.RequestWithContext(ctx, "$JS.API.STREAM.MSG.GET.log_"+l.name, jsclient.JSON(map[string]any{"last_by_subj": logSubjects + l.name + "." + key}))
		if err != nil {
			return err
		}
		var found struct {
			Message struct {
				Data []byte    `json:"data"`
				Time time.Time `json:"time"`
			} `json:"message"`
		}
		if err := jsclient.Reply(m, &found); err != nil {
			return err
		}
		at, value, ok = found.Message.Time, found.Message.Data, true
		return nil
	})
	if jsclient.Absent(err) {
		return at, value, false, nil
	}
	if err != nil {
		return at, value, false, fmt.Errorf("read log %s: %w", l.name, err)
	}
	return at, value, ok, nil
}

// Forget removes all entries of the keys that match a pattern.
func (l *Log) Forget(ctx context.Context, pattern string) error {
	err := jsclient.Retry(ctx, func(ctx context.Context) error {
		stream, err := l.js.Stream(ctx, "log_"+l.name)
		if err != nil {
			return err
		}
		return stream.Purge(ctx, jetstream.WithPurgeSubject(logSubjects+l.name+"."+pattern))
	})
	if err != nil {
		return fmt.Errorf("purge log %s: %w", l.name, err)
	}
	return nil
}

// batch reads several entries. It returns the sequence of the last one, and whether there may be more.
func (l *Log) batch(ctx context.Context, request map[string]any, f func(at time.Time, value []byte) error) (last uint64, more bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, readWithin)
	defer cancel()
	sub, err := l.conn.SubscribeSync(l.conn.NewInbox())
	if err != nil {
		return 0, false, err
	}
	defer func() { err = errors.Join(err, sub.Unsubscribe()) }()
	if err := l.conn.PublishMsg(&nats.Msg{Subject: "$JS.API.DIRECT.GET.log_" + l.name, Reply: sub.Subject, Data: jsclient.JSON(request)}); err != nil {
		return 0, false, err
	}
	for {
		m, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			return last, false, err
		}
		switch status := m.Header.Get("Status"); status {
		case "":
		case "204": // the end of the response; it has the number of remaining entries
			return last, last > 0 && m.Header.Get("Nats-Num-Pending") != "0", nil
		case "404":
			return last, false, nil
		default:
			return last, false, fmt.Errorf("%s %s", status, m.Header.Get("Description"))
		}
		if last, err = strconv.ParseUint(m.Header.Get(jetstream.SequenceHeader), 10, 64); err != nil {
			return last, false, fmt.Errorf("sequence: %w", err)
		}
		at, err := time.Parse(time.RFC3339Nano, m.Header.Get(jetstream.TimeStampHeaer))
		if err != nil {
			return last, false, fmt.Errorf("time: %w", err)
		}
		if err := f(at, m.Data); err != nil {
			return last, false, err
		}
	}
}
