package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dms/cmd/dms/load"
	"dms/tenancy/base/tick"

	"golang.org/x/sync/errgroup"
)

const (
	quietQueues = 40
	// quietInterval is the time between two messages of one queue.
	quietInterval = 4 * time.Second
)

// quietSQS measures many SQS queues that each have one long poll and a rare message. The latency is from send to receipt.
func quietSQS(ctx context.Context, s *service) (result, error) {
	urls := make([]string, quietQueues)
	if err := inParallel(quietQueues, func(i int) error {
		lines, closeLines, err := s.lines(ctx, 1)
		if err != nil {
			return err
		}
		defer closeLines()
		urls[i], _, err = s.sqsQueue(lines[0])
		return err
	}); err != nil {
		return result{}, err
	}
	lines, closeLines, err := s.lines(ctx, 2*quietQueues)
	if err != nil {
		return result{}, err
	}
	defer closeLines()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	clients, ctx := errgroup.WithContext(ctx)
	context.AfterFunc(ctx, closeLines) // ends the long polls
	var received atomic.Pointer[load.Latencies]
	received.Store(new(load.Latencies)) // of the warm-up
	for i, url := range urls {
		// Each queue has its own slot. With random phases, the number of journal writes that queues share would differ between runs.
		phase := time.Duration(i) * quietInterval / quietQueues
		clients.Go(func() error { return s.sendRarely(ctx, lines[i], url, phase) })
		clients.Go(func() error { return s.receiveAndDelete(lines[quietQueues+i], url, &received) })
	}
	var latencies load.Latencies
	tick.Sleep(ctx, s.options.quietWarmUp)
	r, err := s.measure(func() (int64, error) {
		received.Store(&latencies)
		tick.Sleep(ctx, s.options.quietLength)
		return latencies.Percentiles().Samples, context.Cause(ctx)
	})
	stop()
	_ = clients.Wait() // an earlier failure was the context's cause; later ones come from closing the connections
	if err == nil && r.rate == 0 {
		err = errors.New("no message was received during the measurement")
	}
	return r.withLatencies(&latencies), err
}

// sendRarely sends one message in each quietInterval, at a random time within the queue's slot. The body starts with that time.
func (s *service) sendRarely(ctx context.Context, l *line, url string, phase time.Duration) error {
	first := time.Now().Add(phase)
	// The API closes a connection whose first request is late.
	if _, err := s.sqs(l, "GetQueueAttributes", fmt.Appendf(nil, `{"QueueUrl":%q}`, url)); err != nil {
		return err
	}
	for slot := first; ; slot = slot.Add(quietInterval) {
		if !tick.Sleep(ctx, time.Until(slot)+rand.N(quietInterval/quietQueues)) {
			return ctx.Err()
		}
		body := fmt.Appendf(nil, `{"QueueUrl":%q,"MessageBody":"%d %s"}`, url, time.Now().UnixNano(), kilobyte)
		if _, err := s.sqs(l, "SendMessage", body); err != nil {
			return err
		}
	}
}

// receiveAndDelete consumes the messages of sendRarely until a request fails.
func (s *service) receiveAndDelete(l *line, url string, received *atomic.Pointer[load.Latencies]) error {
	for {
		answer, err := s.sqs(l, "ReceiveMessage", fmt.Appendf(nil, `{"QueueUrl":%q,"WaitTimeSeconds":20}`, url))
		if err != nil {
			return err
		}
		var got struct {
			Messages []struct{ Body, ReceiptHandle string }
		}
		if err := json.Unmarshal(answer, &got); err != nil {
			return err
		}
		for _, m := range got.Messages {
			stamp, _, _ := strings.Cut(m.Body, " ")
			sent, err := strconv.ParseInt(stamp, 10, 64)
			if err != nil {
				return err
			}
			received.Load().Add(time.Since(time.Unix(0, sent)))
			if _, err := s.sqs(l, "DeleteMessage", fmt.Appendf(nil, `{"QueueUrl":%q,"ReceiptHandle":%q}`, url, m.ReceiptHandle)); err != nil {
				return err
			}
		}
	}
}
