package coordinator

import (
	"context"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

// The measurements behind shed.go. They come from stream leaders and from the sizes of single messages, never from a mean.

const (
	// One read for sizes returns at most this many messages and bytes.
	sizeScanMessages, sizeScanBytes = 256, 1 << 20
)

// aboveShedLevel returns by how many bytes a usage exceeds 90% of its limit.
func aboveShedLevel(used, limit int64) int64 { return used - (limit - limit/10) }

// excessOverQuota measures by how many bytes the project exceeds 90% of its quota. The result is not positive if it does not.
func (s *Manager) excessOverQuota(ctx context.Context) (int64, error) {
	if _, tight, err := s.Store.Quota.Pressure(ctx); err != nil || !tight { // an estimate may only spare the measurement
		return 0, err
	}
	used, limit, err := s.Store.Quota.Measure(ctx)
	return aboveShedLevel(used, limit), err
}

// excessOverMaxBytes is excessOverQuota for the queue's max_bytes, which does not count removed messages that are still stored.
func (h *Coordinator) excessOverMaxBytes(ctx context.Context, limit int64) (int64, error) {
	id := h.Q.Ref.Queue
	info, err := h.s.Store.PresentInfo(ctx, id)
	if err != nil {
		return 0, err
	}
	state, retained := info.State, h.currentRetained()
	var used int64
	count := func(m storedMessage) bool {
		if !retained.excludes(m.seq) {
			used += m.bytes
		}
		return true
	}
	if retained.Count > 0 {
		if err := h.s.scanCopies(ctx, id, count); err != nil {
			return 0, err
		}
	}
	withRemoved := aboveShedLevel(used+int64(state.Bytes), limit)
	if withRemoved <= 0 || retained.Removed < state.FirstSeq {
		return withRemoved, nil
	}
	removedMessages := retained.Removed + 1 - state.FirstSeq
	if removedMessages > state.Msgs/2 { // reading the other messages is cheaper
		err := h.s.scanStream(ctx, id, retained.Removed+1, state.LastSeq, count)
		return aboveShedLevel(used, limit), err
	}
	var seen uint64
	err = h.s.scanStream(ctx, id, state.FirstSeq, retained.Removed, func(m storedMessage) bool {
		seen++
		withRemoved -= m.bytes
		return true
	})
	if err != nil || seen < removedMessages { // the stream was purged meanwhile
		return 0, err
	}
	return withRemoved, nil
}

// storedMessage is the size and age of one of a queue's messages.
type storedMessage struct {
	queue domain.QueueID
	seq   uint64
	at    time.Time
	bytes int64
}

// scanStream calls f with the messages from first to last in a queue's stream, until it returns false.
func (s *Manager) scanStream(ctx context.Context, id domain.QueueID, first, last uint64, f func(storedMessage) bool) error {
	return s.scanSizes(ctx, schema.StreamName(id), ">", first, func(m jsclient.Message) bool {
		return m.Seq <= last && f(storedMessage{id, m.Seq, m.Stored, m.StoredSize()}) && m.Seq < last
	})
}

// scanCopies is scanStream for the messages that were copied to schema.SpillStream.
func (s *Manager) scanCopies(ctx context.Context, id domain.QueueID, f func(storedMessage) bool) error {
	err := s.scanSizes(ctx, schema.SpillStream, schema.CopiesFilter(id), 1, func(m jsclient.Message) bool {
		bytes := m.StoredSize()
		original, err := schema.OriginalOf(m)
		return err != nil || f(storedMessage{id, original.Seq, original.Stored, bytes})
	})
	if jsclient.NoStream(err) {
		return nil
	}
	return err
}

func (s *Manager) scanSizes(ctx context.Context, stream, filter string, from uint64, f func(jsclient.Message) bool) error {
	for {
		got, err := s.Store.Account.ScanToEnd(ctx, stream, filter, from, sizeScanMessages, sizeScanBytes)
		if err != nil || len(got) == 0 {
			return err
		}
		for _, m := range got {
			if !f(m) {
				return nil
			}
			from = m.Seq + 1
		}
	}
}
