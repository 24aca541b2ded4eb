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
		g.expireLeases(buf, now)
		g.startDeadLettering(buf)
	}
	for kind, polls := range g.polls {
		var waiting []*poll
		hasTurn := true // polls get new messages in order of arrival
		for _, p := range polls {
			state := g.servePoll(p, hasTurn, now)
			if state != pollEnded {
				waiting = append(waiting, p)
			}
			if state == waitsForMessages {
				hasTurn = false
			}
		}
		g.polls[kind] = waiting
	}
	g.evict()
	g.chargeState()
	g.pullForPolls()
	g.startForwarding()
	g.setTimer(now)
}

// expireLeases ends the deliveries whose visibility timeout has expired.
func (g *servedGroup) expireLeases(buf *readBuffer, now time.Time) {
	before := buf.Out()
	buf.Tick(now.UnixMilli(), reasonExpired)
	if buf.Out() != before {
		g.coord.recordChange(buf)
	}
}

// pollState is what has become of a poll when it was served.
type pollState int

const (
	pollEnded        pollState = iota // it has its response, or gets it after a read or a journal write
	waitsForPolicy                    // the delivery policy holds it back; later polls that bypass the policy may overtake it
	waitsForMessages                  // later polls wait behind it
)

// servePoll responds to a poll, or returns why it must keep waiting. Without hasTurn, an earlier poll waits for messages, so
// this one gets no new ones.
func (g *servedGroup) servePoll(p *poll, hasTurn bool, now time.Time) pollState {
	if p.request.sender != nil && p.request.sender.Err() != nil { // the node that sent the poll is down
		p.respond(LeasedBatch{}, peer.ErrNotApplied) // if it is alive after all, it retries
		return pollEnded
	}
	// This is checked on every pass, because the poll that this one repeats may have got its batch only now.
	if buf, id := g.batchOfAttempt(p, now); buf != nil {
		g.repeatAttempt(buf, p, id, now)
		return pollEnded
	}
	timedOut := !now.Before(p.until)
	if g.batchLimit(p, now) == 0 {
		if !timedOut {
			return waitsForPolicy
		}
		p.respond(LeasedBatch{}, nil)
		return pollEnded
	}
	if hasTurn {
		buf, seqs := g.chooseBatch(p, now)
		if len(seqs) > 0 {
			g.deliver(buf, p, seqs, now)
			return pollEnded
		}
	}
	if !timedOut || g.awaitsRead(p) {
		return waitsForMessages
	}
	p.respond(LeasedBatch{}, g.emptyPollError(p))
	return pollEnded
}

// hasOverduePoll reports whether a poll has timed out without a response, because it waits for a read.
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
		case buf.ahead.failed:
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

// setTimer schedules serve for the next expiry of a visibility timeout or a poll, or for the next token of the rate.
func (g *servedGroup) setTimer(now time.Time) {
	next := time.Duration(0)
	sooner := func(d time.Duration) {
		d = max(d, time.Millisecond)
		if next == 0 || d < next {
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
	now := time.Now()
	for _, buf := range g.buffers {
		buf.end.forgetIfStale(now)
	}
	g.serve()
}

// newMessages records that some kinds have new messages. Frequent calls keep the timer from firing, so it rechecks the others too.
func (g *servedGroup) newMessages(kinds ...domain.Kind) {
	now := time.Now()
	for kind, buf := range g.buffers {
		if slices.Contains(kinds, kind) {
			buf.end.recordAnnounced(now)
			if kind == domain.Live {
				buf.ahead.shortRead = false // the consumer may have delivered only some of them
			}
		} else {
			buf.end.forgetIfStale(now)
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
