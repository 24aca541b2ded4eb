package project

import (
	"context"
	"slices"
	"sync"
	"time"

	"dms/tenancy/streams"
)

// To store a message takes mostly the time in which the replicas of the stream agree. So while one send to a
// queue is on its way, the node collects the next ones, and then stores them as one atomic batch. A request that
// is alone does not wait for others. When a batch is refused, or is not answered in time, each request is sent by
// itself, with the same ids.

const (
	maxCombined      = 1000    // messages of one batch
	maxCombinedBytes = 1 << 20 // and their bytes, about
)

// sendCombiner stores the sends to one queue through this node together.
type sendCombiner struct {
	mu      sync.Mutex
	busy    bool
	waiting []*waitingSend
}

// waitingSend is a request that waits to be stored.
type waitingSend struct {
	out  []*Outgoing
	told chan bool // true: it has to store the next batch; false: it was part of one
}

func (p *waitingSend) size() (n int) {
	for _, o := range p.out {
		n += len(o.Message.Data)
	}
	return n
}

// store makes one attempt to store the messages, and reports whether they are.
func (j *sendCombiner) store(ctx context.Context, s *Project, out []*Outgoing) bool {
	p := &waitingSend{out: out, told: make(chan bool, 1)}
	j.mu.Lock()
	lead := !j.busy
	j.busy = true
	if !lead {
		j.waiting = append(j.waiting, p)
	}
	j.mu.Unlock()
	if !lead {
		select {
		case lead = <-p.told:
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

// leave removes a request whose caller does not wait any more. It may be on its way already.
func (j *sendCombiner) leave(p *waitingSend) {
	j.mu.Lock()
	i := slices.Index(j.waiting, p)
	if i >= 0 {
		j.waiting = slices.Delete(j.waiting, i, i+1)
	}
	j.mu.Unlock()
	if i < 0 && <-p.told {
		j.next()
	}
}

// lead stores the requests that wait, and then has one of those that have come meanwhile do the same.
func (j *sendCombiner) lead(s *Project, own *waitingSend) {
	defer j.next()
	all, size := slices.Clone(own.out), own.size()
	j.mu.Lock()
	n := 0
	for _, p := range j.waiting {
		if size += p.size(); len(all)+len(p.out) > maxCombined || size > maxCombinedBytes {
			break
		}
		all = append(all, p.out...)
		n++
	}
	others := slices.Clone(j.waiting[:n])
	j.waiting = slices.Delete(j.waiting, 0, n)
	j.mu.Unlock()
	defer func() {
		for _, p := range others {
			p.told <- false
		}
	}()
	begun := time.Now()
	pace := &s.Paces.Sends
	ctx, cancel := context.WithTimeout(s.Base, pace.Limit(0, streams.HoldFor))
	defer cancel()
	if len(all) == 1 {
		s.StoreEach(ctx, all)
	} else {
		t := &atomicBatch{s: s, out: all}
		defer t.forget()
		var last streams.Ack
		if t.publish(ctx, &last) != nil {
			return
		}
		for _, o := range all {
			o.Stored, o.storedBy = true, last.Sequence
		}
	}
	if all[0].Stored {
		Forget(all)
		pace.Note(time.Since(begun))
	}
}

// next has the request that waits longest lead.
func (j *sendCombiner) next() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.waiting) == 0 {
		j.busy = false
		return
	}
	p := j.waiting[0]
	j.waiting = slices.Delete(j.waiting, 0, 1)
	p.told <- true
}
