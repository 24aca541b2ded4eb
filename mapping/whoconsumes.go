package mapping

import (
	"context"
	"log/slog"
	"time"

	"dms/mapping/consumers"
	"dms/mapping/dms"
	"dms/mapping/project"
)

const (
	// shareConsumersEvery is how often a node tells the others which deliveries were settled or extended through it.
	// forgetEvery is after how many of these times it forgets consumers that are gone.
	shareConsumersEvery = time.Second
	forgetEvery         = 10
)

// Attendance is how nodes tell each other who consumes.
type Attendance struct {
	// Ask asks all nodes who consumes from a group, as Broker.Attending answers. One that does
	// not answer is left out.
	Ask func(context.Context, dms.GroupRef) ([]dms.Consumers, error)
	// Tell tells all nodes what has become of deliveries. They pass it to Broker.Attended.
	Tell func(context.Context, []consumers.Word)
}

// noteAcknowledged notes that a caller has settled or failed deliveries, so it does not have them any more. With whole it
// has nothing left of their batches either.
func (b *Broker) noteAcknowledged(ctx context.Context, run []*entry, whole bool) {
	by, known := dms.CallerOf(ctx)
	if !known || len(run) == 0 || run[0].Kind == dms.Dead {
		return
	}
	b.consumers.Acknowledges(run[0].Ref, by)
	places := make(map[consumers.Word]uint16, 1)
	sizes := make(map[string]int, 1)
	for _, e := range run {
		if w, bit := wordFor(e); whole {
			sizes[w.Batch] = int(e.Size)
		} else {
			places[w] |= bit
		}
	}
	for w, bits := range places {
		w.Places = bits
		b.consumers.Tell(w)
	}
	for batch, size := range sizes {
		b.noteReturned(batch, size)
	}
}

// noteReturned notes that no delivery of a batch is in flight any more.
func (b *Broker) noteReturned(batch string, size int) {
	for offset := 0; offset < size; offset += dms.MaxBatch {
		b.consumers.Tell(consumers.Word{Batch: batch, Offset: offset, Places: consumers.Whole})
	}
}

// wordFor returns the empty Word that covers a delivery, and the delivery's bit in it.
func wordFor(e *entry) (consumers.Word, uint16) {
	bit := e.Place % dms.MaxBatch
	return consumers.Word{Batch: e.BatchKey(), Offset: int(e.Place - bit)}, 1 << bit
}

// noteExtended notes that a caller has extended deliveries.
func (b *Broker) noteExtended(all []*entry) {
	for _, e := range all {
		if e.Kind != dms.Dead {
			w, bit := wordFor(e)
			w.Places, w.Until = bit, e.Deadline.UnixMilli()
			b.consumers.Tell(w)
		}
	}
}

// endsWholeBatch reports whether all of the delivery's batch goes back when one of its deliveries fails.
func endsWholeBatch(q *project.Queue, e *entry) bool { return q.Mode == dms.FIFO || e.Kind != dms.Live }

// shareConsumers tells the other nodes what has become of deliveries, and forgets consumers that are gone, until the broker is
// closed.
func (b *Broker) shareConsumers() {
	tick := time.NewTicker(shareConsumersEvery)
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-b.base.Done():
			return
		case <-tick.C:
		}
		if n%forgetEvery == 0 {
			b.consumers.Forget()
		}
		if news := b.consumers.News(); len(news) > 0 && b.attendance.Tell != nil {
			b.attendance.Tell(b.base, news)
		}
	}
}

// Attending returns who consumes from the group through this node.
func (b *Broker) Attending(ref dms.GroupRef) dms.Consumers { return b.consumers.Consumers(ref) }

// Attended takes over what another node says about deliveries.
func (b *Broker) Attended(words []consumers.Word) { b.consumers.Hear(words) }

// Consumers returns who consumes from the group, through any node.
func (b *Broker) Consumers(ctx context.Context, ref dms.GroupRef) (dms.Consumers, error) {
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return dms.Consumers{}, err
	}
	defer release()
	if _, err := s.GroupNow(ctx, ref); err != nil {
		return dms.Consumers{}, project.ToError(err)
	}
	told := []dms.Consumers{b.Attending(ref)}
	if b.attendance.Ask != nil {
		all, err := b.attendance.Ask(ctx, ref)
		if err != nil {
			s.LimitedLog.Warn(ctx, "failed to query other nodes for consumers; the list is incomplete", slog.Any("err", err))
		}
		if len(all) > 0 {
			told = all
		}
	}
	return consumers.Merge(told, b.NodeCount()), nil
}
