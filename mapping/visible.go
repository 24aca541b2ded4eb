package mapping

import (
	"context"

	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// If a queue deletes consumed messages, its stream may still hold some of them, and unacknowledged messages may exist only
// as copies in a separate stream; see coordinator.RetainedRange. These helpers return the queue as users see it.

// maxRetainedReads limits the concurrent journal reads of countVisible.
const maxRetainedReads = 32

// countVisible corrects a listing's message counts: it subtracts consumed messages that await deletion, and adds copies.
func (s *session) countVisible(ctx context.Context, all []store.Listed) error {
	readers, ctx := panics.WithContext(ctx)
	readers.SetLimit(maxRetainedReads)
	for i, q := range all {
		if q.Record == nil || q.LastSeq == 0 {
			continue
		}
		readers.Go(func() error {
			e, err := s.coordinators.RetainedRangeOf(ctx, q.Queue, q.Record)
			all[i].Messages = int64(e.Visible(jetstream.StreamState{Msgs: uint64(q.Messages), LastSeq: q.LastSeq}).Msgs)
			return err
		})
	}
	return readers.Wait()
}

func (s *session) visibleInfo(ctx context.Context, q *store.Queue) (jetstream.StreamInfo, error) {
	info, err := s.store.Streams.StreamInfo(ctx, q.Ref.Queue, nil)
	if err == nil {
		info.State, err = s.coordinators.VisibleState(ctx, q, info.State)
	}
	return info, err
}

func (s *session) visibleMessage(ctx context.Context, q *store.Queue, seq uint64) (m jsclient.Message, found bool, err error) {
	m, err = s.store.Account.Get(ctx, schema.StreamName(q.Ref.Queue), seq)
	if found = err == nil; !found && jsclient.Code(err) != jsclient.CodeNoMessage {
		return m, false, err
	}
	c, err := s.coordinators.ContentsOf(ctx, q) // look for a copy after reading the stream, because the message may be moving out of the stream
	if err != nil || seq > c.Removed {
		return m, found, err
	}
	copies, err := c.ScanCopies(ctx, seq, seq, 1)
	if len(copies) == 0 {
		return m, false, err
	}
	return copies[0], true, nil
}

// purgeQueue deletes a queue's messages, unless dryRun is set. It returns their number and the queue's last sequence.
func (s *session) purgeQueue(ctx context.Context, q *store.Queue, dryRun bool) (n int64, last uint64, err error) {
	info, err := s.visibleInfo(ctx, q)
	n, last = int64(info.State.Msgs), info.State.LastSeq
	if err == nil && !dryRun {
		err = s.announcePurge(ctx, q, info.State)
	}
	if err != nil || dryRun || n == 0 && info.State.Bytes == 0 {
		return n, last, err
	}
	if err := s.store.Account.PurgeFront(ctx, info.Config.Name, last+1); err != nil {
		return 0, 0, err
	}
	return n, last, s.coordinators.PurgeCopies(ctx, q, last)
}

// visible returns a copy of the stream statistics with the sequences and the message count that users see.
func (l StreamStats) visible() *StreamStats {
	state := l.RetainedRange.Visible(jetstream.StreamState{FirstSeq: l.First, LastSeq: l.Last, Msgs: l.Messages})
	l.First, l.Last, l.Messages = state.FirstSeq, state.LastSeq, state.Msgs
	return &l
}
