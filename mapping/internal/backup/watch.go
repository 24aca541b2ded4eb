package backup

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/panics"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// queueHistory summarizes all versions of a queue's settings that a backup has seen.
type queueHistory struct {
	configured bool          // the history includes the queue's creation-time settings
	hadStream  bool          // the queue has had a stream
	targets    bool          // the queue has had a group that pushes to a queue or URL, or an unreadable record
	deadQueues []dms.QueueID // dead-letter queues of all the queue's past and present redrive policies
}

func (h *queueHistory) addPolicy(attributes map[string]string) {
	if id := dms.QueueID(attributes[dms.SQSDeadQueue]); id != "" && !slices.Contains(h.deadQueues, id) {
		h.deadQueues = append(h.deadQueues, id)
	}
}

func (h *queueHistory) addConfig(config jetstream.StreamConfig) {
	if q, err := layout.ParseQueueConfig(dms.QueueRef{}, config); err == nil {
		h.configured = true
		h.addPolicy(q.SQS)
	}
}

// addRecord merges one version of the queue's record into the history. r is nil if that version is unreadable.
func (h *queueHistory) addRecord(r *layout.Record) {
	if r == nil {
		h.hadStream, h.targets = true, true
		return
	}
	h.hadStream, h.targets = h.hadStream || usesStream(r), h.targets || r.HasTargets()
	h.addPolicy(r.Attributes.SQS)
	if config, err := r.Stream.NextConfig(); err == nil {
		h.addConfig(config)
	}
}

// usesStream reports whether a queue has a JetStream stream, according to its record r. A queue always records its stream
// before it stores a message.
func usesStream(r *layout.Record) bool {
	return !r.Stream.Asleep() && (r.Stream.Number > 0 || len(r.Stream.Users) > 0)
}

// decodeRecord decodes a queue record. It returns nil if the record is unreadable.
func decodeRecord(data []byte) *layout.Record {
	r := new(layout.Record)
	if json.Unmarshal(data, r) != nil {
		return nil
	}
	return r
}

// recordWatch subscribes to changes of a project's records during one backup round. It tracks where a queue may have
// sent its messages, even if the queue or its redrive policy has since been deleted.
type recordWatch struct {
	subscription *nats.Subscription

	mu          sync.Mutex
	first, last uint64 // latest gap-free range of sequences in the change notifications
	queues      map[dms.QueueID]*queueHistory
}

func watchRecords(conn *nats.Conn, log *slog.Logger) (w *recordWatch, err error) {
	w = &recordWatch{queues: make(map[dms.QueueID]*queueHistory)}
	w.subscription, err = conn.Subscribe(layout.WakeCtl+">", func(m *nats.Msg) {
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
	if id, ok := layout.QueueOfRecord(layout.CtlPrefix + strings.TrimPrefix(m.Subject, layout.WakeCtl)); ok {
		w.update(id, func(h *queueHistory) { h.addRecord(decodeRecord(m.Data)) })
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.last == 0 || seq != w.last+1 {
		w.first = seq
	}
	w.last = seq
}

func (w *recordWatch) update(id dms.QueueID, change func(*queueHistory)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.queues[id] == nil {
		w.queues[id] = new(queueHistory)
	}
	change(w.queues[id])
}

// history returns a queue's settings history. complete is true if the history includes every record with a sequence in
// (from, to]. A lost change notification makes the history incomplete.
func (w *recordWatch) history(ctx context.Context, id dms.QueueID, from, to uint64) (h queueHistory, complete bool) {
	for deadline := time.Now().Add(streams.AttemptFor); ; {
		w.mu.Lock()
		if known := w.queues[id]; known != nil {
			h = *known
			h.deadQueues = slices.Clone(h.deadQueues)
		}
		first, last := w.first, w.last
		w.mu.Unlock()
		switch {
		case to <= from:
			return h, true
		case last >= to:
			return h, first <= from+1
		case time.Now().After(deadline) || !streams.Sleep(ctx, streams.FirstPause):
			return h, false
		}
	}
}
