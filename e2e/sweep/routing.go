package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"

	"dms/e2e"
)

// The rows in this file end when the service has delivered all messages to queues or endpoints. Their size counts deliveries.

const subscribers = 10

var (
	posts       = yardstick{"direct POSTs", post(clients)}
	postsInTurn = yardstick{"direct POSTs, one at a time", post(1)}
)

func routingRows() []row {
	return []row{
		{"forward to a queue, REST", messages, batchSends, forward},
		{"webhook, REST", messages, posts, webhook("")},
		{"webhook on one FIFO key, REST", requests, postsInTurn, webhook(fifo)},
		{"publish to a queue, SNS", messages, batchSends, publishToQueues(1, "", false)},
		{"publish to ten queues, SNS", messages, batchSends, publishToQueues(subscribers, "", false)},
		{"publish with filter policies, SNS", messages, batchSends, publishToQueues(subscribers, `{"region":["eu"]}`, false)},
		{"publish to another project, SNS", messages, batchSends, publishToQueues(1, "", true)},
		{"publish to ten endpoints, SNS", messages, posts, publishToEndpoints},
	}
}

// An endpoint counts its requests, and passes on the tokens of SNS subscriptions.
type endpoint struct {
	url      string
	received atomic.Int64
	tokens   chan string
}

func (r *run) newEndpoint() *endpoint {
	e := &endpoint{tokens: make(chan string, subscribers)}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		switch body, err := io.ReadAll(req.Body); {
		case err != nil: // the service retries
		case req.Header.Get("X-Amz-Sns-Message-Type") == "SubscriptionConfirmation":
			select {
			case e.tokens <- first(body, "Token"):
			default:
			}
		default:
			e.received.Add(1)
		}
	}))
	context.AfterFunc(r.ctx, server.Close)
	e.url = server.URL
	return e
}

func (e *endpoint) has(n int) func() bool {
	return func() bool { return e.received.Load() >= int64(n) }
}

func post(clients int) job {
	return func(r *run, n int) func() {
		c := e2e.NewClient(r.newEndpoint().url, "", r.transport)
		return func() {
			r.each(n, clients, func(int) {
				a, err := c.Do(r.ctx, http.MethodPost, "/", text)
				r.body("POST", a, err)
			})
		}
	}
}

func webhook(settings string) job {
	return func(r *run, n int) func() {
		q, e := r.newQueue("q", settings), r.newEndpoint()
		hook := q.addGroup(fmt.Sprintf(`"name":"hook","position":{"to":"end"},"target":{"url":%q,"secret":"a secret for the benchmark"},
			"delivery":{"paused":true,"max_in_flight":%d}`, e.url, clients))
		q.fill(n, plain)
		return func() {
			r.rest(http.MethodPatch, q.path+"/groups/"+hook, `{"delivery":{"paused":false}}`, nil)
			r.await(e.has(n))
		}
	}
}

func forward(r *run, n int) func() {
	from, to := r.newQueue("from", ""), r.newQueue("to", "")
	from.addGroup(`"name":"copy","position":{"to":"end"},"target":{"queue_id":"` + to.id + `"}`)
	return func() {
		from.send(n, batch, clients, plain)
		r.await(func() bool { return to.figure("available_messages") >= n })
	}
}

func (r *run) newTopic() (arn string) { return element(r.sns("CreateTopic", "Name", "t"), "TopicArn") }

func (r *run) publish(topic string, n int) {
	r.each(batches(n, batch), clients, func(b int) {
		form := []string{"TopicArn", topic}
		for i := range part(n, batch, b) {
			entry := fmt.Sprint("PublishBatchRequestEntries.member.", i+1)
			attribute := entry + ".MessageAttributes.entry.1"
			form = append(form, entry+".Id", fmt.Sprint(i), entry+".Message", text,
				attribute+".Name", "region", attribute+".Value.DataType", "String", attribute+".Value.StringValue", "eu")
		}
		r.expect("published messages", count(r.sns("PublishBatch", form...), "<MessageId>"), part(n, batch, b))
	})
}

func publishToQueues(subscribers int, filterPolicy string, shared bool) job {
	return func(r *run, n int) func() {
		topic, owner, all := r.newTopic(), r, make([]sqsQueue, subscribers)
		if shared {
			owner = r.other()
		}
		for i := range all {
			q := owner.newSQSQueue(fmt.Sprint("q", i), "")
			if shared {
				r.sns("AddPermission", "TopicArn", topic, "Label", "share", "AWSAccountId.member.1", account(q.arn), "ActionName.member.1", "Subscribe")
				q.sqs("SetQueueAttributes", `"QueueUrl":%q,"Attributes":{"Policy":%q}`, q.url, fmt.Sprintf(allowTopic, q.arn, topic))
			}
			form := []string{"TopicArn", topic, "Protocol", "sqs", "Endpoint", q.arn}
			if filterPolicy != "" {
				form = append(form, "Attributes.entry.1.key", "FilterPolicy", "Attributes.entry.1.value", filterPolicy)
			}
			q.sns("Subscribe", form...)
			all[i] = q
		}
		deliver := func(n, before int) {
			r.publish(topic, n)
			for _, q := range all {
				r.await(q.holds(before + n))
			}
		}
		deliver(1, 0)
		return func() { deliver(n/subscribers, 1) }
	}
}

const allowTopic = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Action":"sqs:SendMessage",
"Resource":%q,"Condition":{"ArnEquals":{"aws:SourceArn":%q}}}]}`

func publishToEndpoints(r *run, n int) func() {
	topic, e := r.newTopic(), r.newEndpoint()
	for i := range subscribers {
		r.sns("Subscribe", "TopicArn", topic, "Protocol", "http", "Endpoint", fmt.Sprint(e.url, "/", i))
		select {
		case token := <-e.tokens:
			r.sns("ConfirmSubscription", "TopicArn", topic, "Token", token)
		case <-r.ctx.Done():
		}
	}
	r.publish(topic, 1)
	r.await(e.has(subscribers))
	return func() {
		r.publish(topic, n/subscribers)
		r.await(e.has(subscribers + n))
	}
}
