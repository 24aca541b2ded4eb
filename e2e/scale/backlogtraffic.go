package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dms/cmd/dms/load"
	"dms/mapping/domain"
)

const (
	senders   = 6
	consumers = 8
	// keyWindow is how long a retry is certain to be deduplicated.
	keyWindow = 2 * time.Minute
)

// sendBatch stores n messages that the caller has counted as unconfirmed.
func (r *backlogRun) sendBatch(ctx context.Context, node int, q *backlogQueue, n int) error {
	key := rand.Text()
	body := append(make([]byte, 0, (n+1)*(int(r.o.body)+16)), `{"messages":[`...)
	for left := n - 1; left >= 0; left-- {
		body = append(r.o.body.append(append(body, `{"body":"`...), q.Number, key, left), `"},`...)
	}
	req := request{path: q.Path + "/bulk/messages", body: string(body[:len(body)-1]) + "]}", header: []string{"Idempotency-Key", key}}
	begin := time.Now()
	err := r.retry(ctx, patience, func() (bool, error) {
		var response []byte
		if err := r.call(ctx, node, q, req, &response); err != nil {
			return false, err
		}
		return true, checkStored(response, n)
	})
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	q.Unconfirmed += n * int(time.Since(begin)/keyWindow)
	if err == nil {
		q.Stored, q.Unconfirmed = q.Stored+n, q.Unconfirmed-n
		r.moved.Add(int64(n))
	}
	return err
}

// checkStored fails unless the response confirms n messages. It decodes only a response with failures, because the
// load generator shares the CPU with the nodes.
func checkStored(response []byte, n int) error {
	stored := bytes.Count(response, []byte(`"state":0`))
	if stored == n {
		return nil
	}
	var sent struct{ Messages []struct{ Error string } }
	if err := json.Unmarshal(response, &sent); err != nil {
		return err
	}
	for _, m := range sent.Messages {
		if m.Error != "" {
			return errors.New(m.Error)
		}
	}
	return fmt.Errorf("the response confirms %d of %d messages", stored, n)
}

// fill sends until the queues hold the total between them.
func (r *backlogRun) fill(ctx context.Context, queues []*backlogQueue, total int) (time.Duration, error) {
	if err := r.verify(ctx, 0); err != nil { // counts what an interrupted run has stored
		return 0, err
	}
	missing := make([]int, len(queues))
	for i, q := range queues {
		missing[i] = max((total+i)/len(queues)-q.Stored, 0)
		q.Unconfirmed += missing[i]
	}
	if err := r.state.save(); err != nil {
		return 0, err
	}
	rounds := slices.Max(missing)/domain.MaxBulkSend + 1
	return load.Each(ctx, rounds*len(queues), senders, func(ctx context.Context, i int) error {
		round, queue := i/len(queues), i%len(queues)
		if n := min(missing[queue]-round*domain.MaxBulkSend, domain.MaxBulkSend); n > 0 {
			return r.sendBatch(ctx, i, queues[queue], n)
		}
		return nil
	})
}

func (r *backlogRun) fillBacklog(ctx context.Context, total int) (string, error) {
	before, _ := r.usage()
	took, err := r.fill(ctx, r.state.Queues[:r.o.queues], total)
	all, blocks := diskUsage(r.o.folder)
	perMessage := blocks / replicas / int64(max(total+r.state.short().Stored, 1))
	return fmt.Sprintf("%s; %d bytes a message and replica with a body of %d, %d MiB on disk",
		r.throughput(took, before), perMessage, r.o.body, all>>20), err
}

// throughput describes the messages of this phase. The CPU time is that of all nodes.
func (r *backlogRun) throughput(took, cpuBefore time.Duration) string {
	cpu, _ := r.usage()
	n := r.moved.Load()
	return fmt.Sprintf("%d at %.0f a second, %d µs of CPU each", n, rate(int(n), took), (cpu-cpuBefore).Microseconds()/max(n, 1))
}

