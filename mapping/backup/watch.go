package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// queueHistory summarizes all versions of a queue's settings that a backup has seen.
type queueHistory struct {
	name       string               // empty unless the history includes the queue's creation-time settings
	streams    []string             // that the queue has had
	unreadable bool                 // a version of its record could not be decoded
	targets    bool                 // the queue has had a group that pushes to a queue or URL
	receivers  []domain.Destination // the queues of all its past and present targets and redrive policies
}

// with returns all with one more element, unless it has it. It does not modify all, which a copy of the history may share.
func with[T comparable](all []T, one T) []T {
	if slices.Contains(all, one) {
		return all
	}
	return append(slices.Clip(all), one)
}

func (h *queueHistory) addPolicy(attributes map[string]string) {
	if id := domain.QueueID(attributes[domain.SQSDeadQueue]); id != "" {
		h.receivers = with(h.receivers, domain.Destination{ID: id})
	}
}

func (h *queueHistory) addConfig(config jetstream.StreamConfig) {
	if q, err := schema.ParseQueueConfig(domain.QueueRef{}, config); err == nil {
		h.name = q.Name
		h.addPolicy(q.SQS)
	}
}

// addRecord merges one version of the queue's record into the history. r is nil if that version is unreadable.
func (h *queueHistory) addRecord(id domain.QueueID, r *schema.Record) {
	if r == nil {
		h.unreadable = true
		return
	}
	if usesStream(r) {
		h.streams = with(h.streams, schema.NumberedStream(id, r.Stream.Number))
	}
	for _, g := range r.Groups {
		if t := g.Routing().Target; t != nil {
			h.targets, h.receivers = true, with(with(h.receivers, t.Queue), t.DeadLetter)
		}
	}
	h.addPolicy(r.Attributes.SQS)
	if config, err := r.Stream.NextConfig(); err == nil {
		h.addConfig(config)
	}
}

// usesStream reports whether a queue has a stream. A queue always records its stream before it stores a message.
func usesStream(r *schema.Record) bool {
	return !r.Stream.Hibernated() && (r.Stream.Number > 0 || len(r.Stream.Users) > 0)
}

// decodeRecord decodes a queue record. It returns nil if the record is unreadable.
func decodeRecord(data []byte) *schema.Record {
	r := new(schema.Record)
	if json.Unmarshal(data, r) != nil {
		return nil
	}
	return r
}

// recordWatch follows record changes during one round, to know where even a deleted queue or redrive policy sent messages.
type recordWatch struct {
	subscription *nats.Subscription

	mu          sync.Mutex
	first, last uint64 // latest gap-free range of sequences in the change notifications
	queues      map[domain.QueueID]*queueHistory
}

func watchRecords(conn *nats.Conn, log *slog.Logger) (w *recordWatch, err error) {
	w = &recordWatch{queues: make(map[domain.QueueID]*queueHistory)}
	w.subscription, err = conn.Subscribe(schema.WakeCtl+">", func(m *nats.Msg) {
		defer panics.Recover(log, "backup", nil) // history then reports a gap
		w.receive(m)
	})
	return w, err
}

func (w *recordWatch) stop() { _ = w.subscription.Unsubscribe() } // fails only if the connection is closed

func (w *recordWatch) receive(m *nats.Msg) {
	seq, err := strconv.ParseUint(m.Header.Get(jetstream.SequenceHeader), 10, 64)
	if err != nil {
		return
	}
	if id, ok := schema.QueueOfRecord(schema.CtlPrefix + strings.TrimPrefix(m.Subject, schema.WakeCtl)); ok {
		w.update(id, func(h *queueHistory) { h.addRecord(id, decodeRecord(m.Data)) })
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.last == 0 || seq != w.last+1 {
		w.first = seq
	}
	w.last = seq
}

func (w *recordWatch) update(id domain.QueueID, change func(*queueHistory)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.queues[id] == nil {
		w.queues[id] = new(queueHistory)
	}
	change(w.queues[id])
}

func (w *recordWatch) history(id domain.QueueID) (h queueHistory) {
	w.update(id, func(known *queueHistory) { h = *known })
	return h
}

// streamsOf returns all streams that the queues have had. A queue whose name is unknown matches every name.
func (w *recordWatch) streamsOf(queues []domain.Destination) (names []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, h := range w.queues {
		if slices.ContainsFunc(queues, func(d domain.Destination) bool { return d.ID == id || d.ByName && cmp.Or(h.name, d.Name) == d.Name }) {
			names = append(names, h.streams...)
		}
	}
	return names
}

// await reports whether the histories include every record with a sequence in (from, to]. Notifications can be lost.
func (w *recordWatch) await(ctx context.Context, from, to uint64) (complete bool) {
	for deadline := time.Now().Add(jsclient.AttemptFor); to > from; {
		w.mu.Lock()
		first, last := w.first, w.last
		w.mu.Unlock()
		if last >= to || time.Now().After(deadline) || !tick.Sleep(ctx, jsclient.FirstPause) {
			return last >= to && first <= from+1
		}
	}
	return true
}
