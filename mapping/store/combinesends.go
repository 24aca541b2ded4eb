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
	out      []*Outgoing
	mustLead chan bool // receives true if this request must write the next batch, or false if another request's batch included it
}

func (p *waitingSend) size() (n int) {
	for _, o := range p.out {
		n += len(o.Message.Data)
	}
	return n
}

// store makes one attempt to store out together with concurrent sends, and reports whether all of out was stored.
func (j *sendCombiner) store(ctx context.Context, s *Project, out []*Outgoing) bool {
	p := &waitingSend{out: out, mustLead: make(chan bool, 1)}
	j.mu.Lock()
	lead := !j.busy
	j.busy = true
	if !lead {
		j.waiting = append(j.waiting, p)
	}
	if j.gathered != nil && 1+len(j.waiting) >= j.expected {
		close(j.gathered)
		j.gathered = nil
	}
	j.mu.Unlock()
	if !lead {
		select {
		case lead = <-p.mustLead:
		case <-ctx.Done():
			j.leave(p)
			return false
		}
	}
	if lead {
		j.lead(s, p)
	}
	return !slices.ContainsFunc(out, func(o *Outgoing) bool { return !o.Stored })
}

// leave withdraws a cancelled request. If p is being written, leave waits. If p was to write the next batch, another request does.
func (j *sendCombiner) leave(p *waitingSend) {
	j.mu.Lock()
	i := slices.Index(j.waiting, p)
	if i >= 0 {
		j.waiting = slices.Delete(j.waiting, i, i+1)
	}
	j.mu.Unlock()
	if i < 0 && <-p.mustLead {
		j.next()
	}
}

// lead stores own and the waiting requests as one atomic batch, and then chooses the next writer.
func (j *sendCombiner) lead(s *Project, own *waitingSend) {
	defer j.next()
	j.gather()
	all, others, full := j.take(own)
	defer func() {
		for _, p := range others {
			p.mustLead <- false
		}
	}()
	started := time.Now()
	pace := &s.Account.RTTEstimators.Sends
	ctx, cancel := context.WithTimeout(s.Base, pace.Limit(0, jsclient.FailoverTimeout))
	defer cancel()
	if len(all) == 1 {
		s.StoreEach(ctx, all)
	} else {
		t := &atomicBatch{s: s, out: all}
		defer t.release()
		var last jsclient.Ack
		if t.publish(ctx, &last) != nil {
			return
		}
		batch := new(sync.Once)
		for _, o := range all {
			o.Stored, o.storedBy, o.batch = true, last.Sequence, batch
		}
	}
	if !all[0].Stored {
		return
	}
	Cancel(all)
	ended := time.Now()
	pace.Observe(ended.Sub(started))
	if !full {
		j.mu.Lock()
		j.commit.recordBatch(1+len(others), len(j.waiting), started, ended)
		j.mu.Unlock()
	}
}

// gather delays the next batch until the expected number of requests has arrived, or the wait times out; see groupCommit.
func (j *sendCombiner) gather() {
	j.mu.Lock()
	defer j.mu.Unlock()
	expected, wait := j.commit.plan(1+len(j.waiting), time.Now())
	if wait == 0 {
		return
	}
	gathered, timer := make(chan struct{}), time.NewTimer(wait)
	defer timer.Stop()
	j.expected, j.gathered = expected, gathered
	j.mu.Unlock()
	select {
	case <-gathered:
	case <-timer.C:
	}
	j.mu.Lock()
	j.gathered = nil
	j.commit.recordWait(1 + len(j.waiting))
}

// take fills one batch with own and the waiting requests that fit, which it removes from the list. full means that some did not fit.
func (j *sendCombiner) take(own *waitingSend) (all []*Outgoing, others []*waitingSend, full bool) {
	all, size := slices.Clone(own.out), own.size()
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, p := range j.waiting {
		if size += p.size(); len(all)+len(p.out) > maxCombined || size > maxCombinedBytes {
			break
		}
		all, others = append(all, p.out...), append(others, p)
	}
	j.waiting = slices.Delete(j.waiting, 0, len(others))
	return all, others, len(j.waiting) > 0
}

// OncePerBatch calls f once for all requests that share the atomic batch of out, if any do. Every caller waits until f has returned.
func OncePerBatch(out []*Outgoing, f func()) {
	if len(out) > 0 && out[0].batch != nil {
		out[0].batch.Do(f)
		return
	}
	f()
}

// next makes the longest-waiting send request the writer of the next batch, or marks j as idle if no request is waiting.
func (j *sendCombiner) next() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.waiting) == 0 {
		j.busy = false
		return
	}
	p := j.waiting[0]
	j.waiting = slices.Delete(j.waiting, 0, 1)
	p.mustLead <- true
}

const (
	// minGroup is the number of concurrent send requests that a queue needs before a write waits for more to join its batch.
	minGroup = 4
	// maxGroupWait caps the delay, which is otherwise as long as the previous write took. That can be long during a failover.
	maxGroupWait = 10 * time.Millisecond
	// maxSkippedWaits limits how many consecutive batches skip the wait after one that has collected too few sends.
	maxSkippedWaits = 32
)

// groupCommit decides how long to delay a write so that more send requests can join its batch.
//
// Without a delay, clients that send again as soon as they get a response split into two alternating halves, which doubles
// the replicated writes. A batch therefore waits for the senders of the previous batch, for at most as long as the previous
// write took. Clients that send at a fixed rate do not send again that soon, and batches then stop waiting for them.
type groupCommit struct {
	completed int       // number of send requests that the previous batch stored
	behind    int       // number of send requests that were waiting when the previous batch completed
	until     time.Time // latest time until which the next batch may wait for more sends
	penalty   int       // next value of skip; grows whenever a wait collects too few sends
	skip      int       // number of upcoming batches to write without waiting for more sends
}

// recordBatch records the write of a batch that was not full, with the numbers of requests in it and waiting behind it.
func (g *groupCommit) recordBatch(answered, behind int, started, ended time.Time) {
	g.completed, g.behind, g.until = answered, behind, ended.Add(min(ended.Sub(started), maxGroupWait))
}

// plan returns how many requests the next batch should wait for, and for how long at most; 0 means not at all.
func (g *groupCommit) plan(present int, now time.Time) (expected int, wait time.Duration) {
	expected, wait = g.completed+g.behind, g.until.Sub(now)
	g.until = time.Time{}
	switch {
	case expected < minGroup || present >= expected || wait <= 0:
		return 0, 0
	case g.skip > 0:
		g.skip--
		return 0, 0
	}
	return expected, wait
}

// recordWait takes the number of requests at the end of a wait. The wait was worthwhile if three quarters of the previous batch's senders
// sent again. Otherwise a growing number of batches skip it.
func (g *groupCommit) recordWait(present int) {
	if 4*(present-g.behind) >= 3*g.completed {
		g.penalty = max(g.penalty-1, 0)
		return
	}
	g.skip, g.penalty = g.penalty, min(2*g.penalty+1, maxSkippedWaits)
}
