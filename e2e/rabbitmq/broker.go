package main

import (
	"context"
	"time"
)

// nodes is the size of each cluster. Methods take any node number, and use it modulo nodes.
const nodes = 3

// receiveBatch is the most messages that a consumer holds unacknowledged.
const receiveBatch = 10

// broker is a running cluster with its client.
type broker interface {
	name() string
	// pids returns the processes of the nodes.
	pids() []int
	// createQueue creates an empty queue with three replicas.
	createQueue(ctx context.Context, node int) (queue, error)
	// profile starts CPU profiles of the nodes, if the options ask for them. wait returns once they are saved.
	profile(ctx context.Context, d time.Duration) (wait func() error)
	close() error
}

// queue is a queue of a broker. Its producers and consumers end with their context.
type queue interface {
	// producer returns a step that sends messages with the given bodies, with up to batch of them unconfirmed.
	producer(ctx context.Context, node, batch int, body func() string) (step, error)
	// consumer returns a step that waits for messages, passes each body to received, and acknowledges them.
	consumer(ctx context.Context, node int, received func(body string)) (step, error)
	delete(ctx context.Context) error
}

// step does some work, and returns how many messages the broker has confirmed or delivered.
type step func() (messages int, err error)
