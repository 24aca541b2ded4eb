package coordinator

import (
	"log/slog"
	"time"

	"dms/mapping/coordinator/pull"
	"dms/mapping/store"
)

// readAhead is the state of the goroutine that reads a group state's messages before polls get them. Code that needs messages
// records that here, and calls startReading. The goroutine serves the group after each read, which records the next needs, and
// it ends when none is left. Coordinator.mu guards the fields.
type readAhead struct {
	// What must be read.
	selected    []uint64 // the batch last selected for a poll, which is not evicted while polls wait
	withoutBody []uint64 // known messages that must be read by sequence, because they are not cached or may have expired
	wantsMore   bool     // new messages must be read
	prefetch    bool     // new messages must be read, although retries fill every batch
	wantsRefill bool     // evicted messages fit into the cache again
	upTo        uint64   // new messages must be read at least up to this sequence, for an exact count

	// The goroutine.
	running  bool
	whenIdle []func() // called when it ends

	// The latest reads.
	failed     bool      // the last one failed
	shortRead  bool      // the last one returned few messages, so it has probably reached the end of the stream
	lastRead   time.Time // when the latest successful one began
	lastDirect time.Time // when the latest successful one began that read new messages without the durable consumer
}

// clearPollNeeds forgets what the waiting polls needed. Serving them again records what they still need.
func (r *readAhead) clearPollNeeds() { r.withoutBody, r.wantsMore = nil, false }

// finish records that the goroutine ends, and calls the functions that have waited for that.
func (r *readAhead) finish() {
	r.running = false
	for _, f := range r.whenIdle {
		f()
	}
	r.whenIdle = nil
}

// startReading starts readLoop unless it is running. The caller holds Coordinator.mu.
func (g *servedGroup) startReading(buf *readBuffer) {
	if !buf.ahead.running {
		buf.ahead.running = true
		g.coord.spawn(func() { g.readLoop(buf) })
	}
}

// readLoop reads until the group state needs nothing more. It holds Coordinator.mu except during each read.
func (g *servedGroup) readLoop(buf *readBuffer) {
	c := g.coord
	c.mu.Lock()
	defer c.unlock()
	g.readWhileNeeded(buf)
	buf.ahead.finish()
	if g.hasOverduePoll() { // it has outlasted its timeout only for this read, and has no timer
		g.serve()
	}
}

// readWhileNeeded chooses and runs one read at a time. After a failed read, it fails the waiting polls and returns.
func (g *servedGroup) readWhileNeeded(buf *readBuffer) {
	c, ahead := g.coord, &buf.ahead
	bySequence := true // the kind of the previous read
	for reads := 1; c.endedBy == nil; reads++ {
		if from := buf.ReadFrom(); from > ahead.upTo {
			buf.fitCapacity()
			if buf.ReadFrom() < from {
				g.serve() // shedding has discarded the reads that the waiting polls need
			}
		}
		// A prefetch or refill alternates with reads by sequence, so that neither starves the other.
		backgroundHasTurn := bySequence && (ahead.prefetch || ahead.wantsRefill)
		bySequence = len(ahead.withoutBody) > 0 && !backgroundHasTurn
		countIsIncomplete := buf.ReadFrom() <= ahead.upTo && buf.mayHaveUnread()
		var err error
		switch {
		case bySequence:
			err = g.readBodies(buf)
		case ahead.wantsRefill:
			err = g.refill(buf)
		case ahead.prefetch || ahead.wantsMore || countIsIncomplete:
			err = g.readNext(buf)
			ahead.prefetch = false
		default:
			return
		}
		ahead.failed = err != nil
		ahead.clearPollNeeds()
		if err != nil {
			c.store.LimitedLog.Warn(c.store.Base, "failed to read messages for a consumer group", slog.String("group", string(g.ref.Group)), store.ErrAttr(err))
			g.failPolls(buf.pollKind(), readError(err))
			return
		}
		c.recordChange(buf)
		g.serve()
		if buf.isRoundRobin() && reads < maxScanReads && buf.canReadMore() && len(ahead.whenIdle) == 0 {
			ahead.wantsMore = true // other group keys may lie further ahead
		}
	}
}

// readAfterDelivery replaces the messages that a delivery has taken from the cache, so that the next poll need not wait.
func (g *servedGroup) readAfterDelivery(buf *readBuffer) {
	g.startRefill(buf)
	if buf.wantsReadAhead() && buf.canReadMore() {
		buf.ahead.wantsMore = true
		g.startReading(buf)
	}
}

// wantsReadAhead reports whether more messages should be read before a poll has to wait for them.
func (buf *readBuffer) wantsReadAhead() bool {
	switch {
	case !buf.Keyed() || buf.group.forwarder != nil:
		return len(buf.cache.bodies) < buf.pullSize()/2 && buf.group.hasCapacity() && !buf.feedIsStarting()
	case buf.isRoundRobin():
		return true
	}
	return len(buf.cache.bodies) < keyedAhead && buf.group.hasCapacity()
}

// pullSize is how many messages the group requests from its consumer at once. Half as many are kept cached.
func (buf *readBuffer) pullSize() int {
	return max(min(batchesPerPull*buf.cache.lastBatch, buf.Capacity()/4, pull.MaxBatch), messagesPerRead)
}

// hasEnoughAhead reports whether the next batches of one group key need no read.
func (buf *readBuffer) hasEnoughAhead() bool {
	return len(buf.cache.bodies) >= buf.pullSize()/2 || buf.group.cached >= buf.group.budget()/2
}

// isScanning reports whether the poll has no messages yet, and no read has reached the end of the stream since it arrived.
func (buf *readBuffer) isScanning(p *poll) bool {
	return buf.ahead.wantsMore && len(buf.ahead.selected) == 0 && buf.end.lastEmptyRead.Before(p.arrivedAt)
}
