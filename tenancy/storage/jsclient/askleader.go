package jsclient

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"
)

// Each member has a few workers for JetStream's API, and all projects share them. Silence may mean that a request is lost, or that
// they are busy. So a late reply counts, and a request is repeated less and less often: otherwise one slow read keeps them busy with
// replies that nobody waits for any more.

// How long askLeader waits before it sends a request again: at first, at most, and at most if it would hear of a new leader.
const (
	repeatFirst   = 100 * time.Millisecond
	repeatEvery   = 800 * time.Millisecond
	repeatWatched = 2 * time.Second
)

// untilAnswered gives an attempt all the time that is left.
func untilAnswered(_ int, left time.Duration) time.Duration { return left }

// read asks a leader, and passes the reply to f. While the error may pass it asks anew, for up to HoldFor.
func (w *Client) read(ctx context.Context, subject string, data []byte, f func(context.Context, *nats.Msg) error) error {
	return holdWith(ctx, untilAnswered, func(ctx context.Context) error {
		newLeader := w.leaders.nextChange(subject)
		m, err := w.askLeader(ctx, subject, data)
		if err == nil {
			err = f(ctx, m)
		}
		return untilLed(err, newLeader)
	})
}

// readAs is read for a reply that only has to be decoded.
func readAs[T any](ctx context.Context, w *Client, subject string, data []byte) (answer T, err error) {
	err = w.read(ctx, subject, data, func(_ context.Context, m *nats.Msg) error { return Reply(m, &answer) })
	return answer, err
}

// askLeader is ask for requests that change nothing and that only a leader answers. Other members
// drop them and send no reply. So the request is sent again and again until a reply comes, which may
// be a late one to an earlier attempt.
func (w *Client) askLeader(ctx context.Context, subject string, data []byte) (*nats.Msg, error) {
	question := &nats.Msg{Subject: subject, Data: data}
	c, err := w.Start(question)
	if err != nil {
		return nil, err
	}
	defer c.Forget()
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
			c.newLeader = nil // until the next Put, which comes soon: a new leader needs a moment to answer
			every = FirstPause
			again.Reset(every)
		case <-again.C:
			if err := c.Put(question); err != nil {
				return nil, err
			}
			every = min(2*every, longest)
			again.Reset(every)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
