package workload

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"dms/e2e/history"
)

// Steady describes standard queues with one group each, whose clients send single messages and wait in long polls.
type Steady struct {
	Queues               int
	Producers, Consumers int           // of each queue
	Every                time.Duration // mean time between the messages of one producer
	Hold                 time.Duration // longest time between a delivery and its acknowledgement
	Prompt               float64       // share of the deliveries that are not held
	Keyed                bool          // sends have an Idempotency-Key
	Delay                time.Duration // of each message
	Dead                 bool          // each message fails, and is then consumed as a dead letter
}

// steadyPoll leaves ten seconds in which the checker knows that a lease is live.
var steadyPoll = poll{most: 10, wait: 5 * time.Second, ackWait: 15 * time.Second}

// AddSteady creates such queues in the admitted project with this index, and returns their IDs. It replaces SetUp.
func (w *World) AddSteady(ctx context.Context, project int, s Steady) (ids []string, err error) {
	t := w.tenants[project]
	for range s.Queues {
		q, name, policy := &queue{tenant: t}, fmt.Sprintf("%s-%d", t.mark, len(t.queues)), ""
		if s.Dead {
			q.maxConsume, policy = 1, `,"redrive_policy":"enable","max_consume_count":1`
		}
		c := w.caller(t, "setup-%s", name)
		var created struct{ ID string }
		body := func(try int) string { return fmt.Sprintf(`{"name":"%s-%d"%s}`, name, try, policy) }
		if err := c.create(ctx, history.CreateQueue, "", "/queues", body, &created); err != nil {
			return nil, err
		}
		q.id, t.queues, ids = created.ID, append(t.queues, q), append(ids, created.ID)
		if err := c.addGroup(ctx, q, "g"); err != nil {
			return nil, err
		}
		for i := range s.Producers {
			p := &producer{caller: w.caller(t, "p-%s-%d", name, i), queue: q}
			w.addPaced(p.caller, s.Every, func() {
				m := p.next()
				m.delay = s.Delay
				p.sendBatch([]message{m}, s.Keyed, 0)
			})
		}
		for i := range s.Consumers {
			w.addSteadyConsumer(&consumer{caller: w.caller(t, "c-%s-%d", name, i), group: q.groups[0]}, s)
		}
		if s.Dead {
			w.addSteadyConsumer(&consumer{caller: w.caller(t, "d-%s", name), group: q.groups[0], store: dead}, s)
		}
	}
	return ids, nil
}

// AddSteadySQS is AddSteady for SQS queues. It ignores Keyed, Delay and Dead.
func (w *World) AddSteadySQS(ctx context.Context, project int, keyID, secret string, fifo bool, s Steady) (names []string, err error) {
	t := w.tenants[project]
	for range s.Queues {
		q, err := w.addSQSQueue(ctx, t.id, keyID, secret, fmt.Sprint("-sqs", len(w.sqsQueues)), fifo)
		if err != nil {
			return nil, err
		}
		names = append(names, q.name)
		for i := range s.Producers {
			p := &producer{caller: w.caller(t, "p-%s-%d", q.name, i), queue: &queue{id: q.name, fifo: fifo}}
			w.addPaced(p.caller, s.Every, func() {
				m := p.next()
				m.attributes, m.key, m.delay = "", m.body.Nonce, 0
				p.sendSQS(q, []message{m})
			})
		}
		for i := range s.Consumers {
			c := w.caller(t, "c-%s-%d", q.name, i)
			w.steady = append(w.steady, func(ctx context.Context) {
				if got, ok := c.receiveSQS(q, steadyPoll); c.hold(ctx, got, ok, s) {
					c.persist(history.Ack, q.name, time.Now().Add(steadyPoll.wait), func() int {
						if c.settleSQS(q, "DeleteMessageBatch", got, false) {
							return http.StatusOK
						}
						return 0
					})
				}
			})
		}
	}
	return names, nil
}

// addPaced adds a client that sends at random intervals around a mean. It does not make up for a send that took longer.
func (w *World) addPaced(c *caller, mean time.Duration, send func()) {
	var last time.Time
	w.steady = append(w.steady, func(ctx context.Context) {
		Pause(ctx, mean/2+time.Duration(c.rng.Int64N(int64(mean)))-time.Since(last))
		last = time.Now()
		send()
	})
}

func (w *World) addSteadyConsumer(c *consumer, s Steady) {
	w.steady = append(w.steady, func(ctx context.Context) {
		call := context.WithoutCancel(ctx) // a call that has begun is ended by its own limit
		got, ok := c.receive(call, c.group, c.store, steadyPoll)
		switch {
		case !c.hold(ctx, got, ok, s):
		case s.Dead && c.store == live:
			c.fail(call, got, 0)
		default:
			c.succeed(call, got)
		}
	})
}

// hold pauses after a poll, and reports whether there is anything to acknowledge.
func (c *caller) hold(ctx context.Context, got []delivery, ok bool, s Steady) bool {
	if !ok {
		Pause(ctx, 50*time.Millisecond)
	} else if len(got) > 0 && !c.chance(s.Prompt) {
		Pause(ctx, time.Duration(c.rng.Int64N(int64(s.Hold)+1)))
	}
	return len(got) > 0
}

// StartSteady starts the clients of the steady queues. The result stops them and waits for them, and may be called again.
func (w *World) StartSteady(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, step := range w.steady {
		wg.Go(func() {
			for ctx.Err() == nil {
				step(ctx)
			}
		})
	}
	return func() {
		cancel()
		wg.Wait()
	}
}
