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
	h           *Coordinator
	ref         domain.GroupRef
	buffers     map[domain.Kind]*readBuffer
	polls       map[domain.Kind][]*poll // domain.Live or domain.Dead
	hasRedriven bool                    // dead letters have been redriven to the group
	forSQS      bool                    // SQS clients receive from it
	feed        *feed                   // nil while the group is not in use
	timer       *time.Timer
	cached      int         // bytes; see cache.go
	sweeper     *time.Timer // nil while no sweep is scheduled
	memory      groupMemory
	gate        gate
	ackSpeed    ackSpeed

	route     atomic.Pointer[route] // nil without a filter, target or policy; also read without Coordinator.mu
	forwarder *forwarder            // nil without a target

	settling outcomeContext
}

// buffer returns the group's state for a kind of message, and creates it if necessary.
func (g *servedGroup) buffer(kind domain.Kind) *readBuffer {
	v := g.buffers[kind]
	if v != nil {
		return v
	}
	q := g.h.Q
	v = &readBuffer{
		State: groupstate.New(kind == domain.Dead || q.Mode == domain.FIFO), g: g, q: q, name: journal.StateName(g.ref.Group, kind), kind: kind,
		stream: schema.StreamName(q.Ref.Queue), filter: ">", bodies: make(map[uint64]body), onDeadLettered: make(map[uint64][]func()),
	}
	switch kind {
	case domain.Dead:
		v.stream, v.filter = schema.DeadStream, schema.DeadFilter(g.ref)
	case domain.Redriven:
		v.stream, v.filter = schema.DeadStream, schema.RedrivenFilter(g.ref)
	}
	if g.forSQS && kind != domain.Dead {
		v.CountEach()
	}
	g.applyBackoff(v)
	g.buffers[kind] = v
	return v
}

// serveSQS switches to the SQS rule that every receive of a message counts as an attempt.
func (g *servedGroup) serveSQS() {
	g.forSQS = true
	for kind, v := range g.buffers {
		if kind != domain.Dead {
			v.CountEach()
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

func (g *servedGroup) applySettings(v *readBuffer) {
	if kept := v.retentionPeriod(); kept != v.retention {
		v.retention = kept
		v.recheckRetention()
	}
	switch {
	case v.kind == domain.Dead:
	case g.pusher() != nil: // which counts the attempts itself
		v.SetLimit(groupstate.GiveUpOnly)
	case g.forwarder != nil: // which fails a message only if it can never be delivered
		v.SetLimit(1)
	default:
		v.SetLimit(g.h.Q.MaxConsume())
	}
	if v.kind == domain.Live {
		v.SetDelay(time.Duration(g.h.Q.Delay.Load()).Milliseconds())
	}
}

// SettingsChanged applies the queue's current settings to all groups, including idle ones and those with waiting polls.
func (h *Coordinator) SettingsChanged() {
	h.mu.Lock()
	defer h.unlock()
	for _, g := range h.groups {
		for _, v := range g.buffers {
			v.recheckRetention() // two quick changes may look like none
			h.recordChange(v)
		}
		g.serve()
	}
}
