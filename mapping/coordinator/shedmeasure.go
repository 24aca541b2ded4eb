package coordinator

import (
	"context"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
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
func (m *Manager) excessOverQuota(ctx context.Context) (int64, error) {
	if _, tight, err := m.Store.Quota.Pressure(ctx); err != nil || !tight { // an estimate may only spare the measurement
		return 0, err
	}
	used, limit, err := m.Store.Quota.Measure(ctx)
	return aboveShedLevel(used, limit), err
}

// excessOverMaxBytes measures by how many bytes the queue exceeds 90% of its max_bytes. Like a send, it does not count the
// stored messages that all groups have settled. It leaves out delayed messages and dead letters, so that a message which is
// moving never counts twice.
func (c *Coordinator) excessOverMaxBytes(ctx context.Context, limit int64) (int64, error) {
	id := c.Queue.Ref.Queue
	info, err := c.store.Streams.PresentInfo(ctx, id)
	if err != nil {
		return 0, err
	}
	var retained RetainedRange
	var settled groupstate.SeqRanges
	c.locked(func() { retained, settled = c.space.retained, c.settledByAllLocked() })
	var copies int64
	if retained.Count > 0 {
		err = c.manager.scanCopies(ctx, id, func(m storedMessage) bool {
			if retained.Copies.Has(m.seq) && !settled.Has(m.seq) {
				copies += m.bytes
			}
			return true
		})
	}
	state := info.State
	withConsumed := aboveShedLevel(copies+int64(state.Bytes), limit)
	if err != nil || withConsumed <= 0 {
		return withConsumed, err
	}
	settled.Add(1, retained.Removed)
	consumed := settled.Within(state.FirstSeq, state.LastSeq)
	if consumed.Count(0) > state.Msgs/2 { // reading the other messages is cheaper
		live, _, err := c.manager.sizeOf(ctx, id, consumed.Gaps(state.FirstSeq, state.LastSeq))
		return aboveShedLevel(copies+live, limit), err
	}
	consumedBytes, found, err := c.manager.sizeOf(ctx, id, consumed)
	if err != nil || found < consumed.Count(0) { // the stream was purged meanwhile
		return 0, err
	}
	return withConsumed - consumedBytes, nil
}

// sizeOf returns the bytes and the number of those of the messages that a queue's stream still has.
func (m *Manager) sizeOf(ctx context.Context, id domain.QueueID, seqs groupstate.SeqRanges) (bytes int64, found uint64, err error) {
	if len(seqs) == 0 {
		return 0, 0, nil
	}
	err = m.scanStream(ctx, id, seqs[0][0], seqs[len(seqs)-1][1], func(msg storedMessage) bool {
		if seqs.Has(msg.seq) {
			bytes, found = bytes+msg.bytes, found+1
		}
		return true
	})
	return bytes, found, err
}

// storedMessage is the size and age of one of a queue's messages.
type storedMessage struct {
	queue domain.QueueID
	seq   uint64
	at    time.Time
	bytes int64
}

// scanStream calls f with the messages from first to last in a queue's stream, until it returns false.
func (m *Manager) scanStream(ctx context.Context, id domain.QueueID, first, last uint64, f func(storedMessage) bool) error {
	return m.scanSizes(ctx, schema.StreamName(id), ">", first, func(msg jsclient.Message) bool {
		return msg.Seq <= last && f(storedMessage{id, msg.Seq, msg.Stored, msg.StoredSize()}) && msg.Seq < last
	})
}

// scanCopies calls f with the queue's messages that were copied to the spill stream, until it returns false.
func (m *Manager) scanCopies(ctx context.Context, id domain.QueueID, f func(storedMessage) bool) error {
	err := m.scanSizes(ctx, schema.SpillStream, schema.CopiesFilter(id), 1, func(msg jsclient.Message) bool {
		bytes := msg.StoredSize()
		original, err := schema.OriginalOf(msg)
		return err != nil || f(storedMessage{id, original.Seq, original.Stored, bytes})
	})
	if jsclient.NoStream(err) {
		return nil
	}
	return err
}

func (m *Manager) scanSizes(ctx context.Context, stream, filter string, from uint64, f func(jsclient.Message) bool) error {
	for {
		got, err := m.Store.Account.ScanToEnd(ctx, stream, filter, from, sizeScanMessages, sizeScanBytes)
		if err != nil || len(got) == 0 {
			return err
		}
		for _, msg := range got {
			if !f(msg) {
				return nil
			}
			from = msg.Seq + 1
		}
	}
}
