package cli

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dms/cmd/dms/load"
	"dms/facade/api"
	"dms/facade/client"
	"dms/mapping/domain"
	"dms/tenancy/base/tick"
)

const (
	benchOverhead = 128                    // approximate bytes that a stored message needs beside its body
	benchPause    = 100 * time.Millisecond // after a failed request
	benchDrain    = 30 * time.Second       // how long consumers continue after the last send
)

type benchRun struct {
	benchOptions
	client       *client.Client
	queue, group string
	maxBacklog   int64 // bytes
	maxStored    int64 // bytes of the whole project; 0 is no limit
	storage      func(context.Context) (api.Quota, error)

	schedule               load.Schedule // of the batches; only its start is used without a rate
	abort                  context.CancelCauseFunc
	sending                atomic.Int64 // messages in unanswered sends
	sent, received, failed atomic.Int64
	firstFailure           atomic.Pointer[error]
	send, endToEnd         load.Latencies
	sendTime, receiveTime  time.Duration
}

func (l *benchRun) elapsed() time.Duration { return time.Since(l.schedule.Start) }

func (l *benchRun) bytesOf(messages int64) int64 { return messages * int64(l.Size+benchOverhead) }

// run returns when all confirmed messages are received, or the time is up. It calls report once a second.
func (l *benchRun) run(parent context.Context, report func(elapsed time.Duration, sent, received int64)) error {
	ctx, abort := context.WithCancelCause(parent)
	defer abort(nil)
	l.abort, l.schedule.Start, l.schedule.Length = abort, time.Now(), l.duration
	l.schedule.Due = func(n int64) time.Duration {
		return time.Duration(float64(n) * float64(l.Batch) / float64(l.Rate) * float64(time.Second))
	}
	var others sync.WaitGroup
	others.Go(func() { _, _ = load.Run(ctx, l.Consumers, l.consume) }) // the steps report their failures to l.fail
	others.Go(func() { l.watch(ctx, report) })
	_, _ = load.Run(ctx, l.Producers, l.producer())
	tick.Sleep(ctx, l.duration-l.elapsed()) // the last batch is due before the end
	l.sendTime = l.elapsed()
	for l.received.Load() < l.sent.Load() && l.elapsed() < l.sendTime+benchDrain {
		if !tick.Sleep(ctx, 5*time.Millisecond) {
			break
		}
	}
	l.receiveTime = l.elapsed()
	stopped := context.Cause(ctx)
	abort(nil)
	others.Wait()

	switch missing := l.sent.Load() - l.received.Load(); {
	case parent.Err() != nil:
		return errors.New("interrupted")
	case stopped != nil:
		return stopped
	case l.failed.Load() > 0:
		return fmt.Errorf("%s failed; the first: %w", Counted(l.failed.Load(), "request"), *l.firstFailure.Load())
	case missing > 0:
		return fmt.Errorf("%s not received within %s of the last send; use more consumers", Counted(missing, "message"), benchDrain)
	}
	return nil
}

// watch reports progress, and ends the run before it can use up the project's storage quota.
func (l *benchRun) watch(ctx context.Context, report func(time.Duration, int64, int64)) {
	for tick.Sleep(ctx, time.Second-l.elapsed()%time.Second) {
		report(l.elapsed().Round(time.Second), l.sent.Load(), l.received.Load())
		if q, err := l.storage(ctx); err == nil && l.maxStored > 0 && q.Used > l.maxStored {
			l.abort(fmt.Errorf("stopped early to protect the storage quota: %s is used", storageText(q)))
		}
	}
}

