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
	s *Manager

	// mu guards the fields below.
	mu      sync.Mutex
	all     map[string]pendingConfirmation // by batch ID
	running bool                           // confirmLoop is running
}

type pendingConfirmation struct {
	q  *store.Queue
	b  Batch
	at time.Time
}

// ConfirmDeliveryLater confirms to the coordinator within about a second, unless cancelled, that a batch has reached its client.
func (s *Manager) ConfirmDeliveryLater(q *store.Queue, b Batch, ackWait time.Duration) (cancel func()) {
	r, after := &s.confirmer, min(confirmAfter, ackWait/4)
	id := string(b.Batch)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		r.all = make(map[string]pendingConfirmation)
	}
	r.all[id] = pendingConfirmation{q, b, time.Now().Add(after)}
	if !r.running {
		r.running = true
		r.s.Store.Spawn(panics.Retrying(r.s.Store.Base, r.s.Store.Log, "delivery confirmation", r.confirmLoop))
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.all, id)
	}
}

// take returns and removes all batches of a queue.
func (r *deliveryConfirmer) take(q *store.Queue) (all []Batch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, one := range r.all {
		if one.q == q {
			all = append(all, one.b)
			delete(r.all, id)
		}
	}
	return all
}

// confirmAll immediately confirms all batches whose coordinators are on other nodes, because this node is stopping.
func (r *deliveryConfirmer) confirmAll(ctx context.Context) {
	defer panics.Recover(r.s.Store.Log, "delivery confirmation", nil)
	r.mu.Lock()
	queues := make(map[*store.Queue]bool)
	for _, one := range r.all {
		queues[one.q] = true
	}
	r.mu.Unlock()
	for q := range queues {
		node := r.s.lookupOf(q.Ref.Queue).cachedNode()
		if node == "" {
			continue // a local coordinator takes them when it ends
		}
		_, _ = callNode(ctx, r.s, q, node, methodConfirmDelivery, r.take(q), "") // after an error, their timeouts count no failure
	}
}

// confirmLoop confirms batches as they become due, until none are left.
func (r *deliveryConfirmer) confirmLoop() {
	for tick.Sleep(r.s.Store.Base, confirmEvery) {
		now := time.Now()
		due := make(map[domain.QueueID][]Batch)
		queues := make(map[domain.QueueID]*store.Queue)
		r.mu.Lock()
		if len(r.all) == 0 {
			r.running = false
			r.mu.Unlock()
			return
		}
		for _, one := range r.all {
			if now.Before(one.at) {
				continue
			}
			due[one.q.Ref.Queue] = append(due[one.q.Ref.Queue], one.b)
			queues[one.q.Ref.Queue] = one.q
		}
		r.mu.Unlock()
		var requests panics.Group
		for id, all := range due {
			requests.Go(func() error { r.confirm(queues[id], all); return nil })
		}
		_ = requests.Wait() // confirm logs its errors
	}
}

// confirm reports batches to their queue's coordinator, and removes them.
func (r *deliveryConfirmer) confirm(q *store.Queue, all []Batch) {
	_, err := Call(r.s.Store.Base, r.s, q, methodConfirmDelivery, all)
	if r.s.Store.Base.Err() != nil {
		return // confirmAll or the local coordinator takes them
	}
	if err != nil && !store.Has(err, errcode.QueueNotFound) {
		r.s.Store.LimitedLog.Warn(r.s.Store.Base, "failed to confirm deliveries; their timeouts may not count as failed attempts", store.ErrAttr(err))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range all {
		delete(r.all, string(b.Batch))
	}
}

// confirmDelivery records that batches have reached their clients.
func (h *Coordinator) confirmDelivery(all []Batch, respond func(struct{}, error)) {
	changed := false
	for _, b := range all {
		changed = h.confirmBatchDelivery(b) || changed
	}
	// The sender does not repeat an accepted confirmation, so one that counts towards a dead letter must survive a failover.
	if h.writesThrough() || changed && h.Q.MaxConsume() > 0 {
		h.whenJournaled(func(err error) { respond(struct{}{}, err) })
		return
	}
	respond(struct{}{}, nil)
}

// confirmBatchDelivery is confirmDelivery for one batch. The caller holds h.mu.
func (h *Coordinator) confirmBatchDelivery(b Batch) (changed bool) {
	g := h.group(b.Group)
	for _, v := range g.buffers {
		if v.DeliveryConfirmed(batchNumber(b.Batch), reasonExpired) {
			changed = true
			h.recordChange(v)
			g.startDeadLettering(v)
		}
	}
	return changed
}
