package incidents

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/facade/service/sqsqueue"
	"dms/tenancy/base/tick"
)

// queue is a queue or topic with one consumer group, and the clients that use it until the test ends.
type queue struct {
	project
	t               *testing.T
	name, id, group string
	isSQS           bool   // its clients use SQS instead of REST
	topic           string // the ARN, if it is a topic
}

type message struct{ body, handle string }

func (q *queue) createREST(settings api.QueueChange, group api.GroupChange) {
	var err error
	q.id, err = q.CreateQueue(q.t.Context(), api.NewQueue{Name: q.name, QueueChange: settings})
	check(q.t, err)
	q.group, err = q.CreateGroup(q.t.Context(), q.id, api.NewGroup{Name: "workers", GroupChange: group})
	check(q.t, err)
}

func (q *queue) createSQS(attributes object) {
	_, err := q.sqs(q.t.Context(), "CreateQueue", object{"QueueName": q.name, "Attributes": attributes})
	check(q.t, err)
	q.isSQS = true
	q.find(q.name)
}

// create makes a standard queue without dead letters, for the protocol that isSQS selects.
func (q *queue) create() {
	if q.isSQS {
		q.createSQS(object{})
	} else {
		q.createREST(api.QueueChange{}, api.GroupChange{})
	}
}

func (q *queue) createTopic() {
	var err error
	q.topic, err = q.sns(q.t.Context(), "CreateTopic", "Name", q.name)
	check(q.t, err)
}

// find sets the IDs of a queue that SQS or SNS has created, and of its group.
func (q *queue) find(name string) {
	found, err := q.QueuesNamed(q.t.Context(), name)
	if check(q.t, err); len(found) != 1 {
		q.t.Fatalf("%d queues are named %s", len(found), name)
	}
	q.id = found[0].ID
	groups, err := q.Groups(q.t.Context(), q.id)
	if check(q.t, err); len(groups) != 1 {
		q.t.Fatalf("%s has %d groups", name, len(groups))
	}
	q.group = groups[0].ID
}

func (q *queue) arn() string { return sqsqueue.ARN(region, q.account(), q.name) }

func (q *queue) groupPath() string { return "/queues/" + q.id + "/groups/" + q.group }

func (q *queue) setDelivery(policy api.DeliveryChange) {
	check(q.t, q.UpdateGroup(q.t.Context(), q.id, q.group, api.GroupChange{Delivery: api.Set(policy)}))
}

// send gives the message of a FIFO queue its body as the group key.
func (q *queue) send(ctx context.Context, body string) (err error) {
	switch {
	case q.topic != "":
		_, err = q.sns(ctx, "Publish", "TopicArn", q.topic, "Message", body)
	case q.isSQS:
		fields := object{"QueueUrl": q.name, "MessageBody": body}
		if strings.HasSuffix(q.name, ".fifo") {
			fields["MessageGroupId"], fields["MessageDeduplicationId"] = body, fmt.Sprint(time.Now().UnixNano())
		}
		_, err = q.sqs(ctx, "SendMessage", fields)
	default:
		_, err = q.Send(ctx, q.id, client.Message{Body: body})
	}
	return err
}

func (q *queue) receive(ctx context.Context, most int, timeout time.Duration) (all []message, err error) {
	if q.isSQS {
		got, err := q.sqs(ctx, "ReceiveMessage", object{"QueueUrl": q.name, "MaxNumberOfMessages": most, "WaitTimeSeconds": 5, "VisibilityTimeout": timeout.Seconds()})
		for _, m := range got.Messages {
			all = append(all, message{m.Body, m.ReceiptHandle})
		}
		return all, err
	}
	got, err := q.Consume(ctx, q.id, q.group, client.Consume{Max: most, Wait: 5 * time.Second, AckWait: timeout})
	for _, d := range got {
		all = append(all, message{strings.Trim(string(d.Message.Body), `"`), d.Handler})
	}
	return all, err
}

func (q *queue) acknowledge(ctx context.Context, m message) (err error) {
	if q.isSQS {
		_, err = q.sqs(ctx, "DeleteMessage", object{"QueueUrl": q.name, "ReceiptHandle": m.handle})
	} else {
		_, err = q.Acknowledge(ctx, q.id, q.group, false, api.Acks{Entries: []api.Ack{{Handler: m.handle}}})
	}
	return err
}

// extend changes a message's visibility timeout, and renews its handle.
func (q *queue) extend(ctx context.Context, m *message, timeout time.Duration) error {
	if q.isSQS {
		_, err := q.sqs(ctx, "ChangeMessageVisibility", object{"QueueUrl": q.name, "ReceiptHandle": m.handle, "VisibilityTimeout": timeout.Seconds()})
		return err
	}
	var out api.Extensions
	err := q.Call(ctx, "POST", q.groupPath()+"/extend", api.Extensions{Entries: []api.Extension{{Handler: m.handle, AckWait: int(timeout.Seconds())}}}, &out)
	if err == nil {
		m.handle = out.Entries[0].Handler
	}
	return err
}

// repeat runs a step with pauses until the test ends. Like a real client, it goes on after an error.
func (q *queue) repeat(pause time.Duration, step func(context.Context) error) {
	var running sync.WaitGroup
	q.t.Cleanup(running.Wait)
	running.Go(func() {
		ctx, failing := q.t.Context(), false
		for ok := true; ok; ok = tick.Sleep(ctx, pause) {
			err := step(ctx)
			if err != nil && !failing && ctx.Err() == nil {
				q.t.Logf("%s: %v", q.name, err)
			}
			failing = err != nil
		}
	})
}

// produce sends up to two messages a second.
func (q *queue) produce() {
	q.repeat(500*time.Millisecond, func(ctx context.Context) error { return q.send(ctx, "good") })
}

// consume acknowledges the messages that succeed, and lets the others time out.
func (q *queue) consume(timeout time.Duration, succeeds func(message) bool) {
	q.repeat(100*time.Millisecond, func(ctx context.Context) error {
		got, err := q.receive(ctx, 10, timeout)
		for _, m := range got {
			if err == nil && succeeds(m) {
				err = q.acknowledge(ctx, m)
			}
		}
		return err
	})
}

// work runs a healthy consumer.
func (q *queue) work() { q.consume(10*time.Second, func(message) bool { return true }) }

// take receives one message with a timeout of an hour.
func (q *queue) take() message {
	var got []message
	await(q.t, "a message", func() (state string, ok bool) {
		var err error
		got, err = q.receive(q.t.Context(), 1, time.Hour)
		return fmt.Sprint(err), len(got) > 0
	})
	return got[0]
}

// health returns the zero value while the group's statistics are unavailable.
func (q *queue) health() api.GroupStats {
	var report api.Health
	if err := q.Call(q.t.Context(), "GET", "/health?queue_id="+q.id, nil, &report); err != nil || len(report.Groups) == 0 {
		return api.GroupStats{}
	}
	return report.Groups[0]
}

// metric returns the latest stored value of one of the group's metrics, or -1.
func (q *queue) metric(id string) float64 {
	var data api.MetricData
	from := time.Now().Add(-time.Minute).UnixMilli()
	check(q.t, q.Call(q.t.Context(), "GET", fmt.Sprintf("/metrics?metric=%s&queue=%s&step=1&from=%d", id, q.id, from), nil, &data))
	latest := -1.0
	for _, series := range data.Series {
		for _, p := range series.Points {
			latest = api.ValueOr(p.Value, latest)
		}
	}
	return latest
}

func jsonOf(v any) string {
	text, _ := json.Marshal(v) // only values of the API are passed
	return string(text)
}
