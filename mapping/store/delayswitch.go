package store

import (
	"context"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/tick"
)

// Delayed and undelayed messages are in different streams. A send with an Idempotency-Key looks for its key in the other stream before
// it stores anything, but two simultaneous sends into different streams would miss each other. Nodes choose different streams only around
// a switch: a change that turns the queue's delay on or off. The record counts the switches. Before a node stores its first keyed send
// after a switch, every node must know of that switch, and must have finished the keyed sends that it began before.

// switchPoll is how often a node checks whether its earlier sends have ended.
const switchPoll = 5 * time.Millisecond

// delaySwitches is a node's state of one queue's switches. Queue.mu guards it.
type delaySwitches struct {
	count   uint64         // schema.Attributes.DelaySwitches of the cached settings
	awaited uint64         // no node still runs a send that began with a lower count
	running map[uint64]int // this node's keyed sends, by the count with which they began
}

// beginKeyedSend returns the queue's delay once no node runs a keyed send that has chosen the other stream.
// The caller must call done when its send has ended.
func (p *Publisher) beginKeyedSend(ctx context.Context, q *Queue) (delay time.Duration, done func()) {
	w := &q.switches
	q.mu.Lock()
	delay = time.Duration(q.sendDelay.Load())
	count, awaited := w.count, w.awaited
	if w.running == nil {
		w.running = make(map[uint64]int)
	}
	w.running[count]++
	q.mu.Unlock()

	if awaited < count {
		p.project.Host.Coordinators.AwaitSendsBefore(ctx, q.Ref, count, p.project.Host.Cluster.ConnectedPeers())
		q.mu.Lock()
		if ctx.Err() == nil {
			w.awaited = max(w.awaited, count)
		}
		q.mu.Unlock()
	}
	return delay, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		w.running[count]--
		if w.running[count] == 0 {
			delete(w.running, count)
		}
	}
}

// FinishSendsBefore makes this node learn of a queue's switch, and waits for the keyed sends that it began before that switch.
// It also returns when ctx ends or the queue cannot be read, because the waiting node then proceeds anyway.
func (p *Publisher) FinishSendsBefore(ctx context.Context, id domain.QueueID, count uint64) {
	q, err := p.project.Queue(ctx, id)
	if err != nil {
		return
	}
	if _, err := p.project.FreshRecord(ctx, q); err != nil {
		return
	}
	for q.runsSendsBefore(count) && tick.Sleep(ctx, switchPoll) {
	}
}

func (q *Queue) runsSendsBefore(count uint64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for began := range q.switches.running {
		if began < count {
			return true
		}
	}
	return false
}
