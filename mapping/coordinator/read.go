package coordinator

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"
)

const (
	// readAhead is how many messages are read at once, and so about how many are cached for each active group.
	readAhead = 200
	// keyedAhead is how many messages are cached for a FIFO queue with group keys, so that each key has some.
	keyedAhead = 2000
	// maxScanReads limits the consecutive reads that scan for other keys behind a backlog. The next poll continues the scan.
	maxScanReads = 100
	// maxReadSpan is the widest range of sequences that one request reads.
	maxReadSpan = 100
	// bodiesAtOnce limits a read by sequence, because the messages may be much larger than the previous ones.
	bodiesAtOnce = domain.MaxBatch + 1
)

// startReading starts readLoop unless it is running. The caller holds h.mu.
func (g *servedGroup) startReading(v *readBuffer) {
	if !v.reading {
		v.reading = true
		g.h.spawn(func() { g.readLoop(v) })
	}
}

// readLoop reads until the group state needs nothing more. It holds h.mu except during each read.
func (g *servedGroup) readLoop(v *readBuffer) {
	h := g.h
	h.mu.Lock()
	defer h.unlock()
	g.readWhileNeeded(v)
	v.reading = false
	for _, f := range v.whenIdle {
		f()
	}
	v.whenIdle = nil
	if g.hasOverduePoll() {
		g.serve()
	}
}

func (g *servedGroup) readWhileNeeded(v *readBuffer) {
	h := g.h
	for reads, sequential := 1, false; h.endedBy == nil; reads++ {
		if from := v.ReadFrom(); from > v.upTo {
			if v.fitCapacity(); v.ReadFrom() < from {
				g.serve() // shedding has discarded the reads that the waiting polls need
			}
		}
		// A prefetch or refill alternates with reads by sequence, so that neither starves the other.
		sequential = len(v.withoutBody) == 0 || (v.prefetch || v.wantsRefill) && !sequential
		var err error
		switch {
		case !sequential:
			err = g.readBodies(v)
		case v.wantsRefill:
			err = g.refill(v)
		case v.prefetch || v.wantsMore || v.ReadFrom() <= v.upTo && v.mayHaveUnread():
			err = g.readNext(v)
			v.prefetch = false
		default:
			return
		}
		if v.readFailed = err != nil; v.readFailed {
			h.s.Store.LimitedLog.Warn(h.s.Store.Base, "failed to read messages for a consumer group", slog.String("group", string(g.ref.Group)), store.ErrAttr(err))
			v.withoutBody, v.wantsMore = nil, false
			g.failPolls(v.pollKind(), readError(err))
			return
		}
		h.recordChange(v)
		v.withoutBody, v.wantsMore = nil, false
		g.serve()
		if v.isRoundRobin() && reads < maxScanReads && v.canReadMore() && len(v.whenIdle) == 0 {
			v.wantsMore = true
		}
	}
}

// withoutLock releases h.mu, which the caller holds, runs read, and locks it again. The group may have been reset or deleted
// meanwhile, so callers must recheck the state that they rely on.
func (h *Coordinator) withoutLock(read func(context.Context) error) (err error) {
	h.unlocked(func() {
		ctx, cancel := context.WithTimeout(h.s.Store.Base, jsclient.FailoverTimeout)
		defer cancel()
		err = read(ctx)
	})
	return err
}

// readNext reads the next messages of the stream into the group state. The caller holds h.mu, which is released during the read.
func (g *servedGroup) readNext(v *readBuffer) error {
	if v.kind == domain.Live && (!v.mayHaveUnread() || g.feed != nil && g.feed.await()) {
		return nil
	}
	return g.readDirectly(v)
}

// readDirectly is readNext without the durable consumer, which may deliver the same messages meanwhile. It also releases h.mu.
func (g *servedGroup) readDirectly(v *readBuffer) error {
	h, from, limit, started := g.h, v.ReadFrom(), v.directLimit(), time.Now()
	var got []jsclient.Message
	var evaluated int
	var verdicts filtered
	revision := g.revision()
	err := h.withoutLock(func(ctx context.Context) (err error) {
		if got, err = h.readSequential(ctx, v, from, limit); err == nil {
			evaluated, verdicts, err = v.filterRead(got)
		}
		return err
	})
	if err != nil || g.revision() != revision || v.ReadFrom() < from { // after a backward seek, the group would treat all earlier messages as expired
		return err
	}
	got = got[:evaluated]
	v.lastRead, v.shortRead = started, len(got) < limit && sizeOf(got) < domain.MaxMessageSize/2
	v.lastDirect = started
	if len(got) == 0 {
		v.recordEnd(started)
	}
	got = v.unread(got)
	v.countDirect(len(got))
	if v.kind == domain.Live && g.feed != nil {
		g.feed.recordDirect(got)
	}
	g.admit(v, got, verdicts, started)
	if len(got) == 0 && v.ReadFrom() == from {
		return g.skipUnreadExpired(v)
	}
	return nil
}

