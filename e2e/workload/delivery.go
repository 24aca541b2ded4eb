package workload

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"dms/e2e/history"
	"dms/tenancy/base/testkit"
)

// The clients of the queues with an HTTP target or a delivery policy. These queues are not among a tenant's, so an
// overload does not flood them. Each has one producer.

const (
	deliveryInterval = 125 * time.Millisecond // between messages
	deliveryKeys     = 8
	maxBatch         = 10 // larger sends are bulk sends
	maxBulk          = 60
	bulkEvery        = 8 // sends
)

// produceMixed sends batches, and bulk sends with and without an idempotency key. It begins with one of each kind of bulk send.
func (c *caller) produceMixed(ctx context.Context, q *queue) {
	p := &producer{caller: c, queue: q}
	for i := 0; ctx.Err() == nil; i++ {
		n, keyed := 1+p.rng.IntN(maxBatch), p.chance(.5)
		if i < 2 || p.rng.IntN(bulkEvery) == 0 {
			n = maxBatch + 1 + p.rng.IntN(maxBulk-maxBatch)
		}
		if i < 2 {
			keyed = i == 0
		}
		batch := make([]message, n)
		for j := range batch {
			if batch[j] = p.next(); q.fifo {
				batch[j].key = strconv.Itoa(p.rng.IntN(deliveryKeys))
			}
		}
		p.sendBatch(batch, keyed, .3)
		if i > 0 {
			Pause(ctx, time.Duration(n)*deliveryInterval)
		}
	}
}

// pausable returns the groups that are paused during the load, with the length of their pauses.
func (w *World) pausable() map[*group]time.Duration {
	all := make(map[*group]time.Duration)
	if w.paced != nil {
		all[w.paced] = pollerPause
	}
	for _, t := range w.targets {
		if t.topic == nil && !t.queue.fifo {
			all[t.group] = targetPause
		}
	}
	return all
}

func (w *World) loadDelivery(ctx context.Context, wg *sync.WaitGroup) {
	for i, t := range w.targets {
		p, d := w.caller(t.queue.tenant, "p-target-%d", i), w.caller(t.queue.tenant, "d-target-%d", i)
		if t.topic != nil {
			wg.Go(func() { p.produceSQS(ctx, t.topic) })
			continue
		}
		wg.Go(func() { p.produceMixed(ctx, t.queue) })
		wg.Go(func() {
			for ; ctx.Err() == nil; Pause(ctx, 2*time.Second) {
				d.collectDead(context.WithoutCancel(ctx), t)
			}
		})
	}
	if g := w.paced; g != nil {
		wg.Go(func() { w.caller(g.queue.tenant, "p-paced").produceMixed(ctx, g.queue) })
		for i := range pacedConsumers {
			wg.Go(func() { w.caller(g.queue.tenant, "c-paced-%d", i).consumePaced(ctx, g) })
		}
	}
	for g, pause := range w.pausable() {
		wg.Go(func() { w.caller(g.queue.tenant, "pause-%s", g.id).pauseAndResume(ctx, g, pause) })
	}
}

// AwaitDeliveries waits until every target of a running Load has confirmed a message, and the paced group has delivered one.
func (w *World) AwaitDeliveries(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, w.plan.Drain)
	defer cancel()
	return testkit.Poll(ctx, func() error {
		for _, t := range w.targets {
			if t.confirmed.Load() == 0 {
				return fmt.Errorf("the target of queue %s has confirmed no message", t.queue.id)
			}
		}
		if g := w.paced; g != nil {
			g.mu.Lock()
			defer g.mu.Unlock()
			if len(g.got) == 0 {
				return errors.New("the group with a rate limit has delivered no message")
			}
		}
		return nil
	})
}

func (w *World) removeDelivery(ctx context.Context) error {
	var errs []error
	for _, t := range w.targets {
		if c := w.caller(t.queue.tenant, "remove-target"); t.topic != nil {
			errs = append(errs, c.removeTopic(ctx, t.topic))
		} else {
			errs = append(errs, c.removeQueue(ctx, t.queue))
		}
	}
	if g := w.paced; g != nil {
		errs = append(errs, w.caller(g.queue.tenant, "remove-paced").removeQueue(ctx, g.queue))
	}
	return errors.Join(errs...)
}

func (c *caller) removeQueue(ctx context.Context, q *queue) error {
	if out := c.insist(ctx, request{method: http.MethodDelete, path: "/queues/" + q.id}); out.status/100 != 2 && out.status != http.StatusNotFound {
		return fmt.Errorf("delete queue %s: %d %.300s", q.id, out.status, out.body)
	}
	return nil
}

// NoteHandovers records a period in which coordinators were made to hand over. It excuses only repeated HTTP requests.
func (w *World) NoteHandovers(from, to time.Duration) {
	w.handovers = append(w.handovers, history.Window{Name: "handovers", Start: from, End: to})
}
