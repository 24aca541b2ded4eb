package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// rabbitCluster is RabbitMQ with one connection to each node. All channels share it, which is faster than a connection each.
type rabbitCluster struct {
	unprofiled
	rabbitNodes
	connections []*amqp.Connection
}

func startRabbitMQ(ctx context.Context, o options) (broker, error) {
	c := &rabbitCluster{rabbitNodes: rabbitNodes{prefix: o.prefix}}
	if err := c.start(ctx); err != nil {
		return nil, errors.Join(err, c.close())
	}
	for node := range nodes {
		connection, err := amqp.Dial(fmt.Sprintf("amqp://bench:%s@127.0.0.1:%d/", c.password, amqpPort+node))
		if err != nil {
			return nil, errors.Join(err, c.close())
		}
		c.connections = append(c.connections, connection)
	}
	return c, nil
}

func (*rabbitCluster) name() string { return "RabbitMQ" }

// close also ends the connections, which notice that their nodes are gone.
func (c *rabbitCluster) close() error { return c.stop() }

// guardedChannel is closed when its context ends. RabbitMQ closes the whole connection if a frame follows that of the close,
// so a step holds the mutex while it writes.
type guardedChannel struct {
	*amqp.Channel
	writing sync.Mutex
}

func (c *rabbitCluster) channel(ctx context.Context, node int) (*guardedChannel, error) {
	opened, err := c.connections[node%nodes].Channel()
	if err != nil {
		return nil, err
	}
	channel := &guardedChannel{Channel: opened}
	context.AfterFunc(ctx, func() {
		channel.writing.Lock()
		defer channel.writing.Unlock()
		channel.Close()
	})
	return channel, nil
}

type rabbitQueue struct {
	*rabbitCluster
	id string
}

// createQueue makes the given node the queue's leader.
func (c *rabbitCluster) createQueue(_ context.Context, node int, kind queueKind) (queue, error) {
	if kind != (queueKind{}) {
		return nil, errors.ErrUnsupported
	}
	channel, err := c.connections[node%nodes].Channel()
	if err != nil {
		return nil, err
	}
	defer channel.Close()
	q, err := channel.QueueDeclare(rand.Text(), true, false, false, false, amqp.Table{"x-queue-type": "quorum", "x-quorum-initial-group-size": nodes})
	return rabbitQueue{c, q.Name}, err
}

func (rabbitQueue) rewind(context.Context) error { return errors.ErrUnsupported }

func (q rabbitQueue) delete(context.Context) error {
	channel, err := q.connections[0].Channel()
	if err != nil {
		return err
	}
	defer channel.Close()
	_, err = channel.QueueDelete(q.id, false, false, false)
	return err
}

func (q rabbitQueue) producer(ctx context.Context, node, batch int, body appendBody) (step, error) {
	channel, err := q.channel(ctx, node)
	if err != nil {
		return nil, err
	}
	var buffer []byte
	var unconfirmed []*amqp.DeferredConfirmation
	return func() (int, error) {
		for len(unconfirmed) < batch {
			buffer = body(buffer[:0])
			channel.writing.Lock()
			sent, err := channel.PublishWithDeferredConfirm("", q.id, true, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: buffer})
			channel.writing.Unlock()
			if err != nil {
				return 0, err
			}
			unconfirmed = append(unconfirmed, sent)
		}
		oldest := unconfirmed[0]
		unconfirmed = unconfirmed[1:]
		if confirmed, err := oldest.WaitContext(ctx); !confirmed {
			return 0, errors.Join(errors.New("a message was not confirmed"), err)
		}
		return 1, nil
	}, channel.Confirm(false)
}

const ackDelay = 100 * time.Millisecond

// consumer acknowledges each message of a small batch. In bulk, it prefetches three batches, and acknowledges a whole one at once,
// or a part of one with the first delivery after ackDelay.
func (q rabbitQueue) consumer(ctx context.Context, node, _, batch int, received checkBody) (step, error) {
	prefetch, ackEvery := batch, 1
	if batch > smallBatch {
		prefetch, ackEvery = 3*batch, batch
	}
	channel, err := q.channel(ctx, node)
	if err != nil {
		return nil, err
	}
	if err := channel.Qos(prefetch, 0, false); err != nil {
		return nil, err
	}
	deliveries, err := channel.Consume(q.id, "", false, false, false, false, nil)
	unacknowledged, lastAck := 0, time.Now()
	return func() (int, error) {
		d, open := <-deliveries
		if !open {
			return 0, amqp.ErrClosed
		}
		unacknowledged++
		if err := received(d.Body); err != nil || unacknowledged < ackEvery && time.Since(lastAck) < ackDelay {
			return 1, err
		}
		unacknowledged, lastAck = 0, time.Now()
		channel.writing.Lock()
		defer channel.writing.Unlock()
		return 1, d.Ack(ackEvery > 1)
	}, err
}
