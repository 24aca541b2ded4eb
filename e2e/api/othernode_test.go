package api

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

// Each case makes a change through one node, after another node has cached the old state. That node must not answer the next
// request with a final error that the change has made false.
func TestAChangeThroughAnotherNodeCausesNoFalseError(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, func(c *config.Config) { c.Tenants.Limits.Stored = 16 << 20 })
	large := strings.Repeat("x", 2000)
	recreate := func(a twoAPIs, queue string, attributes ...any) {
		a.do("DeleteQueue", "QueueUrl", queue)
		a.create(queue, attributes...)
	}
	// fillTagSets sends as many messages as a queue may have tag combinations.
	fillTagSets := func(a twoAPIs, queue, fields string) {
		all := make([]string, 1000)
		for i := range all {
			all[i] = fmt.Sprintf(`{"body":"a","tags":["t%d"]%s}`, i, fields)
		}
		a.rest.Must(201, "POST", queue+"/bulk/messages", `{"messages":[`+strings.Join(all, ",")+`]}`, nil)
	}
	const newTag = `{"messages":[{"body":"a","tags":["new"]}]}`

	cases := concurrently(t)
	defer cases.wait()
	for name, run := range map[string]func(a, other twoAPIs){
		"raised message size": func(a, other twoAPIs) {
			a.create("q")
			for range 10 {
				a.set("q", "MaximumMessageSize", "1024")
				other.await("the error", func() any { return other.try("SendMessage", "QueueUrl", "q", "MessageBody", large).Error }, "InvalidParameterValueException")
				a.set("q", "MaximumMessageSize", "4096")
				other.send("q", large)
			}
		},
		"recreated queue, message size": func(a, other twoAPIs) {
			a.create("q", "MaximumMessageSize", "1024")
			other.send("q", "small")
			recreate(a, "q")
			other.send("q", large)
		},
		"recreated queue, batch": func(a, other twoAPIs) {
			a.create("q", "MaximumMessageSize", "1024")
			other.send("q", "small")
			recreate(a, "q")
			other.equal("rejected entries", len(other.do("SendMessageBatch", "QueueUrl", "q", "Entries", []any{fieldsOf("Id", "1", "MessageBody", large)}).Failed), 0)
		},
		"recreated queue, deduplication": func(a, other twoAPIs) {
			a.do("CreateQueue", "QueueName", "q.fifo", "Attributes", fieldsOf("FifoQueue", "true"))
			other.do("SendMessage", "QueueUrl", "q.fifo", "MessageBody", "a", "MessageGroupId", "g", "MessageDeduplicationId", "1")
			recreate(a, "q.fifo")
			other.send("q.fifo", "b")
		},
		"recreated queue, receipt handle": func(a, other twoAPIs) {
			a.create("q")
			other.send("q", "old")
			other.take("q")
			recreate(a, "q")
			a.send("q", "new")
			other.do("DeleteMessage", "QueueUrl", "q", "ReceiptHandle", a.receive("q").ReceiptHandle)
		},
		"recreated queue, restricted key": func(a, other twoAPIs) {
			a.create("q")
			other.send("q", "old")
			recreate(a, "q")
			other.granted("q produce").send("q", "new")
		},
		"recreated topic, message size": func(a, other twoAPIs) {
			arn := a.topic("t", "MaximumMessageSize", "1024")
			other.sns("Publish", "TopicArn", arn, "Message", "small")
			a.sns("DeleteTopic", "TopicArn", arn)
			other.sns("Publish", "TopicArn", a.topic("t"), "Message", large)
		},
		"recreated topic, restricted key": func(a, other twoAPIs) {
			arn := a.topic("t")
			other.sns("Publish", "TopicArn", arn, "Message", "old")
			a.sns("DeleteTopic", "TopicArn", arn)
			a.topic("t")
			other.granted("topic:t produce").sns("Publish", "TopicArn", arn, "Message", "new")
		},
		"new queue, topic, group and key": func(a, other twoAPIs) {
			other.equal("the error", other.try("SendMessage", "QueueUrl", "q", "MessageBody", "a").Error, "QueueDoesNotExist")
			queue := a.create("q")
			other.send("q", "a")
			other.rest.Must(200, "GET", queue+"/groups/"+a.addGroup(queue, `"name":"g"`)+"/messages?time_wait=1", "", nil)
			other.sns("Publish", "TopicArn", a.topic("t"), "Message", "a")
			other.key = a.granted("q produce").key
			other.send("q", "b")
		},
		"added permission": func(a, other twoAPIs) {
			a.create("first")
			other.key = a.granted("first produce").key
			for i := range 3 {
				name := fmt.Sprint("q", i)
				grant := fmt.Sprintf(`{"queues":[{"queue_id":%q,"permissions":["produce"]}]}`, path.Base(a.create(name)))
				other.try("SendMessage", "QueueUrl", "first", "MessageBody", "a")
				a.rest.Must(200, "PATCH", "/access-keys/"+other.key.ID, grant, nil)
				other.send(name, "a")
			}
		},
		"new project": func(a, _ twoAPIs) {
			for range 3 {
				var p struct{ ID tenancy.ProjectID }
				operatorOf(a.T, c).Must(201, "POST", "/projects", `{}`, &p)
				operator := operatorOf(a.T, c)
				operator.Base = strings.Replace(operator.Base, c.URL(a.T, 0), c.URL(a.T, 1), 1)
				operator.Must(200, "GET", "/projects/"+string(p.ID), "", nil)
			}
		},
		"tag combinations of delayed messages that are gone": func(a, other twoAPIs) {
			queue := a.create("q")
			fillTagSets(a, queue, `,"delay_time":1000`)
			other.rest.Must(400, "POST", queue+"/messages", newTag, nil)
			a.await("the delayed messages", func() any { return a.attribute("q", "ApproximateNumberOfMessagesDelayed") }, "0")
			a.rest.Must(200, "POST", queue+"/purge", `{"source":"queue"}`, nil)
			other.rest.Must(201, "POST", queue+"/messages", newTag, nil)
			other.rest.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"a","tags":["later"],"delay_time":1000}]}`, nil)
		},
		"tag combinations of consumed messages": func(a, other twoAPIs) {
			var made nodetest.Created
			a.rest.Must(201, "POST", "/queues", `{"name":"q","keep":"until_consumed"}`, &made)
			queue := "/queues/" + made.ID
			group := queue + "/groups/" + a.addGroup(queue, `"name":"g"`)
			fillTagSets(a, queue, "")
			other.rest.Must(400, "POST", queue+"/messages", newTag, nil)
			for left := 1000; left > 0; {
				var got []struct{ Handler string }
				a.rest.Must(200, "GET", group+"/bulk/messages", "", &got)
				var acks []string
				for _, m := range got {
					acks = append(acks, `{"handler":"`+m.Handler+`","status":"success"}`)
				}
				if left -= len(got); len(got) > 0 {
					a.rest.Must(200, "POST", group+"/ack", `{"message":[`+strings.Join(acks, ",")+`]}`, nil)
				}
			}
			other.equal("a final error", other.attemptPost(queue+"/messages", newTag) == overLimit, false)
		},
	} {
		cases.run(name, func(t *testing.T) {
			nodes := newLimitedProject(t, c, "")
			nodes[1].awsNode = 1
			run(nodes[0], nodes[1])
		})
	}
}
