package coordinator

import (
	"slices"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/tenancy/base/errcode"
)

// recheck is how often a coordinator checks for new messages while a poll waits, in case an announcement was lost.
const recheck = 5 * time.Second

// maxScanWait is how long after its arrival a short poll may wait for the scan for a deliverable message.
const maxScanWait = 3 * time.Second

// Default reasons for failed attempts.
const (
	reasonExpired = "visibility timeout expired"
	reasonFailed  = "the consumer failed it"
)

// serve expires visibility timeouts, and delivers to the waiting polls. It follows every change that can make a message deliverable.
func (g *servedGroup) serve() {
	if g.coord.endedBy != nil || g.coord.opening {
		return
	}
	now := time.Now()
	for _, buf := range g.buffers {
		g.applySettings(buf)
		before := buf.Out()
		buf.Tick(now.UnixMilli(), reasonExpired)
		if buf.Out() != before {
			g.coord.recordChange(buf)
		}
		g.startDeadLettering(buf)
	}
	for kind, polls := range g.polls {
		var left []*poll
		queued := false // an earlier poll waits for messages
		for _, p := range polls {
			switch held := g.batchLimit(p, now) == 0; {
			case p.request.sender != nil && p.request.sender.Err() != nil:
				p.respond(LeasedBatch{}, peer.ErrNotApplied) // if the node is alive after all, it retries
			case g.repeatAttempt(p, now): // also if the earlier poll got its batch only now
			case held && now.Before(p.until):
				left = append(left, p)
			case held:
				p.respond(LeasedBatch{}, nil)
			case !queued && g.deliverTo(p, now): // in order of arrival
			case now.Before(p.until) || g.awaitsRead(p):
				left, queued = append(left, p), true
			default:
				p.respond(LeasedBatch{}, g.emptyPollError(p))
			}
		}
		g.polls[kind] = left
	}
	g.evict()
	g.chargeState()
	g.pullForPolls()
	g.startForwarding()
	g.setTimer(now)
}

// deliverTo leases a batch to a poll, and responds. If no messages are cached, it starts a read and returns false.
func (g *servedGroup) deliverTo(p *poll, now time.Time) bool {
	for _, buf := range g.buffersFor(p) {
		if buf.InGrace() {
			buf.EndGrace(now.UnixMilli())
			g.startDeadLettering(buf)
		}
		seqs, wait := buf.nextBatch(p, now)
		if buf.kind != domain.Dead {
			g.prefetchFresh(now)
		}
		if wait && len(seqs) == 0 && g.coord.canSkipScan(buf, now) {
			buf.wantsMore, wait = false, len(buf.withoutBody) > 0
		}
		if wait {
			g.startReading(buf)
			if now.Before(p.until) || g.awaitsRead(p) {
				return false
			}
			if buf.kind == domain.Redriven && buf.Ordered() && buf.isScanning(p) {
				return false // a live message could overtake an unread redriven one
			}
			seqs = buf.inMemory(seqs) // the poll has timed out, so it gets a partial batch
		}
		if len(seqs) == 0 && buf.BlocksPeer() && buf.mayHaveUnread() {
			return false // a live message could overtake a redriven one that there is no capacity for
		}
		if len(seqs) == 0 {
			continue
		}
		if g.awaitsEarlyWrite(buf, now) {
			return false
		}
		g.ackSpeed.prompt = false
		deadline := now.Add(p.request.AckWait).UnixMilli()
		if p.request.ReleaseOnTimeout {
			buf.Lend(p.request.Batch.number(), now.UnixMilli(), deadline, seqs)
		} else {
			buf.Lease(p.request.Attempt, p.request.Batch.number(), now.UnixMilli(), deadline, seqs)
		}
		out := g.grantBatch(buf, p, deadline)
		needsJournal := g.chargeLease(buf, p, len(seqs), now)
		mayPrecede := buf.kind == domain.Live && (g.coord.Queue.Mode == domain.Normal || g.forwarder != nil) && g.coord.isExclusive(now) && !g.coord.writesThrough()
		if mayPrecede && (!needsJournal || g.useReservation(&out, now)) {
			g.recordUnsavedLeases(buf, len(seqs))
			g.coord.early.attempts = 0
			g.ackSpeed.responded.Store(now.UnixMilli())
			p.respond(out, nil)
		} else {
			g.coord.changed[buf.name] = buf.State
			g.coord.whenJournaled(func(err error) {
				journaled := time.Now().UnixMilli()
				out.Late = p.isLate(deadline, journaled)
				g.ackSpeed.responded.Store(journaled)
				p.respond(out, err)
			})
		}
		g.startRefill(buf)
		if buf.wantsReadAhead() && buf.canReadMore() {
			buf.wantsMore = true
			g.startReading(buf)
		}
		return true
	}
	return false
}

// prefetchFresh reads ahead when only retries are deliverable. They may fill every batch, and then no poll would trigger a read.
func (g *servedGroup) prefetchFresh(now time.Time) {
	if buf := g.buffer(domain.Live); buf.NeedsFresh() && buf.canReadMore() && !g.coord.canSkipScan(buf, now) {
		buf.prefetch = true
		g.startReading(buf)
	}
}

// awaitsRead reports whether a poll must outlast its timeout for a read in progress: no read has succeeded since it arrived,
// or the read may return messages for it. An empty response would be wrong while the stream is unreadable.
func (g *servedGroup) awaitsRead(p *poll) bool {
	return slices.ContainsFunc(g.buffersFor(p), func(buf *readBuffer) bool {
		return buf.reading && (buf.lastRead.Before(p.arrivedAt) || len(buf.withoutBody) > 0 || buf.isScanning(p) && time.Since(p.arrivedAt) < maxScanWait)
	})
}

