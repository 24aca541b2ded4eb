package main

import (
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dms/cmd/dms/load"
	"dms/tenancy/base/tick"
)

const subscribers = 10

// snsPairs compare publishing with SQS sends. The fan-out row counts the copies in the queues.
func snsPairs() []pair {
	return []pair{
		{"sns publish 10", 0.9, onSQSQueue(sqsSend), snsPublish},
		{"sns fan-out", 1, fanOut(sendToEach), fanOut(publishToAll)},
	}
}

func (s *service) snsRequest(action string, form url.Values) ([]byte, error) {
	body := []byte("Version=2010-03-31&Action=" + action + "&" + form.Encode())
	head, err := s.signFor("sns", http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, body)
	return append(head, body...), err
}

func (s *service) sns(l *line, action string, form url.Values) ([]byte, error) {
	request, err := s.snsRequest(action, form)
	if err != nil {
		return nil, err
	}
	return l.exchange(action, request)
}

// A distributor returns the requests that put one batch into every queue, and a function that removes what it has created.
type distributor func(s *service, l *line, queueURLs []string) (requests [][]byte, remove func(), err error)

func sendToEach(s *service, _ *line, queueURLs []string) (requests [][]byte, remove func(), err error) {
	for _, queue := range queueURLs {
		request, err := s.sqsRequest("SendMessageBatch", sqsBatch(queue))
		if err != nil {
			return nil, nil, err
		}
		requests = append(requests, request)
	}
	return requests, func() {}, nil
}

// publishToAll uses raw delivery, so that the queues store the same bytes as with sendToEach.
func publishToAll(s *service, l *line, queueURLs []string) (requests [][]byte, remove func(), err error) {
	var topic struct {
		ARN string `xml:"CreateTopicResult>TopicArn"`
	}
	response, err := s.sns(l, "CreateTopic", url.Values{"Name": {fmt.Sprint("bench-", time.Now().UnixNano())}})
	if err == nil {
		err = xml.Unmarshal(response, &topic)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, queue := range queueURLs {
		endpoint := "arn:aws:sqs:local-1:" + strings.Split(topic.ARN, ":")[4] + ":" + path.Base(queue)
		if _, err := s.sns(l, "Subscribe", url.Values{
			"TopicArn": {topic.ARN}, "Protocol": {"sqs"}, "Endpoint": {endpoint},
			"Attributes.entry.1.key": {"RawMessageDelivery"}, "Attributes.entry.1.value": {"true"},
		}); err != nil {
			return nil, nil, err
		}
	}
	form := url.Values{"TopicArn": {topic.ARN}}
	for i := range batch {
		entry := fmt.Sprint("PublishBatchRequestEntries.member.", i+1)
		form.Set(entry+".Id", fmt.Sprint(i))
		form.Set(entry+".Message", kilobyte)
	}
	request, err := s.snsRequest("PublishBatch", form)
	remove = func() { _, _ = s.sns(l, "DeleteTopic", url.Values{"TopicArn": {topic.ARN}}) } // it ends with the process anyway
	return [][]byte{request}, remove, err
}

func snsPublish(ctx context.Context, s *service) (result, error) {
	lines, closeLines, err := s.lines(ctx, connections)
	if err != nil {
		return result{}, err
	}
	defer closeLines()
	requests, remove, err := publishToAll(s, lines[0], nil)
	if err != nil {
		return result{}, err
	}
	defer remove()
	return timed(ctx, s, func(ctx context.Context) (int64, error) {
		return load.Run(ctx, len(lines), func(_ context.Context, i int) (int64, error) {
			_, err := lines[i].exchange("PublishBatch", requests[0])
			return batch, err
		})
	})
}

// fanOut measures a fixed number of copies, from the first request until all are stored.
func fanOut(distribute distributor) measurement {
	return func(ctx context.Context, s *service) (result, error) {
		lines, closeLines, err := s.lines(ctx, connections)
		if err != nil {
			return result{}, err
		}
		defer closeLines()
		var queues []string
		for range subscribers {
			queue, remove, err := s.sqsQueue(lines[0])
			if err != nil {
				return result{}, err
			}
			defer remove()
			queues = append(queues, queue)
		}
		requests, remove, err := distribute(s, lines[0], queues)
		if err != nil {
			return result{}, err
		}
		defer remove()
		if err := s.fillTopic(ctx, lines, requests, queues, batch); err != nil { // creates the streams before the measurement
			return result{}, err
		}
		batches := int64(s.options.backlog / subscribers / batch)
		return s.measure(func() (int64, error) {
			return batches * batch * subscribers, s.fillTopic(ctx, lines, slices.Repeat(requests, int(batches)), queues, (batches+1)*batch)
		})
	}
}

// fillTopic sends each request once, and waits until every queue holds want messages.
func (s *service) fillTopic(ctx context.Context, lines []*line, requests [][]byte, queueURLs []string, want int64) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	var claimed atomic.Int64
	if _, err := load.Run(ctx, len(lines), func(_ context.Context, worker int) (int64, error) {
		i := int(claimed.Add(1)) - 1
		if i >= len(requests) {
			return 0, load.ErrDone
		}
		_, err := lines[worker].exchange("fan-out", requests[i])
		return 0, err
	}); err != nil {
		return err
	}
	for _, queue := range queueURLs {
		ref, err := s.nodes[0].broker.QueueNamed(ctx, s.project.ID, path.Base(queue), false)
		if err != nil {
			return err
		}
		for {
			q, err := s.nodes[0].broker.Queue(ctx, ref)
			if err != nil {
				return err
			}
			if q.Messages >= want {
				break
			}
			if !tick.Sleep(ctx, 10*time.Millisecond) {
				return fmt.Errorf("%s has %d of %d messages: %w", q.Name, q.Messages, want, ctx.Err())
			}
		}
	}
	return nil
}
