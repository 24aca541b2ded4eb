package main

import (
	"context"

	"dms/cmd/dms/load"
)

// A side is a broker, with the state that it keeps between the rounds of a row.
type side struct {
	broker
	queues []queue
	bodies *numberedBodies // of the backlog, if the row has one
}

// withQueues runs a measurement on n queues that each have received a message, so that no workload waits for their start.
// A single queue is new in each round, because the place of its leader matters. The rounds share a larger number, to save time.
func (s *side) withQueues(ctx context.Context, n int, measure func([]queue) ([2]float64, error)) (figures [2]float64, err error) {
	if s.queues == nil {
		queues := make([]queue, n)
		_, err = load.Each(ctx, n, 8, func(ctx context.Context, i int) (err error) {
			// A third of the producers share their node with the leader, which RabbitMQ places where the queue is created.
			if queues[i], err = s.createQueue(ctx, i/nodes, queueKind{}); err != nil {
				return err
			}
			return fill(ctx, queues[i], 1, 1, 1, plainBody)
		})
		if err != nil {
			return figures, err
		}
		s.queues = queues
	}
	if figures, err = measure(s.queues); err == nil && n == 1 {
		err = s.deleteQueues(ctx)
	}
	return figures, err
}

func (s *side) deleteQueues(ctx context.Context) error {
	_, err := load.Each(ctx, len(s.queues), 8, func(ctx context.Context, i int) error { return s.queues[i].delete(ctx) })
	s.queues = nil
	return err
}
