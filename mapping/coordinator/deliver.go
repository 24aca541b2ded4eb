package coordinator

import (
	"context"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/tenancy/storage/jsclient"
)

// This file commits a batch that was chosen for a poll: it leases the messages, has the lease journaled, and responds. It also
// responds to retried polls with the batch that they have leased before. The caller of every method here holds Coordinator.mu.

// deliver leases cached messages to a poll, and responds: at once if that is safe, or else once the journal has the lease.
func (g *servedGroup) deliver(buf *readBuffer, p *poll, seqs []uint64, now time.Time) {
	g.ackSpeed.prompt = false
	id, deadline := p.request.Batch.number(), now.Add(p.request.AckWait).UnixMilli()
	if p.request.ReleaseOnTimeout {
		buf.Lend(id, now.UnixMilli(), deadline, seqs)
	} else {
		buf.Lease(p.request.Attempt, id, now.UnixMilli(), deadline, seqs)
	}
	out := g.grantBatch(buf, p, deadline)
	policyNeedsJournal := g.chargeLease(buf, p, len(seqs), now)

	respondsFirst := g.mayPrecedeJournal(buf, now)
	if respondsFirst && policyNeedsJournal {
		out.Deadline, respondsFirst = g.reservedDeadline(deadline, now)
	}
	if respondsFirst {
		g.respondBeforeJournal(buf, p, out, now)
	} else {
		g.respondAfterJournal(buf, p, out)
	}
	g.readAfterDelivery(buf)
}

// grantBatch returns the response for a leased batch, and removes its messages from the cache.
func (g *servedGroup) grantBatch(buf *readBuffer, p *poll, deadline int64) LeasedBatch {
	buf.cache.used = true
	id := p.request.Batch.number()
	all, _ := buf.Leased(id)
	out := buf.leasedBatch(p, id, all, deadline)
	out.Messages, buf.cache.lastBatch = make([]leasedMessage, 0, len(all)), len(all)
	for _, d := range all {
		out.Messages = append(out.Messages, leasedMessage{d, buf.cache.bodies[d.Seq].Message})
		buf.dropBody(d.Seq)
	}
	buf.recordSources(out.Messages)
	return out
}

// leasedBatch returns the response to a poll that gets batch id, without its messages.
func (buf *readBuffer) leasedBatch(p *poll, id uint64, all []groupstate.Delivery, until int64) LeasedBatch {
	out := LeasedBatch{Kind: buf.kind, Gen: buf.Gen(), Deadline: until}
	if p.request.Attempt != 0 {
		out.Origin = LeaseOrigin{id, buf.Given(id, all[0].Seq)}
	}
	return out
}

// mayPrecedeJournal reports whether a poll may get its messages before the journal has their lease. A crash can then lose the lease,
// and the messages are redelivered early. A standard queue allows that, and a forwarder's lease ends with its coordinator anyway.
// No other node may be serving the queue, and this one must not be about to stop.
func (g *servedGroup) mayPrecedeJournal(buf *readBuffer, now time.Time) bool {
	c := g.coord
	toleratesLoss := c.Queue.Mode == domain.Normal || g.forwarder != nil
	return buf.kind == domain.Live && toleratesLoss && c.isExclusive(now) && !c.writesThrough()
}

// respondBeforeJournal responds with a leased batch now. The lease joins the next journal write.
func (g *servedGroup) respondBeforeJournal(buf *readBuffer, p *poll, out LeasedBatch, now time.Time) {
	g.recordUnsavedLeases(buf, len(out.Messages))
	g.coord.early.attempts = 0
	g.ackSpeed.responded.Store(now.UnixMilli())
	p.respond(out, nil)
}

// respondAfterJournal starts a journal write, and responds with a leased batch once that has ended.
func (g *servedGroup) respondAfterJournal(buf *readBuffer, p *poll, out LeasedBatch) {
	g.coord.changed[buf.name] = buf.State
	g.coord.whenJournaled(func(err error) {
		journaled := time.Now().UnixMilli()
		response := out
		response.Late = p.isLate(out.Deadline, journaled)
		g.ackSpeed.responded.Store(journaled)
		p.respond(response, err)
	})
}

// batchOfAttempt returns the in-flight batch that an earlier poll with the same attempt ID has leased. buf is nil if there is none.
func (g *servedGroup) batchOfAttempt(p *poll, now time.Time) (buf *readBuffer, id uint64) {
	if p.request.Attempt == 0 {
		return nil, 0
	}
	since := now.Add(-domain.AttemptFor).UnixMilli()
	for _, buf := range g.buffersFor(p) {
		if id, ok := buf.Repeatable(p.request.Attempt, since); ok {
			return buf, id
		}
	}
	return nil, 0
}

// repeatAttempt restarts the visibility timeout of the batch that the poll's attempt has leased, and responds with that batch.
func (g *servedGroup) repeatAttempt(buf *readBuffer, p *poll, id uint64, now time.Time) {
	all, _ := buf.Leased(id)
	latest := buf.Given(id, all[0].Seq) + domain.MaxHold.Milliseconds()
	buf.Repeat(id, min(now.Add(p.request.AckWait).UnixMilli(), latest))
	g.coord.changed[buf.name] = buf.State
	g.repeatBatch(buf, p, id)
}

// repeatBatch responds to a retried poll with a batch that is in flight. Its messages have left the cache, so it reads
// them again in the background.
func (g *servedGroup) repeatBatch(buf *readBuffer, p *poll, id uint64) {
	all, until := buf.Leased(id)
	seqs := make([]uint64, len(all))
	for i, d := range all {
		seqs[i] = d.Seq
	}
	out := buf.leasedBatch(p, id, all, until)
	g.coord.spawn(func() {
		ctx, cancel := context.WithTimeout(g.coord.store.Base, jsclient.FailoverTimeout)
		defer cancel()
		got, err := g.readBySeq(ctx, buf, seqs)
		if err != nil {
			p.respond(LeasedBatch{}, readError(err))
			return
		}
		for _, d := range all {
			for _, f := range got {
				if f.Seq == d.Seq {
					out.Messages = append(out.Messages, leasedMessage{d, f})
				}
			}
		}
		g.coord.mu.Lock()
		defer g.coord.unlock()
		if g.coord.endedBy != nil {
			p.respond(LeasedBatch{}, peer.ErrElsewhere)
			return
		}
		g.coord.whenJournaled(func(err error) { // the first response may have preceded the write
			out.Late = p.isLate(until, time.Now().UnixMilli())
			p.respond(out, err)
		})
	})
}
