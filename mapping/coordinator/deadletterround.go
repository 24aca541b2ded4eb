package coordinator

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/domain"
	"dms/mapping/forward"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// A deadLetterRound stores dead letters of one group state concurrently, and does once what they have in common. Its user calls end,
// and does not hold Coordinator.mu.
type deadLetterRound struct {
	buf       *readBuffer
	gen       uint32
	read      map[uint64]jsclient.Message    // the result of readTogether, by sequence
	reserved  int64                          // of Manager.deadLettering, for read
	deadQueue func() (domain.QueueID, error) // "" if the group stores its own dead letters
	moved     atomic.Bool                    // a message was stored in that queue
}

func (buf *readBuffer) newDeadLetterRound(gen uint32) *deadLetterRound {
	g := buf.group
	return &deadLetterRound{buf: buf, gen: gen, deadQueue: sync.OnceValues(func() (domain.QueueID, error) {
		return g.coord.store.DeadQueueOf(g.coord.store.Base, g.coord.Queue, g.ref.Group)
	})}
}

// readTogether reads neighbouring messages with one request. It is optional: storeOne reads any message that it omits.
func (r *deadLetterRound) readTogether(exhausted []groupstate.Dying) {
	first, last := exhausted[0].Seq, exhausted[0].Seq
	for _, d := range exhausted {
		first, last = min(first, d.Seq), max(last, d.Seq)
	}
	// Rounds hold their reservation while they wait for more, so together they must leave room for single messages.
	const spare = deadLetterBytes / 2
	m := r.buf.group.coord.manager
	if first == last || last-first >= 4*uint64(len(exhausted)) || !m.deadLettering.TryAcquire(spare+domain.MaxMessageSize) {
		return
	}
	m.deadLettering.Release(spare)
	r.reserved, r.read = domain.MaxMessageSize, make(map[uint64]jsclient.Message, len(exhausted))
	ctx, cancel := context.WithTimeout(m.Store.Base, jsclient.AttemptFor)
	defer cancel()
	got, _ := m.Store.Account.Scan(ctx, r.buf.stream, ">", first, int(last-first)+1, domain.MaxMessageSize)
	for _, f := range got {
		r.read[f.Seq] = f
	}
}

// storeWithin is storeOne within the project's limit on memory. size estimates the message.
func (r *deadLetterRound) storeWithin(d groupstate.Dying, size int64) (groupstate.Outcome, error) {
	m := r.buf.group.coord.manager
	if _, isRead := r.read[d.Seq]; !isRead {
		if err := m.deadLettering.Acquire(m.Store.Base, size); err != nil {
			return groupstate.DeadLettered, err
		}
		defer m.deadLettering.Release(size)
	}
	return r.storeOne(m.Store.Base, d.Seq, d.Failures, d.Reason)
}

// storeOne stores one dead letter, unless the message has expired.
func (r *deadLetterRound) storeOne(ctx context.Context, seq uint64, failures int, reason string) (groupstate.Outcome, error) {
	g := r.buf.group
	got, err := r.readExhausted(ctx, seq)
	if err != nil || len(got) == 0 {
		return groupstate.Expired, err
	}
	l := g.letterOf(r.buf, r.gen, got[0], failures, reason)
	if stored, err := g.redirect(ctx, r.buf.kind, l, got[0]); stored || err != nil {
		return groupstate.DeadLettered, err
	}
	return groupstate.DeadLettered, r.store(ctx, l, got[0])
}

// letterOf collects the facts of a failed message. The caller does not hold Coordinator.mu.
func (g *servedGroup) letterOf(buf *readBuffer, gen uint32, f jsclient.Message, failures int, reason string) schema.DeadLetter {
	l := forward.LetterOf(g.coord.Queue, schema.GroupGeneration{GroupRef: g.ref, Gen: gen}, buf.kind, f)
	l.Failures, l.Reason = failures, reason
	g.coord.locked(func() {
		if first := buf.FirstDeliveryOf(f.Seq); first != 0 && l.FirstReceived.IsZero() {
			l.FirstReceived = time.UnixMilli(first)
		}
	})
	return l
}

func (r *deadLetterRound) store(ctx context.Context, l schema.DeadLetter, f jsclient.Message) error {
	g := r.buf.group
	target, err := r.deadQueue()
	if err != nil {
		return err
	}
	if target == "" {
		return g.coord.store.StoreDeadLetter(ctx, l)
	}
	l.GroupName = g.coord.Queue.CachedGroupName(g.ref.Group) // DeadQueueOf has read the record
	if err := g.coord.store.StoreDeadLetterIn(ctx, target, l, f); err != nil {
		return err
	}
	r.moved.Store(true)
	return nil
}

// end wakes the polls of the dead-letter queue, and releases the round's memory.
func (r *deadLetterRound) end() {
	m := r.buf.group.coord.manager
	m.deadLettering.Release(r.reserved)
	if r.moved.Load() {
		target, _ := r.deadQueue() // it has succeeded
		m.NotifySent(target)
	}
}

// readExhausted reads a message from whichever replica has it. It returns none if the message has expired or was purged.
func (r *deadLetterRound) readExhausted(ctx context.Context, seq uint64) ([]jsclient.Message, error) {
	if f, isRead := r.read[seq]; isRead {
		return []jsclient.Message{f}, nil
	}
	g, buf := r.buf.group, r.buf
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	f, err := g.coord.manager.readOne(ctx, buf.stream, seq)
	switch {
	case !jsclient.Absent(err):
		return []jsclient.Message{f}, err
	case buf.kind != domain.Live:
		return nil, nil
	}
	got, err := g.coord.readLive(ctx, []uint64{seq})
	if store.Has(err, errcode.QueueNotFound) {
		return nil, nil
	}
	return slices.DeleteFunc(got, func(m jsclient.Message) bool { return m.Seq != seq }), err
}
