package main

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"dms/tenancy/base/tick"
)

// The yardsticks for rows that move messages. Batches come from 16 clients, and bulk calls from one.
var (
	batchSends    = yardstick{"REST sends of 10", restSend("", batch, clients, plain)}
	singleSends   = yardstick{"REST sends of 1", restSend("", 1, clients, plain)}
	bulkSends     = yardstick{"REST bulk sends", restSend("", bulkSend, 1, plain)}
	batchReceives = yardstick{"REST receives of 10", restConsume("", batch, clients, plain)}
	bulkReceives  = yardstick{"REST bulk receives", restConsume("", bulkReceive, 1, plain)}
)

func messageRows() []row {
	const scheduled = `,"MessageAttributes":{"DMS.DeliverAt":{"DataType":"String","StringValue":%q}}`
	return []row{
		{"send FIFO, REST", messages, batchSends, restSend(fifo, batch, clients, ownKey)},
		{"send with tags, REST", messages, batchSends, restSend("", batch, clients, func(i int) string { return fmt.Sprintf(`,"tags":["t%d"]`, i%100) })},
		{"send with a byte limit, REST", messages, batchSends, restSend(`,"max_bytes":4000000000`, batch, clients, plain)},
		{"schedule, REST", messages, batchSends, restSend("", batch, clients, inTenDays)},
		{"send lines, REST", messages, bulkSends, sendLines},
		{"send batches, SQS", messages, batchSends, sqsSend("q", "", batch, "")},
		{"send singly, SQS", requests, singleSends, sqsSend("q", "", 1, "")},
		{"send FIFO, SQS", messages, batchSends, sqsSend("q.fifo", `"FifoQueue":"true"`, batch, "")},
		{"send under a policy, SQS", messages, batchSends, sqsSend("q", fmt.Sprintf(`"Policy":%q`, denyAnAddress), batch, "")},
		{"schedule, SQS", messages, batchSends, sqsSend("q", "", batch, fmt.Sprintf(scheduled, time.Now().AddDate(0, 1, 0).Format(time.RFC3339)))},
		{"send to another project, SQS", messages, batchSends, sendToAnotherProject},
		{"send lines, CLI", messages, bulkSends, cliSend},
		{"consume FIFO, REST", messages, batchReceives, restConsume(fifo, batch, clients, ownKey)},
		{"consume and free, REST", messages, batchReceives, restConsume(`,"keep":"until_consumed"`, batch, clients, plain)},
		{"consume with a filter, REST", messages, batchReceives, consumeFiltered},
		{"consume delayed messages, REST", messages, batchReceives, consumeDelayed},
		{"consume batches, SQS", messages, batchReceives, sqsConsume("q", "")},
		{"consume FIFO, SQS", messages, batchReceives, sqsConsume("q.fifo", `"FifoQueue":"true"`)},
		{"consume, CLI", messages, bulkReceives, cliConsume},
		{"cancel, REST", requests, singleSends, cancelScheduled},
		{"first message of new queues, REST", queues, singleSends, firstMessages},
	}
}

const denyAnAddress = `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"sqs:*","Resource":"*",
"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}}]}`

func restSend(settings string, size, clients int, s shape) job {
	return func(r *run, n int) func() {
		q := r.newQueue("q", settings)
		return func() { q.send(n, size, clients, s) }
	}
}

func restConsume(settings string, size, clients int, s shape) job {
	return func(r *run, n int) func() {
		q := r.newQueue("q", settings)
		q.fill(n, s)
		return func() { q.consume(n, size, clients, "success") }
	}
}

func sqsSend(name, attributes string, size int, members string) job {
	return func(r *run, n int) func() {
		q := r.newSQSQueue(name, attributes)
		return func() { q.send(n, size, members) }
	}
}

func sqsConsume(name, attributes string) job {
	return func(r *run, n int) func() {
		q := r.newSQSQueue(name, attributes)
		q.send(n, batch, "")
		return func() { q.consume(n, batch) }
	}
}

func sendLines(r *run, n int) func() {
	const size = 10_000
	q := r.newQueue("q", "")
	return func() {
		for i := range batches(n, size) {
			q.rest(http.MethodPost, q.path+"/bulk/lines", strings.Repeat(`"`+text+"\"\n", part(n, size, i)), nil)
		}
		q.expect("stored messages", q.figure("available_messages"), n)
	}
}

// account returns the account number in an ARN.
func account(arn string) string { return append(strings.Split(arn, ":"), make([]string, 4)...)[4] }

func sendToAnotherProject(r *run, n int) func() {
	q := r.other().newSQSQueue("q", "")
	q.sqs("AddPermission", `"QueueUrl":%q,"Label":"share","AWSAccountIds":[%q],"Actions":["SendMessage"]`, q.url, account(r.newSQSQueue("own", "").arn))
	q.run = r
	return func() { q.send(n, batch, "") }
}

func cliSend(r *run, n int) func() {
	q, input := r.newQueue("q", ""), lines(n)
	return func() {
		r.cli(input, "message", "send", "q")
		q.expect("stored messages", q.figure("available_messages"), n)
	}
}

func cliConsume(r *run, n int) func() {
	r.newQueue("q", "").fill(n, plain)
	return func() {
		r.expect("printed messages", count(r.cli("", "message", "consume", "q", "g", "--ack", "--raw", "--max", fmt.Sprint(n)), "\n"), n)
	}
}

func consumeFiltered(r *run, n int) func() {
	q := r.newQueue("q", "")
	q.rest(http.MethodPatch, q.group, `{"filter":"attributes.region == 'eu'"}`, nil)
	q.fill(n, withRegion)
	return func() { q.consume(n, batch, clients, "success") }
}

// consumeDelayed times messages that fall due together, behind one that is due much later.
func consumeDelayed(r *run, n int) func() {
	q := r.newQueue("q", "")
	q.fill(1, inTenDays)
	due := time.Now().Add(time.Second + time.Duration(n)*200*time.Microsecond)
	q.fill(n, func(int) string { return `,"deliver_at":"` + due.Format(time.RFC3339Nano) + `"` })
	tick.Sleep(r.ctx, time.Until(due))
	return func() { q.consume(n, batch, clients, "success") }
}

func cancelScheduled(r *run, n int) func() {
	q := r.newQueue("q", "")
	ids := q.fill(n, inTenDays)
	return func() {
		r.each(n, clients, func(i int) { r.rest(http.MethodDelete, q.path+"/delayed/"+ids[i], "", nil) })
	}
}

func firstMessages(r *run, n int) func() {
	ids := r.createQueues(n)
	return func() { r.each(n, clients, func(i int) { queue{run: r, path: "/queues/" + ids[i]}.fill(1, plain) }) }
}