func (g *servedGroup) hasOverduePoll() bool {
	now := time.Now()
	for _, polls := range g.polls {
		if slices.ContainsFunc(polls, func(p *poll) bool { return !now.Before(p.until) }) {
			return true
		}
	}
	return false
}

// emptyPollError returns the error for a poll that gets no messages although there may be some.
func (g *servedGroup) emptyPollError(p *poll) error {
	for _, buf := range g.buffersFor(p) {
		switch {
		case buf.readFailed:
			return errcode.Errorf(errcode.Unavailable, "the consumer group's messages are temporarily unreadable; retry the request")
		case buf.Ordered() && !buf.Keyed(): // nothing is deliverable until the in-flight batch is settled, however many messages wait
		case buf.backsOff() && buf.HasDelayed(): // the policy holds back the messages that fill the group state
		case buf.Full() && !buf.AtLimit():
			return errNoRoom
		case buf.Full():
			return errcode.Errorf(errcode.ConsumeFailed, "the consumer group has reached its limit of %d in-flight or blocked messages; acknowledge some or wait for ack_wait to expire", groupstate.MaxKnown)
		}
	}
	return nil
}

// grantBatch returns the response for a leased batch, and removes its messages from the cache.
func (g *servedGroup) grantBatch(buf *readBuffer, p *poll, deadline int64) LeasedBatch {
	buf.delivered = true
	all, _ := buf.Leased(p.request.Batch.number())
	out := buf.leasedBatch(p, p.request.Batch.number(), all, deadline)
	for _, d := range all {
		out.Messages = append(out.Messages, leasedMessage{d, buf.bodies[d.Seq].Message})
		buf.dropBody(d.Seq)
	}
	buf.recordSources(out.Messages)
	return out
}

// setTimer schedules serve for the next expiry of a visibility timeout or a poll, or for the next token of the rate.
func (g *servedGroup) setTimer(now time.Time) {
	next := time.Duration(0)
	sooner := func(d time.Duration) {
		if d = max(d, time.Millisecond); next == 0 || d < next {
			next = d
		}
	}
	for _, buf := range g.buffers {
		if at := buf.Wakes(); at > 0 {
			sooner(time.UnixMilli(at).Sub(now))
		}
		if oldest, at := buf.nextExpiryCheck(); oldest != 0 && at.After(now) && len(g.polls[buf.pollKind()]) > 0 {
			sooner(at.Sub(now))
		}
	}
	for _, polls := range g.polls {
		for _, p := range polls {
			if now.Before(p.until) { // otherwise the end of the read triggers its response
				sooner(p.until.Sub(now))
			}
			sooner(recheck)
		}
	}
	if _, wake := g.allowance(now); !wake.IsZero() && len(g.polls[domain.Live]) > 0 {
		sooner(wake.Sub(now))
	}
	switch {
	case next == 0 && g.timer != nil:
		g.timer.Stop()
	case next == 0:
	case g.timer == nil:
		g.timer = g.coord.afterFunc(next, g.recheck)
	default:
		g.timer.Reset(next)
	}
}

// recheck serves the group, and checks for new messages unless it has done so recently.
func (g *servedGroup) recheck() {
	for _, buf := range g.buffers {
		if time.Since(buf.endSeen) >= recheck {
			buf.endSeen = time.Time{}
		}
	}
	g.serve()
}

// newMessages records that some kinds have new messages. Frequent calls keep the timer from firing, so it rechecks the others too.
func (g *servedGroup) newMessages(kinds ...domain.Kind) {
	now := time.Now()
	for kind, buf := range g.buffers {
		if slices.Contains(kinds, kind) {
			buf.endSeen, buf.announcedAt = time.Time{}, now
			buf.shortRead = buf.shortRead && kind != domain.Live // the consumer may have delivered only some of them
		} else if now.Sub(buf.endSeen) >= recheck {
			buf.endSeen = time.Time{}
		}
	}
	if g.forwarder != nil {
		signal(g.forwarder.arrived)
		g.startForwarding()
	}
	if g.hasPolls() {
		g.serve()
	}
}

func (g *servedGroup) hasPolls() bool { return g.waitingConsumers()+len(g.polls[domain.Dead]) > 0 }

// endPolls responds to all polls with an error, closes the feed and frees the cache.
func (g *servedGroup) endPolls(err error) {
	if g.forwarder != nil {
		g.forwarder.cancel()
	}
	g.closeFeed()
	g.releaseState()
	for _, buf := range g.buffers {
		buf.dropBodies()
	}
	if g.sweeper != nil && g.sweeper.Stop() {
		g.sweeper = nil
	}
	if g.timer != nil {
		g.timer.Stop()
	}
	for kind := range g.polls {
		g.failPolls(kind, err)
	}
}

// cancel ends a waiting poll, or requeues the batch that it has leased.
func (g *servedGroup) cancel(kind domain.Kind, batch BatchID) {
	if i := g.indexOfPoll(kind, batch); i >= 0 {
		p := g.polls[kind][i]
		g.polls[kind] = slices.Delete(g.polls[kind], i, i+1)
		p.respond(LeasedBatch{}, nil)
		return
	}
	for _, buf := range g.buffers {
		if buf.Repeated(batch.number()) { // the client has it from its retry
			continue
		}
		before := buf.Out()
		buf.ReturnBatch(batch.number())
		if buf.Out() != before {
			g.coord.recordChange(buf)
		}
	}
	g.serve()
}
