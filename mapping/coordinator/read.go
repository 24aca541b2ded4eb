package coordinator

import (
	"context"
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
	// messagesPerRead is how many messages are read at once, and so about how many are cached for each active group.
	messagesPerRead = 200
	// batchesPerPull raises that for a group with large batches, whose polls would otherwise empty the cache during every pull.
	batchesPerPull = 10
	// keyedAhead is how many messages are cached for a FIFO queue with group keys, so that each key has some.
	keyedAhead = 2000
	// maxScanReads limits the consecutive reads that scan for other keys behind a backlog. The next poll continues the scan.
	maxScanReads = 100
	// maxReadSpan is the widest range of sequences that one request reads.
	maxReadSpan = 100
	// bodiesAtOnce limits a read by sequence, because the messages may be much larger than the previous ones.
	bodiesAtOnce = domain.MaxBatch + 1
)

// withoutLock releases Coordinator.mu, which the caller holds, runs read, and locks it again. The group may have been reset or deleted
// meanwhile, so callers must recheck the state that they rely on.
func (c *Coordinator) withoutLock(read func(context.Context) error) (err error) {
	c.unlocked(func() {
		ctx, cancel := context.WithTimeout(c.store.Base, jsclient.FailoverTimeout)
		defer cancel()
		err = read(ctx)
	})
	return err
}

// readNext reads the next messages of the stream into the group state. The caller holds Coordinator.mu, which is released during the read.
func (g *servedGroup) readNext(buf *readBuffer) error {
	if buf.kind != domain.Live {
		return g.readDirectly(buf)
	}
	if !buf.mayHaveUnread() {
		return nil
	}
	if g.feed != nil {
		advanced := g.feed.await()
		if advanced {
			return nil
		}
	}
	return g.readDirectly(buf)
}

// readDirectly reads the next messages into the group state without the durable consumer, which may deliver the same ones meanwhile.
// It releases Coordinator.mu during the read.
func (g *servedGroup) readDirectly(buf *readBuffer) error {
	c, from, limit, started := g.coord, buf.ReadFrom(), buf.directLimit(), time.Now()
	var got []jsclient.Message
	var evaluated int
	var verdicts filtered
	revision := g.revision()
	err := c.withoutLock(func(ctx context.Context) (err error) {
		if got, err = c.readSequential(ctx, buf, from, limit); err == nil {
			evaluated, verdicts, err = buf.filterRead(got)
		}
		return err
	})
	if err != nil || g.revision() != revision || buf.ReadFrom() < from { // after a backward seek, the group would treat all earlier messages as expired
		return err
	}
	got = got[:evaluated]
	buf.ahead.lastRead, buf.ahead.lastDirect = started, started
	buf.ahead.shortRead = len(got) < limit && sizeOf(got) < domain.MaxMessageSize/2
	if len(got) == 0 {
		buf.end.recordEmptyRead(started)
	}
	got = buf.unread(got)
	buf.countDirect(len(got))
	if buf.kind == domain.Live && g.feed != nil {
		g.feed.recordDirect(got)
	}
	g.admit(buf, got, verdicts, started)
	if len(got) == 0 && buf.ReadFrom() == from {
		return g.skipUnreadExpired(buf)
	}
	return nil
}

// unread omits the leading messages that the group state has passed.
func (buf *readBuffer) unread(got []jsclient.Message) []jsclient.Message {
	for from := buf.ReadFrom(); len(got) > 0 && got[0].Seq < from; {
		got = got[1:]
	}
	return got
}

func (buf *readBuffer) countDirect(messages int) {
	if buf.kind == domain.Live {
		buf.group.coord.node.readDirectly.Add(int64(messages))
	}
}

// admit adds the next messages of the stream to the group state and its cache.
func (g *servedGroup) admit(buf *readBuffer, got []jsclient.Message, verdicts filtered, started time.Time) {
	if buf.kind == domain.Live && g.coord.Queue.Mode == domain.FIFO {
		g.coord.lastKey.recordAll(got)
	}
	g.applySettings(buf)
	buf.skipUnconfirmed(got, verdicts)
	for _, f := range got {
		buf.Read(f.Seq, buf.keyOf(f), buf.kind != domain.Live || wantsTags(buf, f) && !verdicts.rejected[f.Seq], buf.dueOf(f, started))
	}
	buf.recordReplacedFilter(verdicts)
	buf.cacheMessages(got)
	if buf.cache.refillFrom != 0 { // the capacity is needed for earlier messages
		for _, f := range got {
			buf.dropBody(f.Seq)
		}
	}
}

// readBodies reads known messages that are not cached, about as many as fit into two responses. It releases Coordinator.mu during the read.
func (g *servedGroup) readBodies(buf *readBuffer) error {
	c, gen, started := g.coord, buf.Gen(), time.Now()
	wanted := slices.Clone(buf.ahead.withoutBody[:min(len(buf.ahead.withoutBody), bodiesAtOnce, 1+2*domain.MaxMessageSize/(buf.cache.meanSize+1))])
	if skipped, err := g.skipExpired(buf); skipped || err != nil {
		return err
	}
	var got []jsclient.Message
	var first uint64
	err := c.withoutLock(func(ctx context.Context) (err error) {
		if got, err = g.readBySeq(ctx, buf, wanted); err == nil && buf.kind == domain.Live && !hasSeq(got, slices.Min(wanted)) {
			first, err = c.firstSeq(ctx)
		}
		return err
	})
	if err != nil || buf.Gen() != gen {
		return err
	}
	buf.ahead.lastRead, buf.ahead.shortRead = started, false
	buf.countDirect(min(len(got), len(wanted)))
	buf.cacheMessages(got)
	buf.dropMissing(wanted, got, started)
	if first > 0 { // discovering expiry batch by batch could take hours
		buf.Purged(first - 1)
		buf.dropSettledBodies()
	}
	return nil
}

