package jsclient

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"
)

// Each server has a few workers for JetStream's API, and all projects share them. Silence may mean that a request is lost, or that
// they are busy. So a late reply counts, and a request is retried with backoff: otherwise one slow read keeps them busy with
// replies that no caller waits for any more.

// How long requestLeader waits before it sends a request again: initially, at most, and at most if leader changes are reported.
const (
	repeatFirst   = 100 * time.Millisecond
	repeatEvery   = 800 * time.Millisecond
	repeatWatched = 2 * time.Second
)

// untilResponded gives an attempt all the time that is left.
func untilResponded(_ int, left time.Duration) time.Duration { return left }

// read queries a leader, and passes the reply to f. It retries transient errors for up to FailoverTimeout.
func (w *Client) read(ctx context.Context, subject string, data []byte, f func(context.Context, *nats.Msg) error) error {
	return retryWith(ctx, untilResponded, func(ctx context.Context) error {
		newLeader := w.leaders.nextChange(subject)
		m, err := w.requestLeader(ctx, subject, data)
		if err == nil {
			err = f(ctx, m)
		}
		return untilLed(err, newLeader)
	})
}

// readAs is read for a reply that only has to be decoded.
func readAs[T any](ctx context.Context, w *Client, subject string, data []byte) (response T, err error) {
	err = w.read(ctx, subject, data, func(_ context.Context, m *nats.Msg) error { return Reply(m, &response) })
	return response, err
}

// requestLeader sends a read-only request, which servers other than the leader drop, until any of its attempts gets a reply.
func (w *Client) requestLeader(ctx context.Context, subject string, data []byte) (*nats.Msg, error) {
	if ctx.Err() != nil { // the request would only delay those of the next attempt
		return nil, context.Cause(ctx)
	}
	request := &nats.Msg{Subject: subject, Data: data}
	c, err := w.Start(request)
	if err != nil {
		return nil, err
	}
	defer c.Cancel()
	every, longest := repeatFirst, repeatEvery
	if c.newLeader != nil {
		longest = repeatWatched
	}
	again := time.NewTimer(every)
	defer again.Stop()
	for {
		select {
		case m := <-c.reply:
			return checkServed(m)
		case <-c.newLeader:
			c.newLeader = nil // until the next Put, which comes soon: a new leader needs a moment to respond
			every = FirstPause
			again.Reset(every)
		case <-again.C:
			if err := c.Put(request); err != nil {
				return nil, err
			}
			every = min(2*every, longest)
			again.Reset(every)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
