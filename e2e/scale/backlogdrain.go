package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dms/cmd/dms/load"
	"dms/e2e"
	"dms/mapping/domain"
)

const (
	drainers = 32
	// pinnedBytes is how much of a queue one unacknowledged message may keep on a replica.
	pinnedBytes = 64 << 20
)

// drained is a group that has acknowledged all messages of its queue but the first.
type drained struct {
	*backlogQueue
	*ledger
	group string
}

// drain consumes each queue to its end with a new group, while the group of the samples lags and sends to the short queue are timed.
// The lagging group then skips its backlog, which must free the disk although the first message is still unacknowledged.
func (r *backlogRun) drain(ctx context.Context) (string, error) {
	var all []drained
	var took, freed time.Duration
	cpu, _ := r.usage()
	var throughput string
	others, err := r.whileSending(ctx, func() (err error) {
		begin, received := time.Now(), 0
		for _, q := range r.state.Queues[:r.o.queues] {
			d, err := r.drainQueue(ctx, q)
			if err != nil {
				return fmt.Errorf("queue %d: %w", q.Number, err)
			}
			all, received = append(all, d), received+d.received
		}
		took = time.Since(begin)
		r.moved.Store(int64(received)) // without the timed sends
		throughput = r.throughput(took, cpu)
		err = r.skipBacklogs(ctx)
		freed = time.Since(begin) - took
		return err
	})
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf("%s; in the first queue, %s; space free %.0f s after the lagging group skipped; %s", throughput, all[0].ledger, freed.Seconds(), others)
	_, err = load.Each(ctx, len(all), len(all), func(ctx context.Context, i int) error { return r.acknowledgeFirst(ctx, all[i]) })
	return text, err
}

// drainQueue makes the queue delete consumed messages. After an interruption, it therefore starts at the oldest one that is left.
func (r *backlogRun) drainQueue(ctx context.Context, q *backlogQueue) (d drained, err error) {
	d.backlogQueue = q
	create := func() (err error) {
		d.group, err = r.ensure(ctx, q, q.Path+"/groups", "drain", `{"groups":[{"name":"drain"}]}`)
		return err
	}
	var oldest struct{ Messages [1]peeked }
	keep := func(how string) error {
		return r.call(ctx, 0, q, request{method: http.MethodPatch, path: q.Path, body: `{"keep":"` + how + `"}`}, nil)
	}
	for _, step := range []func() error{
		func() error { return keep("retention") },
		create, // or find the group of an interrupted run
		func() error { return r.call(ctx, 0, q, request{method: http.MethodDelete, path: d.group}, nil) },
		create,
		func() error { return r.call(ctx, 0, q, request{path: q.Path + "/messages?limit=1"}, &oldest) },
		func() error { return keep("until_consumed") },
	} {
		if err := step(); err != nil {
			return d, err
		}
	}
	first := oldest.Messages[0].Sequence
	d.ledger = newLedger(first, q.Stored-first+1)
	var complete atomic.Bool
	_, err = load.Each(ctx, drainers+1, drainers+1, func(ctx context.Context, i int) (err error) {
		for !complete.Load() && err == nil {
			if i == drainers {
				_, err = r.consumeBatch(ctx, 0, q, 100)
				err = errors.Join(err, pause(ctx, time.Second))
				continue
			}
			var sequences []int
			if sequences, err = r.receiveAllBut(ctx, i, d, first); err == nil {
				var done bool
				done, err = d.add(sequences)
				complete.CompareAndSwap(false, done)
			}
		}
		return err
	})
	return d, err
}

// receiveAllBut receives and checks a batch, acknowledges all of it but one sequence, and returns all its sequences.
func (r *backlogRun) receiveAllBut(ctx context.Context, node int, d drained, held int) (sequences []int, err error) {
	var response []byte
	poll := request{path: fmt.Sprintf("%s/bulk/messages?ack_wait=60&time_wait=1&include=meta&max_msgs=%d", d.group, domain.MaxBulkReceive)}
	if err := r.call(ctx, node, d.backlogQueue, poll, &response); err != nil {
		return nil, err
	}
	handles, bodies, numbers := e2e.Fields(response, "handler"), e2e.Fields(response, "body"), e2e.Fields(response, "sequence")
	if len(bodies) != len(handles) || len(numbers) != len(handles) {
		return nil, fmt.Errorf("a delivery is incomplete: %.300s", response)
	}
	var acks []string
	for i, handle := range handles {
		seq, _ := strconv.Atoi(numbers[i]) // the ledger rejects 0
		if _, _, err := r.o.body.parse(d.Number, bodies[i]); err != nil {
			return nil, err
		}
		if sequences = append(sequences, seq); seq != held {
			acks = append(acks, `{"handler":"`+handle+`"}`)
		}
	}
	if len(acks) > 0 {
		err = r.call(ctx, node, d.backlogQueue, request{path: d.group + "/ack", body: `{"independent":true,"message":[` + strings.Join(acks, ",") + `]}`}, nil)
	}
	r.moved.Add(int64(len(handles)))
	return sequences, err
}

// skipBacklogs moves the lagging groups to the end, and waits until the disk space is free.
func (r *backlogRun) skipBacklogs(ctx context.Context) error {
	for _, q := range r.state.Queues[:r.o.queues] {
		if err := r.call(ctx, 0, q, request{path: q.Group + "/position", body: `{"to":"end"}`}, nil); err != nil {
			return err
		}
	}
	return r.awaitBlocks(ctx, func(size int64) bool {
		_, kept := streamUsage(r.o.folder, r.state.short().stream())
		return size-kept <= int64(replicas*pinnedBytes*r.o.queues)
	})
}

// acknowledgeFirst requires that the first message is delivered again. The queue must then be empty.
func (r *backlogRun) acknowledgeFirst(ctx context.Context, d drained) error {
	for begin := time.Now(); time.Since(begin) < patience; {
		sequences, err := r.receiveAllBut(ctx, 0, d, 0)
		if err != nil {
			return err
		}
		if slices.Contains(sequences, d.first) {
			d.Stored, d.Unconfirmed = 0, 0
			return nil
		}
	}
	return fmt.Errorf("queue %d has lost its unacknowledged message", d.Number)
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
