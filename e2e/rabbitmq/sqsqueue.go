package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"dms/tenancy/auth/accesskey"
)

// sqsQueue is an SQS queue of DMS. Its consumers use the SQS API, and its producers the REST API.
type sqsQueue struct {
	*dmsQueue
	url string
}

func (c dmsCluster) sqsCaller(ctx context.Context, node int, action string) *caller {
	header := http.Header{"Content-Type": {"application/x-amz-json-1.0"}, "X-Amz-Target": {"AmazonSQS." + action}}
	return &caller{ctx: ctx, base: "http://" + c.Nodes[node%nodes].Address, header: header, sign: func(r *http.Request, body []byte) error {
		return accesskey.SignAmazon(r, body, c.Projects[0].Key, accesskey.Secret(c.Secret), "local-1", "sqs", time.Now())
	}}
}

func (c dmsCluster) createSQSQueue(ctx context.Context, node int, name string) (queue, error) {
	response, err := c.sqsCaller(ctx, node, "CreateQueue").call(http.MethodPost, "/", fmt.Appendf(nil, `{"QueueName":%q}`, name))
	if err != nil {
		return nil, err
	}
	var created struct{ QueueURL string }
	var found struct{ Queues [1]struct{ ID string } }
	err = errors.Join(json.Unmarshal(response, &created), c.Do(ctx, node%nodes, 0, http.MethodGet, c.queuesPath()+"?name="+name, "", http.StatusOK, &found))
	return sqsQueue{&dmsQueue{dmsCluster: c, path: c.queuesPath() + "/" + found.Queues[0].ID}, created.QueueURL}, err
}

func (sqsQueue) rewind(context.Context) error { return errors.ErrUnsupported }

func (q sqsQueue) consumer(ctx context.Context, node, _, batch int, received checkBody) (step, error) {
	receive, remove := q.sqsCaller(ctx, node, "ReceiveMessage"), q.sqsCaller(ctx, node, "DeleteMessageBatch")
	poll := fmt.Appendf(nil, `{"QueueUrl":%q,"MaxNumberOfMessages":%d,"WaitTimeSeconds":20}`, q.url, batch)
	var request []byte
	return func() (n int, err error) {
		response, err := receive.call(http.MethodPost, "/", poll)
		if err != nil {
			return 0, err
		}
		request = fmt.Appendf(request[:0], `{"QueueUrl":%q,"Entries":[`, q.url)
		for handle := range stringFields(response, "ReceiptHandle") {
			request = fmt.Appendf(request, `{"Id":"%d","ReceiptHandle":"%s"},`, n, handle)
			n++
		}
		if err := checkBodies(response, "Body", n, received); err != nil || n == 0 {
			return 0, err
		}
		request = closeList(request)
		response, err = remove.call(http.MethodPost, "/", request)
		if err == nil && (bytes.Count(response, []byte(`"Id"`)) != n || bytes.Contains(response, []byte(`"SenderFault"`))) {
			err = fmt.Errorf("a deletion was rejected: %.300s", response)
		}
		return n, err
	}, nil
}
