package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dms/cmd/dms/load"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
)

// sqsPairs are things that clients of the REST API and of SQS do alike.
func sqsPairs() []pair {
	return []pair{
		{"sqs send 10", 0.9, restSend(batch), onSQSQueue(sqsSend)},
		{"sqs consume", 0.9, restConsume, onSQSQueue(sqsConsume)},
		{"sqs cycle", 0.9, restCycle, onSQSQueue(sqsCycle)},
	}
}

func benchKey(p tenancy.Project) accesskey.Key {
	return accesskey.Key{ID: "BENCH", Secret: "benchbenchbenchbench", Project: p.ID, Roles: []tenancy.Role{tenancy.Manager}}
}

// sqsRequest returns a signed request of an SQS client. It can be repeated for some minutes.
func (s *service) sqsRequest(action string, body []byte) ([]byte, error) {
	head, err := s.signFor("sqs", http.Header{"Content-Type": {"application/x-amz-json-1.0"}, "X-Amz-Target": {"AmazonSQS." + action}}, body)
	return append(head, body...), err
}

// signFor returns the signed head of a request to an AWS API.
func (s *service) signFor(api string, header http.Header, body []byte) ([]byte, error) {
	r, err := http.NewRequest(http.MethodPost, "http://bench/", nil)
	if err != nil {
		return nil, err
	}
	r.Header = header
	key := benchKey(s.project)
	if err := accesskey.SignAmazon(r, body, key.ID, key.Secret, "local-1", api, time.Now()); err != nil {
		return nil, err
	}
	var head bytes.Buffer
	head.WriteString("POST / HTTP/1.1\r\nHost: bench\r\nContent-Length: " + strconv.Itoa(len(body)) + "\r\n")
	if err := r.Header.Write(&head); err != nil {
		return nil, err
	}
	head.WriteString("\r\n")
	return head.Bytes(), nil
}

// sqs does one request as an SQS client.
func (s *service) sqs(l *line, action string, body []byte) ([]byte, error) {
	request, err := s.sqsRequest(action, body)
	if err != nil {
		return nil, err
	}
	return l.exchange(action, request)
}

// sqsQueue makes a queue, and returns its URL.
func (s *service) sqsQueue(l *line) (url string, remove func(), err error) {
	var made struct{ QueueUrl string } //nolint:revive,staticcheck // as SQS has it
	answer, err := s.sqs(l, "CreateQueue", fmt.Appendf(nil, `{"QueueName":"bench-%s"}`, rand.Text()))
	if err == nil {
		err = json.Unmarshal(answer, &made)
	}
	return made.QueueUrl, func() { _, _ = s.sqs(l, "DeleteQueue", fmt.Appendf(nil, `{"QueueUrl":%q}`, made.QueueUrl)) }, err // it goes with the process, too
}

// onSQSQueue gives a measurement its connections and the URL of a new queue.
func onSQSQueue(measure func(ctx context.Context, s *service, lines []*line, url string) (result, error)) measurement {
	return func(ctx context.Context, s *service) (result, error) {
		lines, closeLines, err := s.lines(ctx, connections)
		if err != nil {
			return result{}, err
		}
		defer closeLines()
		url, remove, err := s.sqsQueue(lines[0])
		if err != nil {
			return result{}, err
		}
		defer remove()
		return measure(ctx, s, lines, url)
	}
}

func sqsBatch(url string) []byte {
	var entries []string
	for i := range batch {
		entries = append(entries, fmt.Sprintf(`{"Id":"%d","MessageBody":"%s"}`, i, kilobyte))
	}
	return fmt.Appendf(nil, `{"QueueUrl":%q,"Entries":[%s]}`, url, strings.Join(entries, ","))
}

// sqsSending has clients send batches to a queue until the context ends.
func (s *service) sqsSending(ctx context.Context, lines []*line, url string) (int64, error) {
	request, err := s.sqsRequest("SendMessageBatch", sqsBatch(url))
	if err != nil {
		return 0, err
	}
	return load.Run(ctx, len(lines), func(_ context.Context, i int) (int64, error) {
		_, err := lines[i].exchange("SendMessageBatch", request)
		return batch, err
	})
}

func sqsSend(ctx context.Context, s *service, lines []*line, url string) (result, error) {
	return timed(ctx, s, func(ctx context.Context) (int64, error) { return s.sqsSending(ctx, lines, url) })
}

func sqsConsume(ctx context.Context, s *service, lines []*line, url string) (result, error) {
	for stored := int64(0); stored < int64(s.options.backlog); {
		soon, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		n, err := s.sqsSending(soon, lines, url)
		cancel()
		if err != nil {
			return result{}, err
		}
		stored += n
	}
	body := fmt.Appendf(nil, `{"QueueUrl":%q,"MaxNumberOfMessages":10,"WaitTimeSeconds":1}`, url)
	receive, err := s.sqsRequest("ReceiveMessage", body)
	if err != nil {
		return result{}, err
	}
	return timed(ctx, s, func(ctx context.Context) (int64, error) {
		return load.Run(ctx, consumers, func(_ context.Context, i int) (int64, error) { return s.sqsReceive(lines[i], url, receive) })
	})
}

// sqsReceive takes one batch and deletes it.
func (s *service) sqsReceive(l *line, url string, receive []byte) (int64, error) {
	got, err := l.exchange("ReceiveMessage", receive)
	if err != nil {
		return 0, err
	}
	const mark = `"ReceiptHandle":"`
	n := 0
	entries := fmt.Appendf(nil, `{"QueueUrl":%q,"Entries":[`, url)
	for {
		at := bytes.Index(got, []byte(mark))
		if at < 0 {
			break
		}
		got = got[at+len(mark):]
		if n > 0 {
			entries = append(entries, ',')
		}
		entries = fmt.Appendf(entries, `{"Id":"%d","ReceiptHandle":"%s"}`, n, got[:bytes.IndexByte(got, '"')])
		n++
	}
	if n == 0 {
		return 0, load.ErrDone
	}
	_, err = s.sqs(l, "DeleteMessageBatch", append(entries, `]}`...))
	return int64(n), err
}
