package home

import (
	"context"
	"sync"
	"time"

	"dms/mapping/dms"
	"dms/mapping/project"
	"dms/tenancy/streams"
)

// reachedAfter is how long it takes at most until the API returns a batch that it could not give to its client. After
// that time the batch has reached the client, and deliveries that are not acknowledged in time count as failed.
const reachedAfter = time.Second

// tellReachedEvery is how often homes are told which batches have reached their clients.
const tellReachedEvery = 250 * time.Millisecond

// reachTracker has the batches that were handed out a moment ago, through this node.
type reachTracker struct {
	s *Homes

	mu   sync.Mutex
	all  map[string]handedBatch // by batch
	runs bool
}

type handedBatch struct {
	q  *project.Queue
	b  Batch
	at time.Time
}

// ConfirmReachedLater tells the home of a queue after reachedAfter that a batch has reached its client, unless the returned
// function is called before.
func (s *Homes) ConfirmReachedLater(q *project.Queue, b Batch, ackWait time.Duration) (forget func()) {
	return s.reached.add(q, b, min(reachedAfter, ackWait/4))
}

// add adds a batch, and returns a function that removes it.
func (r *reachTracker) add(q *project.Queue, b Batch, after time.Duration) (forget func()) {
	id := string(b.Batch)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		r.all = make(map[string]handedBatch)
	}
	r.all[id] = handedBatch{q, b, time.Now().Add(after)}
	if !r.runs {
		r.runs = true
		r.s.Spawn(r.tellHomes)
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.all, id)
	}
}

// take returns and removes all batches of a queue.
func (r *reachTracker) take(q *project.Queue) (all []Batch) {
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

// tellAll tells the homes on other nodes of all batches at once, since this node stops.
func (r *reachTracker) tellAll(ctx context.Context) {
	r.mu.Lock()
	queues := make(map[*project.Queue]bool)
	for _, one := range r.all {
		queues[one.q] = true
	}
	r.mu.Unlock()
	for q := range queues {
		node := r.s.searchOf(q.Ref.Queue).found()
		if node == "" {
			continue // a home here takes them itself when it ends
		}
		_, _ = askNode(ctx, r.s, q, node, toConfirmReached, r.take(q), "") // if it fails, they never count as failed
	}
}

// tellHomes tells homes until no batches are left.
func (r *reachTracker) tellHomes() {
	for streams.Sleep(r.s.Base, tellReachedEvery) {
		now := time.Now()
		due := make(map[dms.QueueID][]Batch)
		queues := make(map[dms.QueueID]*project.Queue)
		r.mu.Lock()
		if len(r.all) == 0 {
			r.runs = false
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
		var wg sync.WaitGroup
		for id, all := range due {
			wg.Go(func() { r.confirm(queues[id], all) })
		}
		wg.Wait()
	}
}

// confirm reports batches to their queue's coordinator, and removes them.
func (r *reachTracker) confirm(q *project.Queue, all []Batch) {
	_, err := Ask(r.s.Base, r.s, q, toConfirmReached, all)
	if r.s.Base.Err() != nil {
		return // they are left to tellAll, or to the home here
	}
	if err != nil && !project.Has(err, dms.QueueNotFound) {
		r.s.LimitedLog.Warn(r.s.Base, "failed to confirm deliveries; their timeouts may not count as failed attempts", project.ErrAttr(err))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range all {
		delete(r.all, string(b.Batch))
	}
}