// cacheMessages caches those of the messages that wait for delivery. The next serve enforces the budget. It settles as filtered
// those that were read before the group had its tag filter, and do not match it.
func (buf *readBuffer) cacheMessages(got []jsclient.Message) {
	if len(got) == 0 {
		return
	}
	buf.cache.meanSize = sizeOf(got) / len(got)
	now := time.Now()
	for _, f := range got {
		if schema.Undelayed(f) {
			buf.ExemptFromDelay(f.Seq)
		}
		switch {
		case !buf.RecordStored(f.Seq, f.Stored.UnixMilli()):
		case buf.kind != domain.Live || wantsTags(buf, f):
			buf.keepBody(body{f, now})
		default:
			buf.Withdraw(f.Seq, groupstate.Filtered)
		}
	}
}

// dueOf returns when the queue's delay of a message ends, in Unix milliseconds, or 0 if it has ended.
func (buf *readBuffer) dueOf(f jsclient.Message, now time.Time) int64 {
	delay := time.Duration(buf.queue.Delay.Load())
	if due := f.Stored.Add(delay); delay > 0 && buf.kind == domain.Live && due.After(now) && !schema.Undelayed(f) {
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
func (buf *readBuffer) keyOf(f jsclient.Message) uint64 {
	switch {
	case buf.kind == domain.Live:
		return schema.GroupKeyHash(f)
	case buf.kind == domain.Redriven && buf.Ordered():
		return schema.PayloadKeyHash(f.Payload)
	}
	return 0
}

func wantsTags(buf *readBuffer, f jsclient.Message) bool {
	filter := buf.TagFilter()
	match := domain.AnyTag
	if filter.All {
		match = domain.AllTags
	}
	return len(filter.Tags) == 0 || schema.MatchesTags(filter.Tags, match, schema.SubjectTags(f.Subject))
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

// readBySeq reads messages of a group state by sequence, from any replica that has them. The caller does not hold Coordinator.mu.
func (g *servedGroup) readBySeq(ctx context.Context, buf *readBuffer, seqs []uint64) ([]jsclient.Message, error) {
	if buf.kind == domain.Live {
		return g.coord.readLive(ctx, seqs)
	}
	return g.coord.manager.readMessages(ctx, buf.stream, buf.filter, seqs)
}

// readMessages reads messages of a stream by sequence. It omits those that were deleted, and may add neighbours.
func (m *Manager) readMessages(ctx context.Context, stream, filter string, seqs []uint64) (got []jsclient.Message, err error) {
	first, last := slices.Min(seqs), slices.Max(seqs)
	has := make(map[uint64]bool)
	atOnce, limit := last-first < maxReadSpan, domain.MaxMessageSize
	if stream == schema.DelayStream { // there, a batch costs time in proportion to the stream, and more so with a filter
		atOnce, filter, limit = len(seqs) > maxReadSpan && last-first < 2*uint64(len(seqs)), ">", 4*limit
	}
	if atOnce {
		got, err = m.Store.Account.Scan(ctx, stream, filter, first, int(last-first)+1, limit)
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
			if single[i], err = m.readOne(ctx, stream, seq); jsclient.Absent(err) {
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
func (m *Manager) readOne(ctx context.Context, stream string, seq uint64) (jsclient.Message, error) {
	got, err := m.Store.Account.Scan(ctx, stream, ">", seq, 1, 1)
	switch {
	case err != nil:
		return jsclient.Message{}, err
	case len(got) == 1 && got[0].Seq == seq:
		return got[0], nil
	case len(got) == 0 && (stream == schema.DeadStream || stream == schema.DelayStream): // for a queue's stream, AddMissing confirms absence
		return m.Store.Account.GetStored(ctx, stream, seq)
	}
	return m.Store.Account.Get(ctx, stream, seq)
}

// readFrom reads the next messages of a group state. Only the leader can confirm that there are none.
func (m *Manager) readFrom(ctx context.Context, queue domain.QueueRef, buf *readBuffer, from uint64, limit int) ([]jsclient.Message, error) {
	got, err := m.Store.Account.Scan(ctx, buf.stream, buf.filter, from, limit, domain.MaxMessageSize)
	if buf.kind != domain.Live && jsclient.NoStream(err) {
		return nil, nil // the project has never had a dead letter
	}
	if err != nil {
		return nil, err
	}
	if len(got) == 0 && buf.kind == domain.Live {
		if info, err := m.Store.Account.Info(ctx, buf.stream, nil); err != nil || info.State.LastSeq < from || info.State.Msgs == 0 {
			return nil, err
		}
	}
	if len(got) == 0 { // the replica lags
		f, err := m.Store.Account.Next(ctx, buf.stream, buf.filter, from)
		switch {
		case err != nil:
			return nil, err
		case f != nil:
			got = []jsclient.Message{*f}
		case buf.kind == domain.Live: // the leader cannot read messages that it lists
			return m.Store.ReadFromOthers(ctx, queue, from, from)
		default:
			return nil, nil
		}
	}
	if buf.kind == domain.Live {
		return m.Store.FillGap(ctx, queue, from, got)
	}
	return got, nil
}
