package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
	wire "dms/facade/api"
	"dms/tenancy"
)

func TestSchedulesAndQueueLimits(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	subtests := concurrently(t)
	defer subtests.wait()
	for name, test := range map[string]func(twoAPIs){
		"REST":        twoAPIs.testScheduleREST,
		"attributes":  twoAPIs.testScheduleAttributes,
		"max_bytes":   twoAPIs.testMaxBytes,
		"alarm quota": twoAPIs.testAlarmQuota,
	} {
		subtests.run(name, func(t *testing.T) {
			key := c.AccessKey(0)
			test(newTwoAPIs(t, c, key))
		})
	}
}

func (a twoAPIs) testScheduleREST() {
	queue, due := a.create("reminders"), time.Now().Add(360*24*time.Hour).Truncate(time.Second)
	id := a.sendForID(queue+"/messages", fmt.Sprintf(`{"body":"x","tags":["t"],"deliver_at":%q}`, due.Format(time.RFC3339)))
	a.equal("due", a.awaitLocation(queue, id, "delayed: pending").Due.Unix(), due.Unix())
	a.rest.Must(204, "DELETE", queue+"/delayed/"+id, "", nil)
	a.awaitLocation(queue, id, "cancelled: cancelled")

	id = a.sendForID(queue+"/messages", `{"body":"past","deliver_at":"2001-01-01T00:00:00+01:00"}`)
	a.equal("body", a.take("reminders").Body, "past")
	a.rest.Must(409, "DELETE", queue+"/delayed/"+id, "", nil)
	for _, invalid := range []string{`"deliver_at":"tomorrow"`, `"deliver_at":"2200-01-01T00:00:00Z"`, `"deliver_at":"2001-01-01T00:00:00Z","delay_time":1`} {
		a.rest.Must(400, "POST", queue+"/messages", `{"messages":[{"body":"x",`+invalid+`}]}`, nil)
	}
}

func (a twoAPIs) testScheduleAttributes() {
	queue := a.create("scheduled")
	a.create("scheduled.fifo")
	with := func(name, value string) map[string]any {
		return fieldsOf(name, fieldsOf("DataType", "String", "StringValue", value))
	}
	id := a.do("SendMessage", "QueueUrl", "scheduled", "MessageBody", "x", "MessageAttributes", with("DMS.Delay", "30d")).MessageID
	found := a.awaitLocation(queue, id, "delayed: pending")
	a.equal("days", time.Until(found.Due).Round(time.Hour), 30*24*time.Hour)
	a.equal("attributes", len(found.Message.Attributes), 0)
	a.rest.Must(204, "DELETE", queue+"/delayed/"+id, "", nil)
	a.equal("too late", a.try("SendMessage", "QueueUrl", "scheduled", "MessageBody", "x", "MessageAttributes", with("DMS.Delay", "400d")).Error != "", true)
	out := a.try("SendMessage", "QueueUrl", "scheduled.fifo", "MessageBody", "x", "MessageGroupId", "g", "MessageAttributes", with("DMS.Delay", "5"))
	a.equal(out.Message, strings.Contains(out.Message, "not valid for FIFO"), true)

	topic := a.topic("later")
	for _, name := range []string{"DMS.delay", "DMS.DeliveryAt", "dms.Delay"} {
		const entry = "MessageAttributes.entry.1."
		a.equal(name+" in SQS", a.try("SendMessage", "QueueUrl", "scheduled", "MessageBody", "x", "MessageAttributes", with(name, "5")).Error, "InvalidParameterValueException")
		published := a.snsResponse(a.snsRequest("Publish", "TopicArn", topic, "Message", "x", entry+"Name", name, entry+"Value.DataType", "String", entry+"Value.StringValue", "5"))
		a.equal(name+" in SNS", strings.Contains(published.Message, "reserved"), true)
		a.rest.Must(400, "POST", queue+"/messages", `{"messages": [{"body": "x", "attributes": {"`+name+`": "5"}}]}`, nil)
	}
	a.subscribeRaw(topic, "scheduled")
	publish := func(body string, due time.Time) string {
		const entry = "MessageAttributes.entry.1."
		return a.sns("Publish", "TopicArn", topic, "Message", body, entry+"Name", "DMS.DeliverAt", entry+"Value.DataType", "String", entry+"Value.StringValue", due.Format(time.RFC3339Nano)).MessageID
	}
	path := a.pathOf("topic:later")
	var due time.Time
	for delay, status := 5*time.Second, 0; status != 204; delay *= 2 { // on a busy machine, the message can be due before its cancellation
		due = time.Now().Add(delay)
		if status = a.rest.Do("DELETE", path+"/delayed/"+publish("cancelled", due), "", nil); status != 204 {
			a.equal("status of a late cancellation", status, 409)
			a.equal("body", a.take("scheduled").Body, "cancelled")
		}
	}
	publish("kept", due)
	a.equal("body", a.take("scheduled").Body, "kept")
	a.equal("early", time.Now().Before(due.Add(-time.Millisecond)), false)
}

func (a twoAPIs) testMaxBytes() {
	queue := a.create("bounded", "DMS.MaxBytes", "3000")
	limit := func(path string) int64 {
		var q wire.Queue
		a.rest.Must(200, "GET", path, "", &q)
		return q.MaxBytes
	}
	a.equal("limit", limit(queue), int64(3000))
	a.create("bounded", "DMS.MaxBytes", "3000")
	a.send("bounded", strings.Repeat("x", 2600)) // with its headers, above 90% of the limit
	out := a.try("SendMessage", "QueueUrl", "bounded", "MessageBody", strings.Repeat("x", 2000))
	a.equal(out.Message, out.Error, "OverLimit")
	a.rest.Must(200, "PATCH", queue, `{"max_bytes":9000}`, nil)
	a.equal("attribute", a.attribute("bounded", "DMS.MaxBytes"), "9000")
	a.set("bounded", "DMS.MaxBytes", "0")
	a.equal("no limit", limit(queue), int64(0))

	topic := a.topic("bounded", "DMS.MaxBytes", "5000")
	a.sns("SetTopicAttributes", "TopicArn", topic, "AttributeName", "DisplayName", "AttributeValue", "x")
	a.equal("topic", limit(a.pathOf("topic:bounded")), int64(5000))
	a.sns("SetTopicAttributes", "TopicArn", topic, "AttributeName", "DMS.MaxBytes", "AttributeValue", "")
	a.equal("topic without a limit", limit(a.pathOf("topic:bounded")), int64(0))

	for text, want := range map[string]int64{`"1MiB"`: 1 << 20, "4294967296": 4 << 30} {
		a.apply(`{"queues":[{"name":"defined","max_bytes":` + text + `}]}`)
		a.equal("defined", limit(a.pathOf("defined")), want)
	}
}

func (a twoAPIs) testAlarmQuota() {
	operator := nodetest.NewCaller(a.T, "", "", a.cluster.Token(a.T, a.key.Project, tenancy.Operator))
	operator.Base = a.cluster.URL(a.T, 0) + "/admin/v1"
	const alarm = `{"name":"a","metric":"available_messages","comparison":">","threshold":0}`
	operator.Must(200, "PATCH", "/projects/"+string(a.key.Project), `{"limits":{"alarms":1}}`, nil)
	a.rest.Must(201, "POST", "/alarms", alarm, nil)
	a.rest.Must(400, "POST", "/alarms", alarm, nil)
	operator.Must(200, "PATCH", "/projects/"+string(a.key.Project), `{"limits":{"alarms":2}}`, nil)
	a.rest.Must(201, "POST", "/alarms", alarm, nil)
}
