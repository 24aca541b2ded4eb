package backup

import (
	"context"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/journal"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

const (
	batchMessages = 1000
	batchBytes    = 4 << 20
)

// read copies the new messages of a stream into the backup. It reports whether any were removed before they could be copied.
func (c *Run) read(ctx context.Context, name string) (missed bool, err error) {
	if c.gone[name] {
		return false, nil
	}
	if missed, err = c.readExisting(ctx, name); !streamIsGone(err) {
		return missed, err
	}
	if id, isQueue := schema.ParseStreamName(name); isQueue {
		return c.recordGone(ctx, id, name)
	}
	_, missed = c.copied[name]
	delete(c.copied, name)
	return missed, nil
}

func streamIsGone(err error) bool {
	return jsclient.NoStream(err) || store.Has(err, errcode.QueueNotFound)
}

// recordGone drops the vanished stream of a deleted queue. It keeps that of a hibernated one, because the copied record refers to it. It
// reports whether the stream may have had messages that the backup lacks.
func (c *Run) recordGone(ctx context.Context, id domain.QueueID, name string) (missed bool, err error) {
	now, err := c.store.Streams.PresentInfo(ctx, id)
	switch one := c.copied[name]; {
	case streamIsGone(err) || store.Unreadable(err):
		delete(c.copied, name)
		c.gone[name] = true
	case err != nil:
		return false, err
	case one == nil || now.Config.Name == name || now.Config.FirstSeq == 0:
		return false, errQueuesChanged
	case one.Last+1 >= now.Config.FirstSeq:
		return false, nil
	default:
		one.Last = now.Config.FirstSeq - 1
		one.First, one.Messages, one.Bytes = one.Last+1, 0, 0
	}
	return true, nil
}

func (c *Run) readExisting(ctx context.Context, name string) (missed bool, err error) {
	started := time.Now()
	info, err := c.store.Account.Info(ctx, name, nil)
	if err != nil {
		return false, err
	}
	id, isQueue := schema.ParseStreamName(name)
	if isQueue {
		if info.Config.Name != name { // the named stream is gone, so the request was redirected to the queue's current stream
			return false, &errcode.Error{Code: errcode.QueueNotFound}
		}
		c.last[name] = max(c.last[name]+1, info.Config.FirstSeq) - 1 // sequence numbers continue after hibernation
		if c.watch != nil {
			c.watch.update(id, func(h *queueHistory) { h.addConfig(info.Config); h.streams = with(h.streams, name) })
		}
	}
	one := c.copied[name]
	if one == nil {
		one = &Stream{Started: started, First: max(info.State.FirstSeq, 1)}
		c.copied[name] = one
	}
	one.Config, one.Created, one.Messages, one.Bytes = info.Config, info.Created, info.State.Msgs, info.State.Bytes
	switch name {
	case schema.GroupsStream:
		one.Last, err = journal.Export(ctx, c.store, func(all []jsclient.Message) error { return c.take(name, false, all) })
	case schema.CtlStream:
		one.Last, err = c.readRecords(ctx)
		c.recordsAsOf = max(one.Last, info.State.LastSeq)
	default:
		var gapEnd uint64
		if gapEnd, err = c.readMessages(ctx, name, info.State); err != nil {
			return false, err // one.Last stays, so that recordGone does not take the copy for complete
		}
		one.Last, missed = max(one.Last, info.State.LastSeq), gapEnd > 0
		if isQueue { // readers treat a gap inside a queue as corruption
			one.First = max(one.First, gapEnd+1)
		}
	}
	one.First = min(one.First, one.Last+1)
	return missed, err
}

// readRecords copies the project's records, and returns the last sequence read. One that changes meanwhile is found again later.
func (c *Run) readRecords(ctx context.Context) (last uint64, err error) {
	for {
		next, err := c.store.Account.Next(ctx, schema.CtlStream, ">", last+1)
		if err != nil || next == nil {
			return last, err
		}
		if id, ok := schema.QueueOfRecord(next.Subject); ok {
			r := decodeRecord(next.Payload)
			c.records[id] = r
			c.watch.update(id, func(h *queueHistory) { h.addRecord(id, r) })
		}
		if err := c.take(schema.CtlStream, false, []jsclient.Message{*next}); err != nil {
			return 0, err
		}
		last = next.Seq
	}
}

// readMessages copies a stream up to state.LastSeq. gapEnd is the highest missing sequence, or 0.
func (c *Run) readMessages(ctx context.Context, name string, state jetstream.StreamState) (gapEnd uint64, err error) {
	for c.last[name] < state.LastSeq {
		got, err := c.readBatch(ctx, name, max(c.last[name]+1, state.FirstSeq), state.LastSeq)
		if err != nil {
			return 0, err
		}
		got = slices.DeleteFunc(got, func(m jsclient.Message) bool { return m.Seq > state.LastSeq })
		if len(got) == 0 {
			c.last[name] = state.LastSeq
			return state.LastSeq, nil
		}
		for _, m := range got {
			if m.Seq > c.last[name]+1 {
				gapEnd = m.Seq - 1
			}
			c.last[name] = m.Seq
		}
		if err := c.take(name, false, got); err != nil {
			return 0, err
		}
	}
	return gapEnd, nil
}

// readBatch reads the next messages of a stream. In a queue it skips only messages that all replicas have removed.
func (c *Run) readBatch(ctx context.Context, name string, from, last uint64) ([]jsclient.Message, error) {
	id, isQueue := schema.ParseStreamName(name)
	queue := domain.QueueRef{Project: c.store.ID, Queue: id}
	for from <= last {
		got, err := c.store.Account.ScanToEnd(ctx, name, ">", from, batchMessages, batchBytes)
		if err != nil || !isQueue {
			return got, err
		}
		if got, err = c.store.FillGap(ctx, queue, from, got); err != nil || len(got) > 0 {
			return got, err
		}
		first, err := c.store.FirstSeq(ctx, queue)
		if err != nil {
			return nil, err
		}
		if first <= from {
			if got, err = c.store.ReadFromOthers(ctx, queue, from, from); err != nil || len(got) > 0 {
				return got, err
			}
		}
		from = max(first, from+1)
	}
	return nil, nil
}
