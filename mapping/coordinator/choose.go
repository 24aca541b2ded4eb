package coordinator

import (
	"slices"
	"time"

	"dms/mapping/domain"
)

// This file chooses the batch for a poll. Choosing leases nothing and responds to no poll, so it is repeated after every read until
// the batch is ready. It starts the reads that the batch needs. The caller of every method here holds Coordinator.mu.

// maxScanWait is how long after its arrival a short poll may wait for the scan for a deliverable message.
const maxScanWait = 3 * time.Second

// chooseBatch returns the messages that a poll can get now, and their group state. All of them are cached. It returns none if no
// message is deliverable, or if the poll should wait for a read or a journal write in progress.
func (g *servedGroup) chooseBatch(p *poll, now time.Time) (*readBuffer, []uint64) {
	for _, buf := range g.buffersFor(p) {
		g.endGracePeriods(buf, now)
		seqs, blocked := g.chooseFrom(buf, p, now)
		if blocked {
			return nil, nil
		}
		if len(seqs) == 0 {
			continue
		}
		if g.awaitsEarlyWrite(buf, now) {
			return nil, nil
		}
		return buf, seqs
	}
	return nil, nil
}

// endGracePeriods dead-letters the exhausted messages that were kept for a late delete. As in SQS, their grace period ends
// when a poll could have received them.
func (g *servedGroup) endGracePeriods(buf *readBuffer, now time.Time) {
	if buf.InGrace() {
		buf.EndGrace(now.UnixMilli())
		g.startDeadLettering(buf)
	}
}

// chooseFrom returns the cached messages that a poll can get from one group state. If blocked is true, the poll gets none from the
// states of lower priority either.
func (g *servedGroup) chooseFrom(buf *readBuffer, p *poll, now time.Time) (seqs []uint64, blocked bool) {
	seqs, needsRead := buf.nextBatch(p, now)
	if buf.kind != domain.Dead {
		g.prefetchFresh(now)
	}
	if needsRead && len(seqs) == 0 && g.coord.canSkipScan(buf, now) { // the unread messages have a blocked key
		buf.ahead.wantsMore = false
		needsRead = len(buf.ahead.withoutBody) > 0
	}
	if needsRead {
		g.startReading(buf)
		if now.Before(p.until) || g.awaitsRead(p) {
			return nil, true
		}
		if buf.kind == domain.Redriven && buf.Ordered() && buf.isScanning(p) {
			return nil, true // a live message could overtake an unread redriven one
		}
		seqs = buf.cache.leading(seqs) // the poll has timed out, so it gets a partial batch
	}
	if len(seqs) == 0 && buf.BlocksPeer() && buf.mayHaveUnread() {
		return nil, true // a live message could overtake a redriven one that there is no capacity for
	}
	return seqs, false
}

// nextBatch selects the next batch for a poll, and records in buf.ahead what must be read for it. If needsRead is true, some of
// its messages are not cached, or a read may add more.
func (buf *readBuffer) nextBatch(p *poll, now time.Time) (seqs []uint64, needsRead bool) {
	ahead := &buf.ahead
	ahead.selected, ahead.withoutBody, ahead.wantsMore = nil, ahead.withoutBody[:0], false
	if buf.Held(now.UnixMilli()) { // a job has paused the delivery
		return nil, false
	}
	limit := buf.group.batchLimit(p, now)
	seqs = buf.scheduled(p, limit, now)
	ahead.selected = seqs
	buf.checkOldestIfDue(seqs, now)
	size := 0
	for i, seq := range seqs {
		cached, has := buf.cache.bodies[seq]
		if !has || buf.mayHaveExpired(cached, p, now) {
			buf.dropBody(seq)
			ahead.withoutBody = append(ahead.withoutBody, seq)
			continue
		}
		size += len(cached.Payload)
		if i > 0 && size > domain.MaxMessageSize { // the response is full
			ahead.selected = seqs[:i+1] // the last one shows where the batch ends
			return seqs[:i], len(ahead.withoutBody) > 0
		}
	}
	ahead.wantsMore = len(seqs) < limit && buf.canReadMore()
	if len(ahead.withoutBody) > 0 {
		return seqs, true
	}
	// A poll accepts a partial batch at the end of the queue, and does not wait for the end of a backlog either.
	acceptsPartial := len(seqs) > 0 && (ahead.shortRead || buf.HasBacklog())
	return seqs, ahead.wantsMore && !acceptsPartial
}

// scheduled returns at most limit deliverable messages, in the order of delivery. The group state's scheduler decides that order
// (groupstate/schedule.go), except for an HTTP target, whose circuit breaker chooses one message.
func (buf *readBuffer) scheduled(p *poll, limit int, now time.Time) []uint64 {
	if pusher := buf.group.pusher(); pusher != nil && p.underPolicy() {
		return pusher.next(buf, now)
	}
	return buf.Next(now.UnixMilli(), limit)
}

// checkOldestIfDue has the group state's oldest message read again if it may have expired. batch is the selected batch.
func (buf *readBuffer) checkOldestIfDue(batch []uint64, now time.Time) {
	oldest, due := buf.nextExpiryCheck()
	switch {
	case oldest == 0 || now.Before(due):
	case !slices.Contains(batch, oldest):
		buf.ahead.withoutBody = append(buf.ahead.withoutBody, oldest)
	case !buf.expiry.retentionChanged.IsZero(): // its age proves nothing, so the cached copy must not be used
		buf.dropBody(oldest)
	}
}

// prefetchFresh reads ahead when only retries are deliverable. They may fill every batch, and then no poll would trigger a read.
func (g *servedGroup) prefetchFresh(now time.Time) {
	buf := g.buffer(domain.Live)
	if buf.NeedsFresh() && buf.canReadMore() && !g.coord.canSkipScan(buf, now) {
		buf.ahead.prefetch = true
		g.startReading(buf)
	}
}

// awaitsRead reports whether a poll must outlast its timeout for a read in progress: no read has succeeded since it arrived,
// or the read may return messages for it. An empty response would be wrong while the stream is unreadable.
func (g *servedGroup) awaitsRead(p *poll) bool {
	return slices.ContainsFunc(g.buffersFor(p), func(buf *readBuffer) bool {
		if !buf.ahead.running {
			return false
		}
		if buf.ahead.lastRead.Before(p.arrivedAt) || len(buf.ahead.withoutBody) > 0 {
			return true
		}
		return buf.isScanning(p) && time.Since(p.arrivedAt) < maxScanWait
	})
}
