package store

import (
	"context"
	"slices"
	"sync"
	"time"

	"dms/tenancy/storage/jsclient"
)

// A send mostly waits for replication. Meanwhile the node collects the next sends to that queue, and stores them as one atomic batch. A
// lone request never waits. If a batch is rejected or times out, each request is retried separately with the same IDs.

const (
	maxCombined      = 1000    // maximum number of messages in an atomic batch that combines several send requests
	maxCombinedBytes = 1 << 20 // approximate maximum payload bytes in an atomic batch that combines several send requests
)

type sendCombiner struct {
	mu      sync.Mutex
	busy    bool
	waiting []*waitingSend

	commit   groupCommit
	expected int           // number of send requests that the next batch waits for, including the batch's writer
	gathered chan struct{} // closed when enough send requests have arrived for the next batch; nil unless a batch is waiting
}

type waitingSend struct {
	out      []*flight
	mustLead chan bool // receives true if this request must write the next batch, or false if another request's batch included it
}

func (p *waitingSend) size() (n int) {
	for _, o := range p.out {
		n += len(o.Message.Data)
	}
	return n
}

// store makes one attempt to store out together with concurrent sends, and reports whether all of out was stored.
func (c *sendCombiner) store(ctx context.Context, publisher *Publisher, out []*flight) bool {
	p := &waitingSend{out: out, mustLead: make(chan bool, 1)}
	c.mu.Lock()
	lead := !c.busy
	c.busy = true
	if !lead {
		c.waiting = append(c.waiting, p)
	}
	if c.gathered != nil && 1+len(c.waiting) >= c.expected {
		close(c.gathered)
		c.gathered = nil
	}
	c.mu.Unlock()
	if !lead {
		select {
		case lead = <-p.mustLead:
		case <-ctx.Done():
			c.leave(p)
			return false
		}
	}
	if lead {
		c.lead(publisher, p)
	}
	return !slices.ContainsFunc(out, func(o *flight) bool { return !o.result.Stored })
}

// leave withdraws a cancelled request. If p is being written, leave waits. If p was to write the next batch, another request does.
func (c *sendCombiner) leave(p *waitingSend) {
	c.mu.Lock()
	i := slices.Index(c.waiting, p)
	if i >= 0 {
		c.waiting = slices.Delete(c.waiting, i, i+1)
	}
	c.mu.Unlock()
	if i < 0 && <-p.mustLead {
		c.next()
	}
}

// lead stores own and the waiting requests as one atomic batch, and then chooses the next writer.
func (c *sendCombiner) lead(publisher *Publisher, own *waitingSend) {
	defer c.next()
	c.gather()
	all, others, full := c.take(own)
	defer func() {
		for _, p := range others {
			p.mustLead <- false
		}
	}()
	started := time.Now()
	pace := &publisher.project.Account.RTTEstimators.Sends
	ctx, cancel := context.WithTimeout(publisher.project.Base, pace.Limit(0, jsclient.FailoverTimeout))
	defer cancel()
	if len(all) == 1 {
		publisher.storeEach(ctx, all)
	} else {
		t := &atomicBatch{publisher: publisher, out: all}
		defer t.release()
		var last jsclient.Ack
		if t.publish(ctx, &last) != nil {
			return
		}
		batch := new(sync.Once)
		for _, o := range all {
			o.result.Stored, o.result.upTo, o.result.batch = true, last.Sequence, batch
		}
	}
	if !all[0].result.Stored {
		return
	}
	stopListening(all)
	ended := time.Now()
	pace.Observe(ended.Sub(started))
	if !full {
		c.mu.Lock()
		c.commit.recordBatch(1+len(others), len(c.waiting), started, ended)
		c.mu.Unlock()
	}
}

// gather delays the next batch until the expected number of requests has arrived, or the wait times out; see groupCommit.
func (c *sendCombiner) gather() {
	c.mu.Lock()
	defer c.mu.Unlock()
	expected, wait := c.commit.plan(1+len(c.waiting), time.Now())
	if wait == 0 {
		return
	}
	gathered, timer := make(chan struct{}), time.NewTimer(wait)
	defer timer.Stop()
	c.expected, c.gathered = expected, gathered
	c.mu.Unlock()
	select {
	case <-gathered:
	case <-timer.C:
	}
	c.mu.Lock()
	c.gathered = nil
	c.commit.recordWait(1 + len(c.waiting))
}

// take fills one batch with own and the waiting requests that fit, which it removes from the list. full means that some did not fit.
func (c *sendCombiner) take(own *waitingSend) (all []*flight, others []*waitingSend, full bool) {
	all, size := slices.Clone(own.out), own.size()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.waiting {
		if size += p.size(); len(all)+len(p.out) > maxCombined || size > maxCombinedBytes {
			break
		}
		all, others = append(all, p.out...), append(others, p)
	}
	c.waiting = slices.Delete(c.waiting, 0, len(others))
	return all, others, len(c.waiting) > 0
}

// next makes the longest-waiting send request the writer of the next batch, or marks c as idle if no request is waiting.
func (c *sendCombiner) next() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiting) == 0 {
		c.busy = false
		return
	}
	p := c.waiting[0]
	c.waiting = slices.Delete(c.waiting, 0, 1)
	p.mustLead <- true
}
