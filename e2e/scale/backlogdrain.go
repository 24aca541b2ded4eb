package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/dms"
)

// ledger records which messages of a queue a group has received, and when each tenth of them was complete.
type ledger struct {
	mu       sync.Mutex
	seen     []uint64 // one bit for each sequence
	total    int
	received int
	repeated int
	last     time.Time // of the latest new message
	tenths   []time.Time
}

func newLedger(total int) *ledger {
	return &ledger{seen: make([]uint64, total/64+1), total: total, last: time.Now(), tenths: []time.Time{time.Now()}}
}

// add records deliveries, and reports whether all messages have arrived.
func (l *ledger) add(sequences []int) (complete bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, seq := range sequences {
		switch {
		case seq < 1 || seq > l.total:
			return false, fmt.Errorf("received sequence %d of %d", seq, l.total)
		case l.seen[seq/64]&(1<<(seq%64)) != 0:
			l.repeated++
			continue
		}
		l.seen[seq/64] |= 1 << (seq % 64)
		l.received, l.last = l.received+1, time.Now()
		for l.received*10 >= len(l.tenths)*l.total {
			l.tenths = append(l.tenths, l.last)
		}
	}
	if time.Since(l.last) > patience {
		return false, fmt.Errorf("%d of %d messages never arrived", l.total-l.received, l.total)
	}
	return l.received == l.total, nil
}

func (l *ledger) String() string {
	var rates []int
	for i, end := range l.tenths[1:] {
		rates = append(rates, int(rate(l.total/10, end.Sub(l.tenths[i]))))
	}
	return fmt.Sprintf("all %d arrived, %d of them again; each tenth at %v a second, the slowest at %.2f of the fastest",
		l.received, l.repeated, rates, float64(slices.Min(rates))/float64(max(slices.Max(rates), 1)))
}

// drain consumes each queue to its end with a new group, while it times sends to the short queue. The group of the samples lags.
func (r *backlogRun) drain(ctx context.Context) (string, error) {
	var results []string
	others, err := r.whileSending(ctx, func() error {
		for _, q := range r.state.Queues[:r.o.queues] {
			l, err := r.drainQueue(ctx, q)
			if err != nil {
				return fmt.Errorf("queue %d: %w", q.Number, err)
			}
			results = append(results, l.String())
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%d queues; in the first, %s; %s", len(results), results[0], others), nil
}

// drainQueue never acknowledges the first message.
func (r *backlogRun) drainQueue(ctx context.Context, q *backlogQueue) (*ledger, error) {
	name := "drain-" + rand.Text()[:8]
	group, err := r.ensure(ctx, q, q.Path+"/groups", name, `{"groups":[{"name":"`+name+`","position":{"to":"begin"}}]}`)
	if err != nil {
		return nil, err
	}
	l := newLedger(q.Stored)
	_, err = each(ctx, consumers, consumers, func(ctx context.Context, node int) error {
		for complete := false; !complete; {
			var got []struct {
				Handler string
				Message struct{ Body string }
				Meta    struct{ Sequence int }
			}
			poll := request{path: fmt.Sprintf("%s/bulk/messages?ack_wait=300&time_wait=1&include=meta&max_msgs=%d", group, dms.MaxBulkReceive)}
			if err := r.call(ctx, node, q, poll, &got); err != nil {
				return err
			}
			var sequences []int
			var acks []string
			for _, d := range got {
				if _, _, err := r.o.body.parse(q.Number, d.Message.Body); err != nil {
					return err
				}
				if sequences = append(sequences, d.Meta.Sequence); d.Meta.Sequence > 1 {
					acks = append(acks, `{"handler":"`+d.Handler+`"}`)
				}
			}
			var err error
			if complete, err = l.add(sequences); err == nil && len(acks) > 0 {
				err = r.call(ctx, node, q, request{path: group + "/ack", body: `{"independent":true,"message":[` + strings.Join(acks, ",") + `]}`}, nil)
			}
			if err != nil {
				return err
			}
			r.moved.Add(int64(len(got)))
		}
		return nil
	})
	return l, err
}

// whileSending times sends to the short queue before and during some work.
func (r *backlogRun) whileSending(ctx context.Context, work func() error) (string, error) {
	const anyNumber = 1 << 20
	short := r.state.short()
	short.Unconfirmed += anyNumber // the number of timed sends is unknown if this process is killed
	if err := r.state.save(); err != nil {
		return "", err
	}
	short.Unconfirmed -= anyNumber
	before, err := r.timeSends(ctx, short, func(n int) bool { return n < 20 })
	if err != nil {
		return "", err
	}
	var finished atomic.Bool
	var during string
	var sendErr error
	var sender sync.WaitGroup
	sender.Go(func() { during, sendErr = r.timeSends(ctx, short, func(int) bool { return !finished.Load() }) })
	err = work()
	finished.Store(true)
	sender.Wait()
	return "sends to another queue before: " + before + "; meanwhile: " + during, errors.Join(err, sendErr)
}