// unread omits the leading messages that the group state has passed.
func (v *readBuffer) unread(got []jsclient.Message) []jsclient.Message {
	for from := v.ReadFrom(); len(got) > 0 && got[0].Seq < from; {
		got = got[1:]
	}
	return got
}

func (v *readBuffer) countDirect(messages int) {
	if v.kind == domain.Live {
		v.g.h.s.n.readDirectly.Add(int64(messages))
	}
}

// admit adds the next messages of the stream to the group state and its cache.
func (g *servedGroup) admit(v *readBuffer, got []jsclient.Message, verdicts filtered, started time.Time) {
	if v.kind == domain.Live && g.h.Q.Mode == domain.FIFO {
		g.h.lastKey.recordAll(got)
	}
	g.applySettings(v)
	v.skipUnconfirmed(got, verdicts)
	for _, f := range got {
		v.Read(f.Seq, v.keyOf(f), v.kind != domain.Live || wantsTags(v, f) && !verdicts.rejected[f.Seq], v.dueOf(f, started))
	}
	v.recordReplacedFilter(verdicts)
	v.cache(got)
	if v.refillFrom != 0 { // the capacity is needed for earlier messages
		for _, f := range got {
			v.dropBody(f.Seq)
		}
	}
}

// readBodies reads known messages that are not cached, about as many as fit into two responses. It releases h.mu during the read.
func (g *servedGroup) readBodies(v *readBuffer) error {
	h, gen, started := g.h, v.Gen(), time.Now()
	wanted := slices.Clone(v.withoutBody[:min(len(v.withoutBody), bodiesAtOnce, 1+2*domain.MaxMessageSize/(v.meanSize+1))])
	if skipped, err := g.skipExpired(v); skipped || err != nil {
		return err
	}
	var got []jsclient.Message
	var first uint64
	err := h.withoutLock(func(ctx context.Context) (err error) {
		if got, err = g.readBySeq(ctx, v, wanted); err == nil && v.kind == domain.Live && !hasSeq(got, slices.Min(wanted)) {
			first, err = h.firstSeq(ctx)
		}
		return err
	})
	if err != nil || v.Gen() != gen {
		return err
	}
	v.lastRead, v.shortRead = started, false
	v.countDirect(min(len(got), len(wanted)))
	v.cache(got)
	v.dropMissing(wanted, got, started)
	if first > 0 { // discovering expiry batch by batch could take hours
		v.Purged(first - 1)
		v.dropSettledBodies()
	}
	return nil
}

// cache keeps waiting messages, except those admitted before a tag filter that rejects them. The next serve enforces the budget.
func (v *readBuffer) cache(got []jsclient.Message) {
	if len(got) == 0 {
		return
	}
	v.meanSize = sizeOf(got) / len(got)
	now := time.Now()
	for _, f := range got {
		if schema.Undelayed(f) {
			v.ExemptFromDelay(f.Seq)
		}
		switch {
		case !v.RecordStored(f.Seq, f.Stored.UnixMilli()):
		case v.kind != domain.Live || wantsTags(v, f):
			v.keepBody(body{f, now})
		default:
			v.Withdraw(f.Seq, groupstate.Filtered)
		}
	}
}

// dueOf returns when the queue's delay of a message ends, in Unix milliseconds, or 0 if it has ended.
func (v *readBuffer) dueOf(f jsclient.Message, now time.Time) int64 {
	delay := time.Duration(v.q.Delay.Load())
	if due := f.Stored.Add(delay); delay > 0 && v.kind == domain.Live && due.After(now) && !schema.Undelayed(f) {
		return due.UnixMilli()
	}
	return 0
}

func sizeOf(all []jsclient.Message) (n int) {
	for _, f := range all {
		n += len(f.Payload)
	}
	return n
}

// keyOf returns the key by which the group state schedules a message. Redriven messages have theirs only in the payload.
func (v *readBuffer) keyOf(f jsclient.Message) uint64 {
	switch {
	case v.kind == domain.Live:
		return schema.GroupKeyHash(f)
	case v.kind == domain.Redriven && v.Ordered():
		return schema.PayloadKeyHash(f.Payload)
	}
	return 0
}

