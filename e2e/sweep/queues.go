package main

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"

	"dms/cmd/dms/load"
	"dms/e2e"
)

// This file has the steps that jobs share.

const (
	batch, bulkSend, bulkReceive = 10, 1000, 100

	// Members of a queue's settings.
	fifo        = `,"queue_mode":"FIFO"`
	deadLetters = `,"redrive_policy":"enable","max_consume_count":1`
)

var text = strings.Repeat("0123456789abcdef", 64)

// A shape returns the further members of message number i.
type shape func(i int) string

func plain(int) string      { return "" }
func ownKey(i int) string   { return fmt.Sprintf(`,"group_key":"k%d"`, i) }
func withRegion(int) string { return `,"attributes":{"region":"eu"}` }
func inTenDays(int) string  { return `,"delay_time":864000000` }
func lines(n int) string    { return strings.Repeat(text+"\n", n) }
func batches(n, of int) int { return (n + of - 1) / of }
func part(n, of, i int) int { return min(of, n-i*of) }

// A queue is a REST queue with the group g, which a first message has made ready.
type queue struct {
	*run
	id, path, groupID, group string
}

func (r *run) newQueue(name, settings string) queue {
	q := queue{run: r, id: first(r.rest(http.MethodPost, "/queues", `{"name":"`+name+`"`+settings+`}`, nil), "id")}
	q.path = "/queues/" + q.id
	q.groupID = q.addGroup(`"name":"g"`)
	q.group = q.path + "/groups/" + q.groupID
	q.fill(1, plain)
	q.consume(1, batch, 1, "success")
	return q
}

func (q queue) addGroup(members string) (id string) {
	return first(q.rest(http.MethodPost, q.path+"/groups", `{"groups":[{`+members+`}]}`, nil), "id")
}

// send sends n messages in requests of a size, and returns their IDs.
func (q queue) send(n, size, clients int, s shape) []string {
	route, ids := "/messages", make([]string, n)
	if size > batch {
		route = "/bulk/messages"
	}
	q.each(batches(n, size), clients, func(b int) {
		all := list(part(n, size, b), func(i int) string { return `{"body":"` + text + `"` + s(b*size+i) + `}` })
		response := q.rest(http.MethodPost, q.path+route, `{"return_id":true,"messages":[`+all+`]}`, nil)
		q.expect("stored messages", copy(ids[b*size:], e2e.Fields(response, "id")), part(n, size, b))
	})
	return ids
}

func (q queue) fill(n int, s shape) []string { return q.send(n, bulkSend, 2, s) }

// consume receives n messages, and settles them with a status.
func (q queue) consume(n, size, clients int, status string) {
	route := "/messages"
	if size > batch {
		route = "/bulk/messages"
	}
	q.drain(n, clients, func(poll *run) []string {
		return e2e.Fields(poll.rest(http.MethodGet, fmt.Sprint(q.group, route, "?time_wait=20&max_msgs=", size), "", nil), "handler")
	}, func(handles []string) {
		acks := list(len(handles), func(i int) string { return `{"handler":"` + handles[i] + `","status":"` + status + `"}` })
		q.expect("acknowledgements", number(first(q.rest(http.MethodPost, q.group+"/ack", `{"message":[`+acks+`]}`, nil), status)), len(handles))
	})
}

// drain receives and settles n messages. It then ends the polls that still wait.
func (r *run) drain(n, clients int, receive func(poll *run) (handles []string), settle func(handles []string)) {
	var settled atomic.Int64
	poll := *r
	poll.ctx, poll.fail = context.WithCancelCause(r.ctx)
	_, _ = load.Run(poll.ctx, clients, func(context.Context, int) (int64, error) {
		if handles := receive(&poll); len(handles) > 0 {
			if settle(handles); settled.Add(int64(len(handles))) >= int64(n) {
				poll.fail(load.ErrDone)
			}
		}
		return 0, nil
	})
	if err := context.Cause(poll.ctx); err != load.ErrDone {
		r.fail(err)
	}
}

// figure returns a counter of the group.
func (q queue) figure(name string) int {
	return number(first(q.rest(http.MethodGet, q.path+"/groups?include_deadletter=true", "", nil), name))
}

func number(text string) int {
	n, _ := strconv.Atoi(text) // a missing figure is 0, which no job waits for
	return n
}

// An sqsQueue is a queue that SQS clients use, and that a first message has made ready.
type sqsQueue struct {
	*run
	url, arn string
	isFIFO   bool
}

func (r *run) newSQSQueue(name, attributes string) sqsQueue {
	q := sqsQueue{run: r, isFIFO: strings.HasSuffix(name, ".fifo")}
	q.url = first(r.sqs("CreateQueue", `"QueueName":%q,"Attributes":{%s}`, name, attributes), "QueueUrl")
	q.arn = q.attribute("QueueArn")
	q.send(1, batch, "")
	q.consume(1, batch)
	return q
}

func (q sqsQueue) attribute(name string) string {
	return first(q.sqs("GetQueueAttributes", `"QueueUrl":%q,"AttributeNames":[%q]`, q.url, name), name)
}

func (q sqsQueue) holds(n int) func() bool {
	return func() bool { return number(q.attribute("ApproximateNumberOfMessages")) >= n }
}

// send sends n messages with further members. Those of a FIFO queue have a group each.
func (q sqsQueue) send(n, size int, members string) {
	q.each(batches(n, size), clients, func(b int) {
		message := func(i int) string {
			if q.isFIFO {
				return fmt.Sprintf(`"MessageBody":%q,"MessageGroupId":"%d","MessageDeduplicationId":"%d-%[2]d"`, text, b*size+i, n) + members
			}
			return `"MessageBody":"` + text + `"` + members
		}
		if size == 1 {
			q.sqs("SendMessage", `"QueueUrl":%q,%s`, q.url, message(0))
			return
		}
		entries := list(part(n, size, b), func(i int) string { return fmt.Sprintf(`{"Id":"%d",%s}`, i, message(i)) })
		q.expect("stored messages", count(q.sqs("SendMessageBatch", `"QueueUrl":%q,"Entries":[%s]`, q.url, entries), `"MessageId"`), part(n, size, b))
	})
}

func (q sqsQueue) consume(n, size int) { q.settle(n, size, "DeleteMessageBatch", "") }

// settle receives n messages, and passes them to a batch action.
func (q sqsQueue) settle(n, size int, action, members string) {
	q.drain(n, clients, func(poll *run) []string {
		return e2e.Fields(poll.sqs("ReceiveMessage", `"QueueUrl":%q,"MaxNumberOfMessages":%d,"WaitTimeSeconds":20`, q.url, size), "ReceiptHandle")
	}, func(handles []string) {
		entries := list(len(handles), func(i int) string { return fmt.Sprintf(`{"Id":"%d","ReceiptHandle":%q%s}`, i, handles[i], members) })
		q.expect("rejected entries", count(q.sqs(action, `"QueueUrl":%q,"Entries":[%s]`, q.url, entries), `"SenderFault"`), 0)
	})
}
