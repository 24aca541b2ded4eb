package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"

	"dms/cmd/dms/load"
)

// cycling measures clients that each send one message, receive one and delete it. finish does the last two steps, and
// returns load.ErrDone if no message arrived.
func cycling(ctx context.Context, s *service, lines []*line, send, finish func(*line) error) (result, error) {
	cycle := func(ctx context.Context, i int) (int64, error) {
		if err := send(lines[i]); err != nil {
			return 0, err
		}
		for ctx.Err() == nil {
			if err := finish(lines[i]); !errors.Is(err, load.ErrDone) {
				return 1, err
			}
		}
		return 0, ctx.Err()
	}
	if _, err := cycle(ctx, 0); err != nil { // the first receive creates the consumer
		return result{}, err
	}
	return closedLoop(ctx, s, len(lines), cycle)
}

func restCycle(ctx context.Context, s *service) (result, error) {
	lines, closeLines, err := s.lines(ctx, connections)
	if err != nil {
		return result{}, err
	}
	defer closeLines()
	queue, group, _, err := s.queue(ctx, "NORMAL")
	if err != nil {
		return result{}, err
	}
	defer s.remove(queue)
	body := sendBody(1)
	return cycling(ctx, s, lines, func(l *line) error {
		_, err := l.call(http.MethodPost, queue+"/messages", body)
		return err
	}, func(l *line) error {
		_, err := l.consumeWith(group, "/messages?max_msgs=1&time_wait=1")
		return err
	})
}

// sqsCycle signs the send and the receive once. Each delete has a body of its own, so the client signs it within the measurement.
func sqsCycle(ctx context.Context, s *service, lines []*line, url string) (result, error) {
	send, err := s.sqsRequest("SendMessage", fmt.Appendf(nil, `{"QueueUrl":%q,"MessageBody":"%s"}`, url, kilobyte))
	if err != nil {
		return result{}, err
	}
	receive, err := s.sqsRequest("ReceiveMessage", fmt.Appendf(nil, `{"QueueUrl":%q,"MaxNumberOfMessages":1,"WaitTimeSeconds":1}`, url))
	if err != nil {
		return result{}, err
	}
	return cycling(ctx, s, lines, func(l *line) error {
		_, err := l.exchange("SendMessage", send)
		return err
	}, func(l *line) error {
		got, err := l.exchange("ReceiveMessage", receive)
		if err != nil {
			return err
		}
		_, rest, found := bytes.Cut(got, []byte(`"ReceiptHandle":"`))
		if !found {
			return load.ErrDone
		}
		handle, _, _ := bytes.Cut(rest, []byte(`"`))
		_, err = s.sqs(l, "DeleteMessage", fmt.Appendf(nil, `{"QueueUrl":%q,"ReceiptHandle":"%s"}`, url, handle))
		return err
	})
}