func wantsTags(v *readBuffer, f jsclient.Message) bool {
	l := v.Chosen()
	match := domain.AnyTag
	if l.All {
		match = domain.AllTags
	}
	return len(l.MessageTags) == 0 || schema.MatchesTags(l.MessageTags, match, schema.SubjectTags(f.Subject))
}

// failPolls responds to the polls of one kind with an error.
func (g *servedGroup) failPolls(kind domain.Kind, err error) {
	for _, p := range g.polls[kind] {
		p.respond(LeasedBatch{}, err)
	}
	delete(g.polls, kind)
}

// readError converts a read error for the client. An internal error becomes retryable, because another replica has the messages.
func readError(err error) error {
	if err = store.ToError(err); store.Has(err, errcode.Internal) {
		return errcode.Wrap(errcode.Unavailable, err)
	}
	return err
}

// readBySeq reads messages of a group state by sequence, from any replica that has them. The caller does not hold h.mu.
func (g *servedGroup) readBySeq(ctx context.Context, v *readBuffer, seqs []uint64) ([]jsclient.Message, error) {
	if v.kind == domain.Live {
		return g.h.readLive(ctx, seqs)
	}
	return g.h.s.readMessages(ctx, v.stream, v.filter, seqs)
}

// readMessages reads messages of a stream by sequence. It omits those that were deleted, and may add neighbours.
func (s *Manager) readMessages(ctx context.Context, stream, filter string, seqs []uint64) (got []jsclient.Message, err error) {
	first, last := slices.Min(seqs), slices.Max(seqs)
	has := make(map[uint64]bool)
	atOnce, limit := last-first < maxReadSpan, domain.MaxMessageSize
	if stream == schema.DelayStream { // there, a batch costs time in proportion to the stream, and more so with a filter
		atOnce, filter, limit = len(seqs) > maxReadSpan && last-first < 2*uint64(len(seqs)), ">", 4*limit
	}
	if atOnce {
		got, err = s.Store.Account.Scan(ctx, stream, filter, first, int(last-first)+1, limit)
		if err != nil && !jsclient.NoStream(err) {
			return nil, err
		}
		for _, f := range got {
			has[f.Seq] = true
		}
	}
	left := slices.DeleteFunc(slices.Clone(seqs), func(seq uint64) bool { return has[seq] })
	single := make([]jsclient.Message, len(left))
	var reads panics.Group
	for i, seq := range left {
		reads.Go(func() (err error) {
			if single[i], err = s.readOne(ctx, stream, seq); jsclient.Absent(err) {
				return nil
			}
			return err
		})
	}
	err = reads.Wait()
	for _, f := range single {
		if f.Seq > 0 {
			got = append(got, f)
		}
	}
	return got, err
}

// readOne reads a message from the nearest replica, and from the leader only if that lacks it. The leader responds in JSON,
// with workers that all projects share.
func (s *Manager) readOne(ctx context.Context, stream string, seq uint64) (jsclient.Message, error) {
	got, err := s.Store.Account.Scan(ctx, stream, ">", seq, 1, 1)
	switch {
	case err != nil:
		return jsclient.Message{}, err
	case len(got) == 1 && got[0].Seq == seq:
		return got[0], nil
	case len(got) == 0 && (stream == schema.DeadStream || stream == schema.DelayStream): // for a queue's stream, AddMissing confirms absence
		return s.Store.Account.GetStored(ctx, stream, seq)
	}
	return s.Store.Account.Get(ctx, stream, seq)
}

// readFrom reads the next messages of a group state. Only the leader can confirm that there are none.
func (s *Manager) readFrom(ctx context.Context, queue domain.QueueRef, v *readBuffer, from uint64, limit int) ([]jsclient.Message, error) {
	got, err := s.Store.Account.Scan(ctx, v.stream, v.filter, from, limit, domain.MaxMessageSize)
	if v.kind != domain.Live && jsclient.NoStream(err) {
		return nil, nil // the project has never had a dead letter
	}
	if err != nil {
		return nil, err
	}
	if len(got) == 0 && v.kind == domain.Live {
		if info, err := s.Store.Account.Info(ctx, v.stream, nil); err != nil || info.State.LastSeq < from || info.State.Msgs == 0 {
			return nil, err
		}
	}
	if len(got) == 0 { // the replica lags
		f, err := s.Store.Account.Next(ctx, v.stream, v.filter, from)
		switch {
		case err != nil:
			return nil, err
		case f != nil:
			got = []jsclient.Message{*f}
		case v.kind == domain.Live: // the leader cannot read messages that it lists
			return s.Store.ReadFromOthers(ctx, queue, from, from)
		default:
			return nil, nil
		}
	}
	if v.kind == domain.Live {
		return s.Store.FillGap(ctx, queue, from, got)
	}
	return got, nil
}