// timeSends sends single messages while more returns true, and describes their latency.
func (r *backlogRun) timeSends(ctx context.Context, q *backlogQueue, more func(sent int) bool) (string, error) {
	var all load.Latencies
	for sent := 0; sent == 0 || more(sent); sent++ {
		begin := time.Now()
		q.Unconfirmed++
		if err := r.sendBatch(ctx, sent, q, 1); err != nil {
			return "", err
		}
		all.Add(time.Since(begin))
		if err := pause(ctx, 50*time.Millisecond); err != nil {
			return "", err
		}
	}
	p := all.Percentiles()
	return fmt.Sprintf("median %.0f ms, longest %.0f ms of %d", p.P50, p.Max, p.Samples), nil
}

func (r *backlogRun) consumeBacklog(ctx context.Context) (string, error) {
	return r.consumeSample(ctx, r.state.Queues[:r.o.queues])
}

// consumeShort is the baseline for warm consuming: the second of two samples from a queue that has no more to deliver.
func (r *backlogRun) consumeShort(ctx context.Context) (string, error) {
	short := r.state.Queues[r.o.queues:]
	if _, err := r.fill(ctx, short, short[0].Stored+2*r.o.sample); err != nil {
		return "", err
	}
	if _, err := r.consumeSample(ctx, short); err != nil {
		return "", err
	}
	return r.consumeSample(ctx, short)
}

// consumeSample consumes until it has the sample or -idle has passed, and checks that the groups counted each message once.
func (r *backlogRun) consumeSample(ctx context.Context, queues []*backlogQueue) (string, error) {
	consumed, available, err := r.groupCounts(ctx, queues)
	if err != nil {
		return "", err
	}
	r.moved.Store(0)
	size := min(max(r.o.sample/len(queues), 1), domain.MaxBulkReceive)
	cpu, _ := r.usage()
	begin := time.Now()
	var first atomic.Int64
	took, err := load.Each(ctx, r.o.sample/size, consumers, func(ctx context.Context, i int) error {
		if time.Since(begin) > r.o.idle && r.moved.Load() > 0 {
			return nil
		}
		n, err := r.consumeBatch(ctx, i, queues[i%len(queues)], size)
		if r.moved.Add(int64(n)) > 0 {
			first.CompareAndSwap(0, time.Since(begin).Milliseconds())
		}
		return err
	})
	if err != nil {
		return "", err
	}
	if r.moved.Load() == 0 && available >= r.o.sample {
		return "", fmt.Errorf("none of %d available messages arrived", available)
	}
	text := fmt.Sprintf("%s; first batch after %d ms", r.throughput(took, cpu), first.Load())
	return text, r.retry(ctx, countsLag, func() (bool, error) {
		now, _, err := r.groupCounts(ctx, queues)
		if err == nil && now-consumed != r.moved.Load() {
			err = fmt.Errorf("%d messages were acknowledged, but the groups count %d", r.moved.Load(), now-consumed)
		}
		return true, err
	})
}

// consumeBatch receives, checks and acknowledges one batch.
func (r *backlogRun) consumeBatch(ctx context.Context, node int, q *backlogQueue, size int) (int, error) {
	var got []struct {
		Handler string
		Message struct{ Body string }
	}
	poll := request{path: fmt.Sprintf("%s/bulk/messages?ack_wait=3600&max_msgs=%d", q.Group, size)}
	if err := r.call(ctx, node, q, poll, &got); err != nil || len(got) == 0 {
		return 0, err
	}
	acks := make([]string, len(got))
	for i, d := range got {
		if _, _, err := r.o.body.parse(q.Number, d.Message.Body); err != nil {
			return 0, err
		}
		acks[i] = `{"handler":"` + d.Handler + `"}`
	}
	// With "independent", a delivery that a failover has ended does not fail the request.
	ack := request{path: q.Group + "/ack", body: `{"independent":true,"message":[` + strings.Join(acks, ",") + `]}`}
	var result struct{ Success int }
	err := r.call(ctx, node, q, ack, &result)
	return result.Success, err
}
