package main

import (
	"context"
	"errors"

	"dms/e2e/workload"
)

// A drain is a workload in which consumers, spread evenly over the nodes and the groups, receive and acknowledge a backlog.
type drain struct {
	kind             queueKind
	consumers, batch int
	size             int // of a body
	// rate is the number of messages a second that each group's backlog lasts for. A faster broker gets a shorter measurement.
	rate int
}

// messages returns the size of the backlog.
func (d drain) messages(o options) int64 {
	return int64(float64(d.rate) * (o.each + o.warmUp()).Seconds())
}

func (d drain) measure(ctx context.Context, s *side, o options) (figures [2]float64, err error) {
	if err := d.prepare(ctx, s, o); err != nil {
		return figures, err
	}
	checks := make([]checkBody, d.kind.groups())
	for group := range checks {
		checks[group] = s.bodies.checker(d.kind.keys)
	}
	w := startWorkers(ctx, d.consumers, func(ctx context.Context, i int) (step, error) {
		group := i * len(checks) / d.consumers
		return s.queues[0].consumer(ctx, i, group, d.batch, checks[group])
	})
	_ = w.wait(patience, 1) // the warm-up starts with the first delivery; throughput reports a failure
	return throughput(s, o, d.messages(o)*int64(len(checks)), w)
}

// prepare rewinds the backlog of the previous round, or fills a new queue.
func (d drain) prepare(ctx context.Context, s *side, o options) error {
	if s.queues != nil {
		if err := s.queues[0].rewind(ctx); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	if err := s.deleteQueues(ctx); err != nil {
		return err
	}
	q, err := s.createQueue(ctx, 0, d.kind)
	if err != nil {
		return err
	}
	s.queues, s.bodies = []queue{q}, newNumberedBodies(d.size)
	workers := nodes
	if d.kind.keys > 0 {
		workers = 1 // the order of the numbers must be that of the queue
	}
	const requestBytes, requestMessages = 1536 << 10, 500
	err = fill(ctx, q, workers, min(requestMessages, requestBytes/d.size), d.messages(o), s.bodies.appendNext)
	workload.Pause(ctx, o.each/4)
	return err
}
