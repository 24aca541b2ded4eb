package coordinator

import (
	"context"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/tick"
)

// confirmAfter is the longest that the API takes to return a batch that it could not send to its client. After that the
// batch has reached the client, and an expired visibility timeout counts as a failed attempt.
const confirmAfter = time.Second

// confirmEvery is how often such batches are confirmed to their coordinators.
const confirmEvery = 250 * time.Millisecond

// deliveryConfirmer holds the batches that were recently delivered through this node, until it has confirmed them.
type deliveryConfirmer struct {
	manager *Manager

	// mu guards the fields below.
	mu      sync.Mutex
	all     map[BatchID]pendingConfirmation
	running bool // confirmLoop is running
}

type pendingConfirmation struct {
	queue *store.Queue
	batch Batch
	at    time.Time
}

// ConfirmDeliveryLater confirms to the coordinator within about a second, unless cancelled, that a batch has reached its client.
func (m *Manager) ConfirmDeliveryLater(q *store.Queue, b Batch, ackWait time.Duration) (cancel func()) {
	d, after := &m.confirmer, min(confirmAfter, ackWait/4)
	id := b.Batch
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all == nil {
		d.all = make(map[BatchID]pendingConfirmation)
	}
	d.all[id] = pendingConfirmation{q, b, time.Now().Add(after)}
	if !d.running {
		d.running = true
		d.manager.Store.Spawn(panics.Retrying(d.manager.Store.Base, d.manager.Store.Log, "delivery confirmation", d.confirmLoop))
	}
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.all, id)
	}
}

// take returns and removes all batches of a queue.
func (d *deliveryConfirmer) take(q *store.Queue) (all []Batch) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, one := range d.all {
		if one.queue == q {
			all = append(all, one.batch)
			delete(d.all, id)
		}
	}
	return all
}

// confirmAll immediately confirms all batches whose coordinators are on other nodes, because this node is stopping.
func (d *deliveryConfirmer) confirmAll(ctx context.Context) {
	defer panics.Recover(d.manager.Store.Log, "delivery confirmation", nil)
	d.mu.Lock()
	queues := make(map[*store.Queue]bool)
	for _, one := range d.all {
		queues[one.queue] = true
	}
	d.mu.Unlock()
	for q := range queues {
		node := d.manager.lookupOf(q.Ref.Queue).cachedNode()
		if node == "" {
			continue // a local coordinator takes them when it ends
		}
		_, _ = callNode(ctx, d.manager, q, node, methodConfirmDelivery, d.take(q), "") // after an error, their timeouts count no failure
	}
}

// confirmLoop confirms batches as they become due, until none are left.
func (d *deliveryConfirmer) confirmLoop() {
	for tick.Sleep(d.manager.Store.Base, confirmEvery) {
		now := time.Now()
		due := make(map[domain.QueueID][]Batch)
		queues := make(map[domain.QueueID]*store.Queue)
		d.mu.Lock()
		if len(d.all) == 0 {
			d.running = false
			d.mu.Unlock()
			return
		}
		for _, one := range d.all {
			if now.Before(one.at) {
				continue
			}
			due[one.queue.Ref.Queue] = append(due[one.queue.Ref.Queue], one.batch)
			queues[one.queue.Ref.Queue] = one.queue
		}
		d.mu.Unlock()
		var requests panics.Group
		for id, all := range due {
			requests.Go(func() error { d.confirm(queues[id], all); return nil })
		}
		_ = requests.Wait() // confirm logs its errors
	}
}

// confirm reports batches to their queue's coordinator, and removes them.
func (d *deliveryConfirmer) confirm(q *store.Queue, all []Batch) {
	_, err := Call(d.manager.Store.Base, d.manager, q, methodConfirmDelivery, all)
	if d.manager.Store.Base.Err() != nil {
		return // confirmAll or the local coordinator takes them
	}
	if err != nil && !store.Has(err, errcode.QueueNotFound) {
		d.manager.Store.LimitedLog.Warn(d.manager.Store.Base, "failed to confirm deliveries; their timeouts may not count as failed attempts", store.ErrAttr(err))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, b := range all {
		delete(d.all, b.Batch)
	}
}

// confirmDelivery records that batches have reached their clients.
func (c *Coordinator) confirmDelivery(all []Batch, respond func(struct{}, error)) {
	changed := false
	for _, b := range all {
		changed = c.confirmBatchDelivery(b) || changed
	}
	// The sender does not repeat an accepted confirmation, so one that counts towards a dead letter must survive a failover.
	if c.writesThrough() || changed && c.Queue.MaxConsume() > 0 {
		c.whenJournaled(func(err error) { respond(struct{}{}, err) })
		return
	}
	respond(struct{}{}, nil)
}

// confirmBatchDelivery records that a batch has reached its client, so that its timeouts count as failed attempts. It reports
// whether that was news. The caller holds Coordinator.mu.
func (c *Coordinator) confirmBatchDelivery(b Batch) (changed bool) {
	g := c.group(b.Group)
	for _, buf := range g.buffers {
		if buf.DeliveryConfirmed(b.Batch.number(), reasonExpired) {
			changed = true
			c.recordChange(buf)
			g.startDeadLettering(buf)
		}
	}
	return changed
}
