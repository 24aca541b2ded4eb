package main

import (
	"context"
	"time"
)

// nodes is the size of each cluster. Methods take any node number, and use it modulo nodes.
const nodes = 3

// The numbers of messages in a request.
const (
	smallBatch = 10
	bulkBatch  = 100
)

// broker is a running cluster with its client.
type broker interface {
	name() string
	// pids returns the processes of the nodes.
	pids() []int
	// createQueue creates an empty queue with three replicas.
	createQueue(ctx context.Context, node int, kind queueKind) (queue, error)
	// profile starts CPU profiles of the nodes, if the options ask for them. wait returns once they are saved.
	profile(ctx context.Context, d time.Duration) (wait func() error)
	close() error
}

// unprofiled is part of a broker that writes no profiles.
type unprofiled struct{}

func (unprofiled) profile(context.Context, time.Duration) func() error {
	return func() error { return nil }
}

// queueKind describes a queue. Only DMS supports values other than the zero value.
type queueKind struct {
	keys        int  // of a FIFO queue; each producer uses them in turn
	extraGroups int  // consumer groups after the first
	sqs         bool // the queue is created and consumed through the SQS API
}

func (k queueKind) groups() int { return 1 + k.extraGroups }

// queue is a queue of a broker. Its producers and consumers end with their context.
type queue interface {
	// producer returns a step that sends messages, with up to batch of them unconfirmed.
	producer(ctx context.Context, node, batch int, body appendBody) (step, error)
	// consumer returns a step that waits for a group's messages, passes each body to received, and acknowledges them in batches.
	consumer(ctx context.Context, node, group, batch int, received checkBody) (step, error)
	// rewind makes all messages deliverable again. It returns errors.ErrUnsupported if the queue deletes consumed messages.
	rewind(ctx context.Context) error
	delete(ctx context.Context) error
}

// appendBody appends the next body, which must need no escaping in JSON.
type appendBody func(dst []byte) []byte

// checkBody returns an error if a received body is wrong. It must not keep the body.
type checkBody func(body []byte) error

// step does some work, and returns how many messages the broker has confirmed or delivered.
type step func() (messages int, err error)
