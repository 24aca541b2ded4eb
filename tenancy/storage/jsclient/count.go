package jsclient

import (
	"context"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go/jetstream"
)

// CountToEnd reads at most this many messages and bytes to find the last one that a replica has.
const (
	countedMessages = 64
	countedBytes    = 64 << 10
)

// Count is how many messages from the sequence on match the filter. Any replica may respond; it can be behind the leader.
func (a *Account) Count(ctx context.Context, stream, filter string, from uint64) (n uint64, err error) {
	n, _, err = a.countAtReplica(ctx, stream, filter, from, 1, 1)
	return n, err
}

// CountToEnd is Count with the messages that the leader has beyond the replica. A replica reveals where its count ends only by
// sending its last message, so of more than countedMessages or countedBytes the newest may still be left out.
func (a *Account) CountToEnd(ctx context.Context, stream, filter string, from uint64) (total uint64, err error) {
	for total <= countedMessages { // which also ends it while messages keep coming
		n, next, err := a.countAtReplica(ctx, stream, filter, from, countedMessages, countedBytes)
		if err != nil {
			return 0, err
		}
		if total += n; next == 0 {
			break
		}
		more, err := a.Next(ctx, stream, filter, next)
		if err != nil && !NoStream(err) {
			return 0, err
		}
		if err != nil || more == nil {
			break
		}
		total, from = total+1, more.Seq+1
	}
	return total, nil
}

// countAtReplica reads up to batch messages within the byte limit, and counts them with those that follow. If the replica has sent
// all it has, next is the sequence to continue from; otherwise it is 0.
func (a *Account) countAtReplica(ctx context.Context, stream, filter string, from uint64, batch, limit int) (n, next uint64, err error) {
	from = max(from, 1)
	replies, err := a.readBatch(ctx, a.present(stream), JSON(map[string]any{"seq": from, "next_by_subj": filter, "batch": batch, "max_bytes": limit}), false)
	if NoStream(err) {
		return 0, 0, nil
	}
	if len(replies) == 0 {
		return 0, from, err
	}
	last := replies[len(replies)-1].Header
	pending, err := strconv.ParseUint(last.Get("Nats-Num-Pending"), 10, 64)
	if err != nil || pending > 0 {
		return uint64(len(replies)) + pending, 0, err
	}
	seq, err := strconv.ParseUint(last.Get(jetstream.SequenceHeader), 10, 64)
	if err != nil {
		return 0, 0, fmt.Errorf("count %s: sequence: %w", stream, err)
	}
	return uint64(len(replies)), seq + 1, nil
}
