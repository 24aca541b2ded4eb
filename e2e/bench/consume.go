package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"
	"uuid"

	"dms/cmd/dms/load"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// fill stores enough messages for a measurement of consuming.
func (s *service) fill(ctx context.Context, queue string, n int, body func(int) []byte) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, err := load.Each(ctx, n/batch, connections, func(ctx context.Context, _ int) error {
		return s.call(ctx, http.MethodPost, queue+"/messages", body(batch), nil)
	})
	return err
}

// consuming fills a queue and measures how it is emptied.
func consuming(ctx context.Context, s *service, mode string, body func(int) []byte, f func(ctx context.Context, group, stream string) (int64, error)) (result, error) {
	queue, group, stream, err := s.queue(ctx, mode)
	if err != nil {
		return result{}, err
	}
	defer s.remove(queue)
	if err := s.fill(ctx, queue, s.options.backlog, body); err != nil {
		return result{}, err
	}
	return timed(ctx, s, func(ctx context.Context) (int64, error) { return f(ctx, group, stream) })
}

func rawConsume(ctx context.Context, s *service) (result, error) {
	return consuming(ctx, s, "NORMAL", sendBody, func(ctx context.Context, _, stream string) (int64, error) {
		c, err := s.js.CreateConsumer(ctx, stream, jetstream.ConsumerConfig{
			Durable: "bench", AckPolicy: jetstream.AckExplicitPolicy, AckWait: 31 * time.Second, MaxAckPending: 10_000, Replicas: 3,
		})
		if err != nil {
			return 0, err
		}
		return load.Run(ctx, consumers, func(ctx context.Context, _ int) (int64, error) {
			got, err := c.Fetch(batch, jetstream.FetchMaxWait(time.Second))
			if err != nil {
				return 0, err
			}
			var n int64
			for m := range got.Messages() {
				if err := m.DoubleAck(ctx); err != nil {
					return n, err
				}
				n++
			}
			if n == 0 {
				return 0, load.ErrDone
			}
			return n, nil
		})
	})
}

func restConsume(ctx context.Context, s *service) (result, error) {
	return consuming(ctx, s, "NORMAL", sendBody, func(ctx context.Context, group, _ string) (int64, error) { return s.consumers(ctx, group, consumers) })
}

// restConsumeMany spreads the consumers over fifty queues.
func restConsumeMany(ctx context.Context, s *service) (result, error) {
	var groups []string
	for range 50 {
		queue, group, _, err := s.queue(ctx, "NORMAL")
		if err != nil {
			return result{}, err
		}
		defer s.remove(queue)
		if err := s.fill(ctx, queue, s.options.backlog/25, sendBody); err != nil {
			return result{}, err
		}
		groups = append(groups, group)
	}
	return timed(ctx, s, func(ctx context.Context) (int64, error) {
		return s.onLines(ctx, consumers, func(l *line) (int64, error) { return l.consume(groups[rand.IntN(len(groups))]) })
	})
}

// restKeyed has many consumers of a FIFO queue with a hundred group keys.
func restKeyed(ctx context.Context, s *service) (result, error) {
	return consuming(ctx, s, "FIFO", keyedBody, func(ctx context.Context, group, _ string) (int64, error) { return s.consumers(ctx, group, consumers) })
}

func restFIFO(ctx context.Context, s *service) (result, error) {
	return consuming(ctx, s, "FIFO", sendBody, func(ctx context.Context, group, _ string) (int64, error) { return s.consumers(ctx, group, 1) })
}

// onLines runs n workers, each on a connection of its own.
func (s *service) onLines(ctx context.Context, n int, f func(*line) (int64, error)) (int64, error) {
	lines, closeLines, err := s.lines(ctx, n)
	if err != nil {
		return 0, err
	}
	defer closeLines()
	return load.Run(ctx, n, func(_ context.Context, i int) (int64, error) { return f(lines[i]) })
}

// consumers take batches and acknowledge them.
func (s *service) consumers(ctx context.Context, group string, n int) (int64, error) {
	return s.onLines(ctx, n, func(l *line) (int64, error) { return l.consume(group) })
}

type delivery struct {
	Handler string `json:"handler"`
}

// consume takes one batch and acknowledges it.
func (l *line) consume(group string) (int64, error) {
	return l.consumeWith(group, "/messages?max_msgs=10&time_wait=1")
}

func (l *line) consumeWith(group, poll string) (int64, error) {
	got, err := l.call(http.MethodGet, group+poll, nil)
	if err != nil {
		return 0, err
	}
	const mark = `"handler":"`
	var n int64
	acks := []byte(`{"message":[`)
	for {
		at := bytes.Index(got, []byte(mark))
		if at < 0 {
			break
		}
		got = got[at+len(mark):]
		end := bytes.IndexByte(got, '"')
		if n > 0 {
			acks = append(acks, ',')
		}
		acks = append(acks, `{"handler":"`...)
		acks = append(acks, got[:end]...)
		acks = append(acks, `","status":"success"}`...)
		n++
	}
	if n == 0 {
		return 0, load.ErrDone
	}
	_, err = l.call(http.MethodPost, group+"/ack", append(acks, `]}`...))
	return n, err
}

// rawCursor does the least that a strict order needs: write a lease, read a batch, write the new
// position.
func rawCursor(ctx context.Context, s *service) (result, error) {
	return consuming(ctx, s, "FIFO", sendBody, func(ctx context.Context, _, stream string) (int64, error) {
		subject := "$KV.ctl.bench." + uuid.New().String()
		value := []byte(strings.Repeat("x", 200))
		var floor, rev uint64
		return load.Run(ctx, 1, func(ctx context.Context, _ int) (int64, error) {
			var last *nats.Msg
			sub, err := s.conn.SubscribeSync(s.conn.NewInbox())
			if err != nil {
				return 0, err
			}
			defer sub.Unsubscribe() //nolint:errcheck // the connection is closed at the end
			put := func() error {
				for {
					ack, err := s.js.PublishMsg(ctx, &nats.Msg{Subject: subject, Data: value}, jetstream.WithExpectLastSequencePerSubject(rev))
					if err == nil {
						rev = ack.Sequence
					}
					// The leader may have answered the write before, and still have it in work.
					if jsclient.Code(err) != jsclient.CodeWrongSequence2 {
						return err
					}
				}
			}
			if err := put(); err != nil {
				return 0, err
			}
			request := fmt.Appendf(nil, `{"seq":%d,"next_by_subj":">","batch":%d}`, floor+1, batch)
			if err := s.conn.PublishRequest("$JS.API.DIRECT.GET."+stream, sub.Subject, request); err != nil {
				return 0, err
			}
			var n int64
			for {
				m, err := sub.NextMsgWithContext(ctx)
				if err != nil {
					return 0, err
				}
				if m.Header.Get("Status") != "" {
					break
				}
				last = m
				n++
			}
			if last == nil {
				return 0, load.ErrDone
			}
			if _, err := fmt.Sscan(last.Header.Get("Nats-Sequence"), &floor); err != nil {
				return 0, err
			}
			return n, put()
		})
	})
}
