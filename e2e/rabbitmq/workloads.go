package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"dms/cmd/dms/load"
	"dms/e2e/workload"
)

const (
	bodySize  = 1024
	producers = 64
	consumers = 16
	unlimited = math.MaxInt64
	// patience limits the preparation of a workload.
	patience = 2 * time.Minute
)

var plainBody = strings.Repeat("0123456789abcdef", bodySize/16)

// A row is a workload, and the labels of the two figures that it measures.
type row struct {
	name    string
	figures [2]string
	measure func(context.Context, broker, options) ([2]float64, error)
}

var throughputFigures = [2]string{"messages/s", "µs of CPU per message"}

var loadRows = []row{
	{"single sends, one queue", throughputFigures, sending(1, 1)},
	{"single sends, 64 queues", throughputFigures, sending(1, producers)},
	{"batches of 10, one queue", throughputFigures, sending(10, 1)},
	{"batches of 10, 64 queues", throughputFigures, sending(10, producers)},
	{"consume", throughputFigures, consuming},
	{"send to receipt at 100/s", [2]string{"ms at p50", "ms at p99"}, latency},
}

// The idle rows each measure a whole new cluster.
var idleRows = []row{
	{"empty queues with a consumer", [2]string{"MiB", "% of a core"}, idle(func(ctx context.Context, q queue, node int) (step, error) {
		return q.consumer(ctx, node, func(string) {})
	})},
	{"queues that hold a message", [2]string{"MiB", "% of a core"}, idle(func(ctx context.Context, q queue, _ int) (step, error) {
		return func() (int, error) { <-ctx.Done(); return 0, nil }, fill(ctx, q, 1, 1)
	})},
}

// withQueues runs a measurement on n new queues that each have received a message, so that no workload waits for their start.
func withQueues(ctx context.Context, b broker, n int, measure func([]queue) ([2]float64, error)) (figures [2]float64, err error) {
	queues := make([]queue, n)
	_, err = load.Each(ctx, n, 8, func(ctx context.Context, i int) (err error) {
		// A third of the producers share their node with the leader, which RabbitMQ places where the queue is created.
		if queues[i], err = b.createQueue(ctx, i/nodes); err != nil {
			return err
		}
		return fill(ctx, queues[i], 1, 1)
	})
	if err != nil {
		return figures, err
	}
	figures, err = measure(queues)
	_, deletion := load.Each(ctx, n, 8, func(ctx context.Context, i int) error { return queues[i].delete(ctx) })
	return figures, errors.Join(err, deletion)
}

// fill sends at least that many messages.
func fill(ctx context.Context, q queue, workers int, messages int64) error {
	batch := int(min(messages, 10))
	w := startWorkers(ctx, workers, func(ctx context.Context, i int) (step, error) {
		return q.producer(ctx, i, batch, func() string { return plainBody })
	})
	defer w.stop()
	if err := w.wait(patience, messages); err != nil || w.messages.Load() >= messages {
		return err
	}
	return fmt.Errorf("only %d of %d messages were sent in %v", w.messages.Load(), messages, patience)
}

// throughput measures workers after a warm-up, until the time has passed or they have completed that many messages. It stops them.
func throughput(b broker, w *workers, d time.Duration, messages int64) (figures [2]float64, err error) {
	defer w.stop()
	warmUp := w.wait(d/8, messages/8)
	cpuBefore, errBefore := cpuOf(b)
	begin, before := time.Now(), w.messages.Load()
	profiled := b.profile(w.ctx, d)
	err = w.wait(d, messages)
	took, done := time.Since(begin), float64(w.messages.Load()-before)
	cpu, errAfter := cpuOf(b)
	if done == 0 && err == nil {
		err = fmt.Errorf("no message was completed in %v", d)
	}
	return [2]float64{done / took.Seconds(), float64((cpu - cpuBefore).Microseconds()) / done}, errors.Join(warmUp, errBefore, err, errAfter, profiled())
}

func sending(batch, queues int) func(context.Context, broker, options) ([2]float64, error) {
	return func(ctx context.Context, b broker, o options) ([2]float64, error) {
		return withQueues(ctx, b, queues, func(all []queue) ([2]float64, error) {
			return throughput(b, startWorkers(ctx, producers, func(ctx context.Context, i int) (step, error) {
				return all[i%queues].producer(ctx, i, batch, func() string { return plainBody })
			}), o.each, unlimited)
		})
	}
}

func consuming(ctx context.Context, b broker, o options) ([2]float64, error) {
	return withQueues(ctx, b, 1, func(all []queue) ([2]float64, error) {
		backlog := int64(15_000 * o.each.Seconds())
		if err := fill(ctx, all[0], producers, backlog); err != nil {
			return [2]float64{}, err
		}
		workload.Pause(ctx, o.each/4)
		return throughput(b, startWorkers(ctx, consumers, func(ctx context.Context, i int) (step, error) {
			return all[0].consumer(ctx, i, func(string) {})
		}), o.each, backlog)
	})
}

// latency sends bodies that start with the time. Several consumers wait at another node, so one is free while others acknowledge.
func latency(ctx context.Context, b broker, o options) ([2]float64, error) {
	const interval, waiting, stampLength = 10 * time.Millisecond, 4, 19
	return withQueues(ctx, b, 1, func(all []queue) (figures [2]float64, err error) {
		var times load.Latencies
		receivers := startWorkers(ctx, waiting, func(ctx context.Context, _ int) (step, error) {
			return all[0].consumer(ctx, 1, func(body string) {
				if sent, err := strconv.ParseInt(body[:stampLength], 10, 64); err == nil { // the queue's first messages have no time
					times.Add(time.Since(time.Unix(0, sent)))
				}
			})
		})
		defer receivers.stop()
		if err := receivers.wait(o.each/4, unlimited); err != nil {
			return figures, err
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		send, err := all[0].producer(ctx, 0, 1, func() string { return strconv.FormatInt(time.Now().UnixNano(), 10) + plainBody[stampLength:] })
		total := int(o.each / interval)
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for i := 0; i < total && err == nil; i++ {
			<-tick.C
			_, err = send()
		}
		arrived := func() int { return int(times.Percentiles().Samples) }
		for end := time.Now().Add(patience); err == nil && arrived() < total && time.Now().Before(end); {
			err = receivers.wait(interval, unlimited)
		}
		if receivers.stop(); err != nil || arrived() != total {
			return figures, errors.Join(fmt.Errorf("%d of %d messages arrived", arrived(), total), err)
		}
		p := times.Percentiles()
		return [2]float64{p.P50, p.P99}, nil
	})
}

// idle measures the memory and CPU time of new queues, for each of which use returns a step.
func idle(use func(ctx context.Context, q queue, node int) (step, error)) func(context.Context, broker, options) ([2]float64, error) {
	return func(ctx context.Context, b broker, o options) ([2]float64, error) {
		w := startWorkers(ctx, o.idleQueues, func(ctx context.Context, i int) (step, error) {
			q, err := b.createQueue(ctx, i)
			if err != nil {
				return nil, err
			}
			return use(ctx, q, i)
		})
		defer w.stop()
		window := 10 * o.each // by default two whole long polls
		settling := w.wait(window, unlimited)
		before, errBefore := usageOf(b)
		err := w.wait(window, unlimited)
		after, errAfter := usageOf(b)
		return [2]float64{float64(after.memory >> 20), 100 * (after.cpu - before.cpu).Seconds() / window.Seconds()}, errors.Join(settling, errBefore, err, errAfter)
	}
}
