package workload

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/e2e/history"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// SQS requests. They use the SDK's signer but not its client, whose retries the history would not see.

type object = map[string]any

// sqsGroup names the one consumer group of an SQS queue in the history.
const sqsGroup = "sqs"

func (c *caller) sqsRequest(q *sqsQueue, action string, body object) request {
	if q.url != "" {
		body["QueueUrl"] = q.url
	}
	text, err := json.Marshal(body)
	if err != nil {
		c.w.complain("encode %s: %v", action, err)
	}
	return c.signedRequest(q, "sqs", text, http.Header{"X-Amz-Target": {"AmazonSQS." + action}, "Content-Type": {"application/x-amz-json-1.0"}})
}

func (c *caller) signedRequest(q *sqsQueue, service string, text []byte, header http.Header) request {
	return request{method: http.MethodPost, body: string(text), limit: c.w.plan.CallLimit, sign: func(req *http.Request) error {
		req.URL.Path, req.Header = "/", header.Clone()
		key := aws.Credentials{AccessKeyID: q.keyID, SecretAccessKey: q.secret}
		return v4.NewSigner().SignHTTP(req.Context(), key, req, fmt.Sprintf("%x", sha256.Sum256(text)), service, "local-1", time.Now())
	}}
}

// recordSQS makes and records a call, which only its own time limit ends. All requests are valid, so a 400 is a complaint.
func (c *caller) recordSQS(call history.Call, r request, parse func([]byte) ([]history.Item, error)) (ok bool) {
	out := c.record(context.Background(), call, r, parse)
	if out.status == http.StatusBadRequest && !strings.Contains(string(out.body), "Throttl") {
		c.w.complain("SQS %s on %s was rejected: %.300s", call.Op, call.Queue, out.body)
	}
	return out.status == http.StatusOK
}

// sqsBatch makes a batch request with one entry for each item of the call, and reports whether all succeeded. The outcome of
// a failed entry is recorded as unknown.
func (c *caller) sqsBatch(q *sqsQueue, action string, call history.Call, entries []object) (all bool) {
	for i, e := range entries {
		e["Id"] = strconv.Itoa(i)
	}
	c.recordSQS(call, c.sqsRequest(q, action, object{"Entries": entries}), func(body []byte) ([]history.Item, error) {
		var out struct {
			Successful []struct {
				Index     int `json:"Id,string"`
				MessageID string
			}
		}
		if err := json.Unmarshal(body, &out); err != nil {
			return nil, err
		}
		items := slices.Clone(call.Items)
		for _, e := range out.Successful {
			if e.Index < 0 || e.Index >= len(items) {
				return nil, fmt.Errorf("result for entry %d of %d", e.Index, len(items))
			}
			it := &items[e.Index]
			if it.Result, it.ID = history.OK, e.MessageID; it.Negative {
				it.Result = history.Fail
			}
		}
		all = len(out.Successful) == len(items)
		return items, nil
	})
	return all
}

func (c *caller) sendSQS(q *sqsQueue, batch []message) (stored bool) {
	call := history.Call{Op: history.Send, Queue: q.name}
	var entries []object
	for _, m := range batch {
		e := object{"MessageBody": string(m.text), "MessageGroupId": m.key}
		if q.fifo {
			e["MessageDeduplicationId"], call.Key = m.body.Nonce, batch[0].body.Nonce
		}
		entries, call.Items = append(entries, e), append(call.Items, m.item())
	}
	return c.sqsBatch(q, "SendMessageBatch", call, entries)
}

func (c *caller) receiveSQS(q *sqsQueue, p poll) (got []delivery, ok bool) {
	r := c.sqsRequest(q, "ReceiveMessage", object{
		"MaxNumberOfMessages": p.most, "WaitTimeSeconds": p.wait.Seconds(), "VisibilityTimeout": p.ackWait.Seconds(),
	})
	r.limit = p.wait + pollSlack
	call := history.Call{Op: history.Receive, Queue: q.name, Group: sqsGroup, AckWait: p.ackWait}
	ok = c.recordSQS(call, r, func(body []byte) (items []history.Item, err error) {
		var out struct {
			Messages []struct{ Body, ReceiptHandle string }
		}
		if err := json.Unmarshal(body, &out); err != nil {
			return nil, err
		}
		for _, m := range out.Messages {
			it := history.Item{Digest: history.DigestOf([]byte(m.Body), nil), Handle: history.HandleID(m.ReceiptHandle), Result: history.OK}
			if it.Body, err = history.Parse([]byte(m.Body)); err != nil {
				it.Corrupt = err.Error()
			}
			items, got = append(items, it), append(got, delivery{handle: m.ReceiptHandle, body: it.Body})
		}
		return items, nil
	})
	return got, ok
}

func (c *caller) deleteSQS(q *sqsQueue, got []delivery) {
	c.settleSQS(q, "DeleteMessageBatch", got, false)
}

func (c *caller) releaseSQS(q *sqsQueue, got []delivery) {
	c.settleSQS(q, "ChangeMessageVisibilityBatch", got, true)
}

func (c *caller) settleSQS(q *sqsQueue, action string, got []delivery, release bool) (all bool) {
	if len(got) == 0 {
		return true
	}
	call := history.Call{Op: history.Ack, Queue: q.name, Group: sqsGroup}
	var entries []object
	for _, d := range got {
		e := object{"ReceiptHandle": d.handle}
		if release {
			e["VisibilityTimeout"] = 0
		}
		entries, call.Items = append(entries, e), append(call.Items, history.Item{Handle: history.HandleID(d.handle), Negative: release})
	}
	return c.sqsBatch(q, action, call, entries)
}

// emptySQS reports whether the queue counts no visible and no in-flight messages.
func (c *caller) emptySQS(ctx context.Context, q *sqsQueue) bool {
	const visible, inFlight = "ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"
	out := c.insist(ctx, c.sqsRequest(q, "GetQueueAttributes", object{"AttributeNames": []string{visible, inFlight}}))
	var counts struct{ Attributes map[string]string }
	return json.Unmarshal(out.body, &counts) == nil && counts.Attributes[visible] == "0" && counts.Attributes[inFlight] == "0"
}
