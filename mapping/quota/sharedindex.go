package quota

import (
	"context"
	"slices"
	"time"

	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// sharedIndex measures one queue's messages in a stream that it shares with other queues. Messages arrive at the end, where each is read
// once, and the sum of all that were read is an upper bound. Messages are deleted anywhere and without notice. A count shows how many are
// gone, which gives a lower bound. Blocks are read again only while the two bounds are too far apart.
//
// The count comes from any replica, so it may lack new messages and include deleted ones. It therefore says nothing about the stream's
// total size: the lower bound consists only of messages that were read.
type sharedIndex struct {
	created time.Time     // of the stream; a restore replaces it
	end     uint64        // all messages up to this sequence have been read
	blocks  []sharedBlock // in order, without overlap
	resume  uint64        // where a pass over the blocks continues that ran out of time
}

// sharedBlock sums up the queue's messages in a range of sequences, as they were when they were read.
type sharedBlock struct {
	first, last    uint64
	count          uint64
	bytes, largest int64
}

func (b *sharedBlock) add(m jsclient.Message) {
	size := m.StoredSize()
	if b.count == 0 {
		b.first = m.Seq
	}
	b.last, b.count, b.bytes, b.largest = m.Seq, b.count+1, b.bytes+size, max(b.largest, size)
}

func (x *sharedIndex) measure(ctx context.Context, source selection, e effort) (Size, error) {
	info, err := source.streams.Info(ctx, source.stream, nil)
	if jsclient.NoStream(err) {
		return Size{}, nil
	}
	if whole := (Size{Most: int64(info.State.Bytes)}); err != nil || e.satisfiedBy(whole) {
		return whole, err
	}
	stored, err := source.streams.Count(ctx, source.stream, source.filter, 1)
	if err != nil {
		return Size{}, err
	}
	info, err = source.streams.Info(ctx, source.stream, nil) // its last sequence must cover all that was counted
	if err != nil {
		return Size{}, err
	}
	if !info.Created.Equal(x.created) {
		*x = sharedIndex{created: info.Created}
	}
	x.blocks = slices.DeleteFunc(x.blocks, func(b sharedBlock) bool { return b.last < info.State.FirstSeq })
	for reads := 0; ; reads++ {
		size := x.size(info.State, stored)
		switch {
		case e.satisfiedBy(size):
			x.resume = 0 // most deletions concern the oldest messages
			return size, nil
		case reads > 0 && e.expired():
			return size, nil
		case x.end < info.State.LastSeq:
			err = x.readEnd(ctx, source, info.State.LastSeq)
		case len(x.blocks) > 0 && x.resume <= x.blocks[len(x.blocks)-1].last:
			err = x.readAgain(ctx, source)
		default: // all blocks were read again, so the count is behind
			x.resume = 0
			return size, nil
		}
		if err != nil {
			return size, err
		}
	}
}

// size returns the size of the queue's messages, given the state of the whole stream and their number.
func (x *sharedIndex) size(state jetstream.StreamState, stored uint64) Size {
	size := Size{Most: int64(state.Bytes)}
	if x.end < state.LastSeq {
		return size
	}
	var read sharedBlock
	for _, b := range x.blocks {
		read.count, read.bytes, read.largest = read.count+b.count, read.bytes+b.bytes, max(read.largest, b.largest)
	}
	deleted := int64(read.count - min(stored, read.count))
	size.Most = min(size.Most, read.bytes)
	size.Least = min(max(0, read.bytes-deleted*read.largest), size.Most)
	return size
}

// readEnd reads the next new messages. last is the stream's last sequence.
func (x *sharedIndex) readEnd(ctx context.Context, source selection, last uint64) error {
	messages, err := source.read(ctx, x.end+1, blockMessages)
	if err != nil {
		return err
	}
	if len(messages) == 0 {
		x.end = last
	}
	for _, m := range messages {
		n := len(x.blocks)
		if n == 0 || x.blocks[n-1].count >= blockMessages || x.blocks[n-1].bytes >= blockBytes/2 {
			x.blocks = append(x.blocks, sharedBlock{})
		}
		x.blocks[len(x.blocks)-1].add(m)
		x.end = m.Seq
	}
	return nil
}

// readAgain replaces the first block at or after x.resume by the messages that remain in it.
func (x *sharedIndex) readAgain(ctx context.Context, source selection) error {
	i := slices.IndexFunc(x.blocks, func(b sharedBlock) bool { return b.last >= x.resume })
	old := x.blocks[i]
	var now sharedBlock
	for from := old.first; from <= old.last && now.count < old.count; {
		messages, err := source.read(ctx, from, old.count-now.count)
		if err != nil {
			return err
		}
		if len(messages) == 0 {
			break
		}
		for _, m := range messages {
			if m.Seq <= old.last {
				now.add(m)
			}
			from = m.Seq + 1
		}
	}
	x.blocks[i], x.resume = now, old.last+1
	if now.count == 0 {
		x.blocks = slices.Delete(x.blocks, i, i+1)
	}
	return nil
}
