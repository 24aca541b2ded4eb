package mapping

import (
	"context"
	"log/slog"
	"time"

	"dms/mapping/consumers"
	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/tick"
)

const (
	// A node broadcasts delivery updates every shareConsumersEvery, and evicts inactive consumers every evictConsumersEvery times.
	shareConsumersEvery = time.Second
	evictConsumersEvery = 10
)

// recordAcknowledged tracks that a client has acknowledged or failed deliveries. With whole, the rest of their batches ends too.
func (b *Broker) recordAcknowledged(ctx context.Context, run []*ackEntry, whole bool) {
	by, known := domain.CallerOf(ctx)
	if !known || len(run) == 0 || run[0].Kind == domain.Dead {
		return
	}
	b.consumers.Acknowledges(run[0].Ref, by)
	places := make(map[consumers.Update]uint16, 1)
	sizes := make(map[string]int, 1)
	for _, e := range run {
		if w, bit := updateFor(e); whole {
			sizes[w.Batch] = int(e.Size)
		} else {
			places[w] |= bit
		}
	}
	for w, bits := range places {
		w.Indexes = bits
		b.consumers.Notify(w)
	}
	for batch, size := range sizes {
		b.recordReturned(batch, size)
	}
}

// recordUses tracks the deletes and visibility changes of an SQS client, which keeps a message that it hides. It modifies run.
func (b *Broker) recordUses(ctx context.Context, run []*ackEntry, uses []domain.HandleUse) {
	ended := run[:0]
	for _, e := range run {
		if u := uses[e.index]; u.Delete || u.Hide == 0 {
			ended = append(ended, e)
		} else {
			e.Deadline = time.Now().Add(u.Hide)
			b.recordExtended([]*ackEntry{e})
		}
	}
	b.recordAcknowledged(ctx, ended, false)
}

// recordReturned records in the consumer tracking that no message of a batch is in flight any more.
func (b *Broker) recordReturned(batch string, size int) {
	for offset := 0; offset < size; offset += domain.MaxBatch {
		b.consumers.Notify(consumers.Update{Batch: batch, Offset: offset, Indexes: consumers.Whole})
	}
}

// updateFor returns a blank update for the block of domain.MaxBatch deliveries that includes e, and e's bit in its Indexes.
func updateFor(e *ackEntry) (consumers.Update, uint16) {
	bit := e.Index % domain.MaxBatch
	return consumers.Update{Batch: e.BatchKey(), Offset: int(e.Index - bit)}, 1 << bit
}

func (b *Broker) recordExtended(all []*ackEntry) {
	for _, e := range all {
		if e.Kind != domain.Dead {
			w, bit := updateFor(e)
			w.Indexes, w.Until = bit, e.Deadline.UnixMilli()
			b.consumers.Notify(w)
		}
	}
}

// endsWholeBatch reports whether the failure of a delivery requeues the rest of its batch.
func endsWholeBatch(q *store.Queue, e *ackEntry) bool {
	return q.Mode == domain.FIFO || e.Kind != domain.Live
}

// shareConsumers periodically broadcasts delivery updates and evicts inactive consumers, until the broker is closed.
func (b *Broker) shareConsumers() {
	n := 0
	for range tick.Every(b.base, shareConsumersEvery) {
		if n++; n%evictConsumersEvery == 0 {
			b.consumers.Forget()
		}
		if news := b.consumers.News(); len(news) > 0 {
			b.Host.Cluster.NotifyConsumers(b.base, news)
		}
	}
}

// LocalConsumers returns the group's active consumers on this node.
func (b *Broker) LocalConsumers(ref domain.GroupRef) domain.Consumers {
	return b.consumers.Consumers(ref)
}

// OnConsumerUpdates applies another node's reports of ended and extended deliveries.
func (b *Broker) OnConsumerUpdates(updates []consumers.Update) { b.consumers.OnReport(updates) }

// Consumers returns the group's active consumers on all nodes.
func (b *Broker) Consumers(ctx context.Context, ref domain.GroupRef) (domain.Consumers, error) {
	return inSession(ctx, b.session, ref.Project, func(s *session) (domain.Consumers, error) {
		if _, err := s.store.GroupNow(ctx, ref); err != nil {
			return domain.Consumers{}, store.ToError(err)
		}
		all, err := b.Host.Cluster.QueryConsumers(ctx, ref)
		if err != nil {
			s.store.LimitedLog.Warn(ctx, "failed to query other nodes for consumers; the list is incomplete", slog.Any("err", err))
		}
		if len(all) == 0 {
			all = append(all, b.LocalConsumers(ref))
		}
		return consumers.Merge(all, b.Host.Cluster.NodeCount()), nil
	})
}