func (l *benchRun) producer() load.Step {
	random := make([]byte, l.Size*l.Batch) // so that compression does not flatter the result
	rand.Read(random)
	padding, send := base64.RawStdEncoding.EncodeToString(random), l.client.Send
	if l.Batch > domain.MaxBatch || l.bytesOf(int64(l.Batch)) > domain.MaxMessageSize {
		send = l.client.SendBulk
	}
	return func(ctx context.Context, _ int) (int64, error) {
		due, err := l.nextBatch(ctx)
		if err != nil {
			return 0, err
		}
		batch, stamp := make([]client.Message, l.Batch), strconv.FormatInt(int64(due), 10)+" "
		for i := range batch {
			batch[i].Body = stamp + padding[i*l.Size:][:l.Size-len(stamp)]
		}
		results, err := send(ctx, l.queue, batch...)
		for _, r := range results {
			if r.State == 0 {
				l.sent.Add(1)
			} else {
				err = errors.New(api.Value(r.Error))
			}
		}
		if l.sending.Add(-int64(l.Batch)); err != nil {
			l.fail(ctx, "send", err)
		} else {
			l.send.Add(l.elapsed() - due)
		}
		return 0, nil
	}
}

// nextBatch waits until a batch is due and the backlog has room for it. It returns the time from which its latency counts.
func (l *benchRun) nextBatch(ctx context.Context) (due time.Duration, err error) {
	if l.Rate > 0 {
		due, err = l.schedule.Next(ctx)
	}
	for batch := int64(l.Batch); err == nil && ctx.Err() == nil && l.elapsed() < l.duration; {
		if l.bytesOf(l.sending.Add(batch)+l.sent.Load()-l.received.Load()) <= l.maxBacklog {
			if l.Rate == 0 {
				due = l.elapsed()
			}
			return due, nil
		}
		l.sending.Add(-batch)
		tick.Sleep(ctx, 5*time.Millisecond)
	}
	return 0, load.ErrDone
}

func (l *benchRun) consume(ctx context.Context, _ int) (int64, error) {
	request, receive := client.Consume{Max: min(l.Batch, domain.MaxBulkReceive), Wait: 3 * time.Second}, l.client.Consume
	if request.Max > domain.MaxBatch {
		receive = l.client.ConsumeBulk
	}
	got, err := receive(ctx, l.queue, l.group, request)
	if err != nil {
		l.fail(ctx, "receive", err)
	}
	if len(got) == 0 {
		return 0, nil
	}
	now, acks := l.elapsed(), make([]api.Ack, len(got))
	for i, d := range got {
		stamp, _, _ := strings.Cut(string(d.Message.Body[:min(len(d.Message.Body), minBenchSize)]), " ")
		if due, err := strconv.ParseInt(strings.TrimPrefix(stamp, `"`), 10, 64); err == nil {
			l.endToEnd.Add(now - time.Duration(due))
		}
		acks[i].Handler = d.Handler
	}
	settled, err := l.client.Acknowledge(ctx, l.queue, l.group, false, api.Acks{Entries: acks})
	if l.received.Add(int64(settled.Success)); err != nil {
		l.fail(ctx, "acknowledge", err)
	}
	return 0, nil
}

// fail counts a failed request. One that would fail again ends the run.
func (l *benchRun) fail(ctx context.Context, operation string, err error) {
	if ctx.Err() != nil {
		return
	}
	err = fmt.Errorf("%s: %w", operation, err)
	l.firstFailure.CompareAndSwap(nil, &err)
	if l.failed.Add(1); !transient(err) {
		l.abort(err)
	}
	tick.Sleep(ctx, benchPause)
}

func (l *benchRun) result() benchResult {
	r := benchResult{
		benchOptions: l.benchOptions, Seconds: l.sendTime.Seconds(), Sent: l.sent.Load(), Received: l.received.Load(), Failed: l.failed.Load(),
		Send: l.send.Percentiles(), EndToEnd: l.endToEnd.Percentiles(),
	}
	r.SentPerSecond = float64(r.Sent) / max(l.sendTime, time.Millisecond).Seconds()
	r.ReceivedRate = float64(r.Received) / max(l.receiveTime, time.Millisecond).Seconds()
	return r
}

func transient(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return !ok || e.Status == http.StatusTooManyRequests || e.Status >= http.StatusInternalServerError
}

func latencyRow(label string, p load.Percentiles) []string {
	row := []string{label}
	for _, ms := range []float64{p.P50, p.P90, p.P99, p.P999, p.Max} {
		if row = append(row, "-"); p.Samples > 0 {
			row[len(row)-1] = strconv.FormatFloat(ms, 'f', 1, 64) + " ms"
		}
	}
	return row
}
