package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"dms/cmd/dms/load"
)

const (
	producers = 64
	unlimited = math.MaxInt64
	// patience limits the preparation of a workload.
	patience = 2 * time.Minute
)

// A row is a workload, and the labels of the two figures that it measures.
type row struct {
	name    string
	figures [2]string
	measure func(context.Context, *side, options) ([2]float64, error)
}

var throughputFigures = [2]string{"messages/s", "µs of CPU per message"}

// sendRows are the rows that the floor supports.
var sendRows = []row{
	{"single sends, one queue", throughputFigures, sending(1, 1)},
	{"single sends, 64 queues", throughputFigures, sending(1, producers)},
	{"batches of 10, one queue", throughputFigures, sending(smallBatch, 1)},
	{"batches of 10, 64 queues", throughputFigures, sending(smallBatch, producers)},
	{"bulk sends, one queue", throughputFigures, sending(bulkBatch, 1)},
	{"bulk sends, 64 queues", throughputFigures, sending(bulkBatch, producers)},
}

var deliveryRows = []row{
	{"consume", throughputFigures, drain{consumers: 16, batch: smallBatch, size: bodySize, rate: 30_000}.measure},
	{"bulk consume", throughputFigures, drain{consumers: 6, batch: bulkBatch, size: bodySize, rate: 80_000}.measure},
	{"send, receive and acknowledge, one queue", throughputFigures, cycling(1, 6)},
	{"send, receive and acknowledge, 64 queues", throughputFigures, cycling(producers, producers)},
	{"send to receipt at 100/s", [2]string{"ms at p50", "ms at p99"}, latency},
}

// variantRows only compare builds of DMS.
var variantRows = []row{
	{"bulk consume, 100 bytes", throughputFigures, drain{consumers: 6, batch: bulkBatch, size: 100, rate: 160_000}.measure},
	{"bulk consume, 100 KiB", throughputFigures, drain{consumers: 6, batch: bulkBatch, size: 100 << 10, rate: 4_000}.measure},
	{"bulk consume, FIFO with 100 keys", throughputFigures, drain{kind: queueKind{keys: 100}, consumers: 6, batch: bulkBatch, size: bodySize, rate: 80_000}.measure},
	{"bulk consume, three groups", throughputFigures, drain{kind: queueKind{extraGroups: 2}, consumers: 6, batch: bulkBatch, size: bodySize, rate: 50_000}.measure},
	{"bulk consume, SQS", throughputFigures, drain{kind: queueKind{sqs: true}, consumers: 6, batch: smallBatch, size: bodySize, rate: 20_000}.measure},
}

// The idle rows each measure a whole new cluster.
var idleRows = []row{
	{"empty queues with a consumer", [2]string{"MiB", "% of a core"}, idle(func(ctx context.Context, q queue, node int) (step, error) {
		return q.consumer(ctx, node, 0, smallBatch, checkPlainBody)
	})},
	{"queues that hold a message", [2]string{"MiB", "% of a core"}, idle(func(ctx context.Context, q queue, _ int) (step, error) {
		return func() (int, error) { <-ctx.Done(); return 0, nil }, fill(ctx, q, 1, 1, 1, plainBody)
	})},
}

// fill sends at least that many messages.
func fill(ctx context.Context, q queue, workers, batch int, messages int64, body appendBody) error {
	w := startWorkers(ctx, workers, func(ctx context.Context, i int) (step, error) {
		return q.producer(ctx, i, batch, body)
	})
	defer w.stop()
	if err := w.wait(patience, messages); err != nil || w.messages.Load() >= messages {
		return err
	}
	return fmt.Errorf("only %d of %d messages were sent in %v", w.messages.Load(), messages, patience)
}

