package coordinator

import (
	"sync/atomic"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
	"dms/mapping/schema"
)

// servedGroup is a consumer group at its coordinator: its states and its waiting polls. Coordinator.mu guards it, and its methods
// expect the caller to hold that lock unless they say otherwise.
type servedGroup struct {
	coord       *Coordinator
	ref         domain.GroupRef
	buffers     map[domain.Kind]*readBuffer
	polls       map[domain.Kind][]*poll // domain.Live or domain.Dead
	hasRedriven bool                    // dead letters have been redriven to the group
	forSQS      bool                    // SQS clients receive from it
	feed        *feed                   // nil while the group is not in use
	timer       *time.Timer
	cached      int         // bytes of the messages in the caches of its buffers
	sweeper     *time.Timer // nil while no sweep is scheduled
	memory      groupMemory
	gate        gate
	ackSpeed    ackSpeed
	extendedAt  int64 // when a consumer last changed a visibility timeout, in Unix milliseconds; not journaled

	route     atomic.Pointer[route] // nil without a filter, target or policy; also read without Coordinator.mu
	forwarder *forwarder            // nil without a target

	settling outcomeContext
}

// buffer returns the group's state for a kind of message, and creates it if necessary.
func (g *servedGroup) buffer(kind domain.Kind) *readBuffer {
	buf := g.buffers[kind]
	if buf != nil {
		return buf
	}
	q := g.coord.Queue
	buf = &readBuffer{
		State: groupstate.New(kind == domain.Dead || q.Mode == domain.FIFO),
		group: g, queue: q, name: journal.StateName(g.ref.Group, kind), kind: kind,
		stream: schema.StreamName(q.Ref.Queue), filter: ">",
		cache: messageCache{bodies: make(map[uint64]body)}, onDeadLettered: make(map[uint64][]func()),
	}
	switch kind {
	case domain.Dead:
		buf.stream, buf.filter = schema.DeadStream, schema.DeadFilter(g.ref)
	case domain.Redriven:
		buf.stream, buf.filter = schema.DeadStream, schema.RedrivenFilter(g.ref)
	}
	if g.forSQS && kind != domain.Dead {
		buf.CountEach()
	}
	g.applyBackoff(buf)
	g.buffers[kind] = buf
	return buf
}

// serveSQS switches to the SQS rule that every receive of a message counts as an attempt.
func (g *servedGroup) serveSQS() {
	g.forSQS = true
	for kind, buf := range g.buffers {
		if kind != domain.Dead {
			buf.CountEach()
		}
	}
}

// buffersFor returns the group states that serve a poll, in order of priority.
func (g *servedGroup) buffersFor(p *poll) []*readBuffer {
	switch {
	case p.request.Kind == domain.Dead:
		return []*readBuffer{g.buffer(domain.Dead)}
	case g.hasRedriven:
		redriven, live := g.buffer(domain.Redriven), g.buffer(domain.Live)
		groupstate.Link(live.State, redriven.State)
		return []*readBuffer{redriven, live}
	}
	return []*readBuffer{g.buffer(domain.Live)}
}

// applySettings passes the queue's current retention, limit of attempts and delay to a group state.
func (g *servedGroup) applySettings(buf *readBuffer) {
	if kept := buf.retentionPeriod(); kept != buf.expiry.retention {
		buf.expiry.retention = kept
		buf.recheckRetention()
	}
	switch {
	case buf.kind == domain.Dead:
	case g.pusher() != nil: // which counts the attempts itself
		buf.SetLimit(groupstate.GiveUpOnly)
	case g.forwarder != nil: // which fails a message only if it can never be delivered
		buf.SetLimit(1)
	default:
		buf.SetLimit(g.coord.Queue.MaxConsume())
	}
	if buf.kind == domain.Live {
		buf.SetDelay(time.Duration(g.coord.Queue.Delay.Load()).Milliseconds())
	}
}

// SettingsChanged applies the queue's current settings to all groups, including idle ones and those with waiting polls.
func (c *Coordinator) SettingsChanged() {
	c.mu.Lock()
	defer c.unlock()
	for _, g := range c.groups {
		for _, buf := range g.buffers {
			buf.recheckRetention() // two quick changes may look like none
			c.recordChange(buf)
		}
		g.serve()
	}
}