// throughput measures workers after a warm-up, until the time has passed or the first ones have completed that many messages.
// Of several kinds of workers, the slowest counts. It stops them all.
func throughput(b broker, o options, messages int64, all ...*workers) (figures [2]float64, err error) {
	w := all[0]
	_ = w.wait(o.warmUp(), messages/8) // a failure is reported below
	cpuBefore, errBefore := cpuOf(b)
	begin, before := time.Now(), make([]int64, len(all))
	for i, w := range all {
		defer w.stop()
		before[i] = w.messages.Load()
	}
	profiled := b.profile(w.ctx, o.each)
	_ = w.wait(o.each, messages)
	took, done := time.Since(begin), math.Inf(1)
	for i, w := range all {
		done, err = min(done, float64(w.messages.Load()-before[i])), errors.Join(err, context.Cause(w.ctx))
	}
	cpu, errAfter := cpuOf(b)
	if done == 0 && err == nil {
		err = fmt.Errorf("no message was completed in %v", o.each)
	}
	return [2]float64{done / took.Seconds(), float64((cpu - cpuBefore).Microseconds()) / done}, errors.Join(errBefore, err, errAfter, profiled())
}

// startProducers spreads the producers over the nodes and the queues, and returns after about one batch of each.
func startProducers(ctx context.Context, all []queue, batch int) *workers {
	w := startWorkers(ctx, producers, func(ctx context.Context, i int) (step, error) {
		return all[i%len(all)].producer(ctx, i, batch, plainBody)
	})
	_ = w.wait(patience, int64(producers*batch)) // throughput reports a failure
	return w
}

func sending(batch, queues int) func(context.Context, *side, options) ([2]float64, error) {
	return func(ctx context.Context, b *side, o options) ([2]float64, error) {
		return b.withQueues(ctx, queues, func(all []queue) ([2]float64, error) {
			return throughput(b, o, unlimited, startProducers(ctx, all, batch))
		})
	}
}

// cycling sends single messages, which bulk consumers receive and acknowledge at the same time.
func cycling(queues, consumers int) func(context.Context, *side, options) ([2]float64, error) {
	return func(ctx context.Context, b *side, o options) ([2]float64, error) {
		return b.withQueues(ctx, queues, func(all []queue) ([2]float64, error) {
			receivers := startWorkers(ctx, consumers, func(ctx context.Context, i int) (step, error) {
				return all[i%queues].consumer(ctx, i+1, 0, bulkBatch, checkPlainBody) // not at the node of the queue's only producer
			})
			senders := startProducers(ctx, all, 1)
			_ = receivers.wait(patience, senders.messages.Load()+int64(queues)) // the first polls may be slow; throughput reports a failure
			return throughput(b, o, unlimited, senders, receivers)
		})
	}
}

// latency sends bodies that start with the time. Several consumers wait at another node, so one is free while others acknowledge.
func latency(ctx context.Context, b *side, o options) ([2]float64, error) {
	const interval, waiting, stampLength = 10 * time.Millisecond, 4, 19
	return b.withQueues(ctx, 1, func(all []queue) (figures [2]float64, err error) {
		var times load.Latencies
		receivers := startWorkers(ctx, waiting, func(ctx context.Context, _ int) (step, error) {
			return all[0].consumer(ctx, 1, 0, smallBatch, func(body []byte) error {
				if sent, err := strconv.ParseInt(string(body[:stampLength]), 10, 64); err == nil { // the queue's first messages have no time
					times.Add(time.Since(time.Unix(0, sent)))
				}
				return nil
			})
		})
		defer receivers.stop()
		if err := receivers.wait(o.each/4, unlimited); err != nil {
			return figures, err
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		send, err := all[0].producer(ctx, 0, 1, func(dst []byte) []byte {
			return append(strconv.AppendInt(dst, time.Now().UnixNano(), 10), plainText[stampLength:]...)
		})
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
func idle(use func(ctx context.Context, q queue, node int) (step, error)) func(context.Context, *side, options) ([2]float64, error) {
	return func(ctx context.Context, b *side, o options) ([2]float64, error) {
		w := startWorkers(ctx, o.idleQueues, func(ctx context.Context, i int) (step, error) {
			q, err := b.createQueue(ctx, i, queueKind{})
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
