package api

import (
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/facade/api"
)

func TestNamesInPaths(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, func(c *config.Config) { c.Limits.FailuresPerSecond, c.Tenants.Limits.GroupsPerQueue = 0, 10 })
	subtests := concurrently(t)
	defer subtests.wait()
	for name, test := range map[string]func([]twoAPIs){
		"every route decides as for an ID": testEveryRouteByName,
		"a recreated queue or group":       testRecreatedNames,
		"names of every form":              testNameForms,
		"an SDK cancels a delayed message": testCancelThroughSQS,
	} {
		subtests.run(name, func(t *testing.T) { test(newLimitedProject(t, c, `"stored_bytes":16777216`)) })
	}
}

// response returns the status and the body of a REST request, without the request ID.
func (a twoAPIs) response(method, path, body string, header ...string) string {
	a.Helper()
	r, err := http.NewRequestWithContext(a.Context(), method, a.rest.Base+path, strings.NewReader(body))
	a.check(err)
	for pair := range slices.Chunk(append(header, "X-Auth-Token", a.rest.Token), 2) {
		r.Header.Set(pair[0], pair[1])
	}
	response, err := a.rest.Client.Do(r)
	a.check(err)
	defer response.Body.Close()
	raw, err := io.ReadAll(response.Body)
	a.check(err)
	text, _, _ := strings.Cut(string(raw), `,"request_id"`)
	return fmt.Sprint(response.StatusCode, " ", text)
}

// consumeOne returns the next delivery of a group's path.
func (a twoAPIs) consumeOne(group string) api.Delivery {
	a.Helper()
	var got []api.Delivery
	a.rest.Must(200, "GET", group+"/messages?max_msgs=1&time_wait=20&include=meta", "", &got)
	a.equal("deliveries", len(got), 1)
	return got[0]
}

func ackWith(d api.Delivery, fields string) string {
	return fmt.Sprintf(`{"message":[{"handler":%q%s}]}`, d.Handler, fields)
}

// The table of a scoped key's calls must hold with names in the paths.
func testEveryRouteByName(nodes []twoAPIs) {
	g := newGate(nodes[0])
	g.names = strings.NewReplacer(g.expand("queues/$topicID"), "queues/topic:news", g.variables["topicID"], "news", g.variables["readableID"], "readable",
		g.variables["secret"], "secret", g.variables["mine"], "mine", g.variables["feeding"], "feeding",
		g.variables["workers"], "workers", g.variables["filtered"], "filtered", g.variables["forwarding"], "forwarding")
	for _, c := range slices.Concat(gateCalls, destructiveGateCalls) {
		g.call(c)
	}
}

func testRecreatedNames(nodes []twoAPIs) {
	admin, producer, consumer, acknowledger := nodes[0], nodes[1], nodes[2], nodes[1]
	const queue, group = "/queues/logs", "/queues/logs/groups/indexer"
	deliver := func(body string) {
		producer.rest.Must(201, "POST", queue+"/bulk/lines", body, nil)
		d := consumer.consumeOne(group)
		consumer.equal("body", string(d.Message.Body), `"`+body+`"`)
		acknowledger.contains("acknowledgement", acknowledger.response("POST", group+"/ack", ackWith(d, "")), `"success":1`)
	}
	for i := range 3 {
		admin.rest.Must(201, "POST", "/queues", `{"name":"logs"}`, nil)
		admin.addGroup(queue, `"name":"indexer"`)
		deliver(fmt.Sprint("queue ", i))
		admin.rest.Must(204, "DELETE", group, "", nil)
		id := admin.addGroup(queue, `"name":"indexer","position":{"to":"end"}`)
		deliver(fmt.Sprint("group ", i))
		admin.rest.Must(200, "PATCH", group, `{"filter":"true"}`, nil)
		admin.contains("the audit trail", admin.body("/audit"), fmt.Sprintf(`"queue":%q,"groups":[%q]`, path.Base(admin.pathOf("logs")), id))
		admin.rest.Must(204, "DELETE", queue, "", nil)
	}
	producer.contains("a deleted queue", producer.response("POST", queue+"/messages", oneToSend), `404 {"error_code":"DMS.10240401","error_msg":"queue \"logs\" does not exist"`)
}

func testNameForms(nodes []twoAPIs) {
	a := nodes[0]
	first := path.Base(a.create("first"))
	for _, name := range []string{"delete", "tags", "resource_instances", "a.fifo", strings.ToUpper(first)} {
		a.create(name)
		a.contains(name, a.body("/queues/"+name), `"name":"`+name+`"`)
		a.rest.Must(200, "GET", "/queue/"+name+"/tags", "", nil)
	}
	namesake := path.Base(a.create(first))
	a.contains("an ID that is also a name", a.body("/queues/"+first), `"name":"first"`)
	a.rest.Must(204, "DELETE", "/queues/first", "", nil)
	a.rest.Must(404, "DELETE", "/queues/"+first, "", nil)
	a.contains("its ARN", a.body("/queues/"+a.arnOf(first)), `"id":"`+namesake+`"`)

	a.create("events")
	a.subscribeRaw(a.topic("events"), "events")
	for _, topic := range []string{"/topics/events", "/topics/topic:events", "/queues/topic:events"} {
		a.contains(topic, a.body(topic), path.Base(a.pathOf("topic:events")))
	}
	a.contains("a missing group", a.response("DELETE", "/queues/events/groups/none", ""), `consumer group \"none\" does not exist`)
	a.rest.Must(204, "DELETE", "/topics/events/subscriptions/events", "", nil)

	a.rest = a.granted("events produce").withToken()
	hidden := a.response("POST", "/queues/tags/messages", oneToSend)
	a.equal("a hidden queue", strings.ReplaceAll(hidden, "tags", "none"), a.response("POST", "/queues/none/messages", oneToSend))
	a.rest.Must(201, "POST", "/queues/events/messages", oneToSend, nil)
}

// schedule sends a message that is due in an hour, and returns the receipt handle that cancels it.
func (a twoAPIs) schedule(queue string) string {
	a.Helper()
	delay := map[string]any{"DMS.Delay": map[string]string{"DataType": "String", "StringValue": "1h"}}
	return "DMS.Cancel:" + a.do("SendMessage", "QueueUrl", queue, "MessageBody", "later", "MessageAttributes", delay).MessageID
}

func testCancelThroughSQS(nodes []twoAPIs) {
	a := nodes[0]
	a.create("reminders")
	producer, consumer := a.granted("reminders produce"), a.withKey(`{"roles":["consumer"]}`)
	first, second := producer.schedule("reminders"), producer.schedule("reminders")
	consumer.equal("a consumer's cancellation", consumer.try("DeleteMessage", "QueueUrl", "reminders", "ReceiptHandle", first).Error, "AccessDeniedException")
	for range 2 {
		producer.do("DeleteMessage", "QueueUrl", "reminders", "ReceiptHandle", first)
	}
	a.equal("delayed", a.attribute("reminders", "ApproximateNumberOfMessagesDelayed"), "1")

	due := producer.do("SendMessage", "QueueUrl", "reminders", "MessageBody", "now").MessageID
	handle := a.receive("reminders").ReceiptHandle
	got := producer.do("DeleteMessageBatch", "QueueUrl", "reminders", "Entries", []map[string]string{
		{"Id": "a", "ReceiptHandle": second}, {"Id": "b", "ReceiptHandle": "DMS.Cancel:" + due}, {"Id": "c", "ReceiptHandle": handle},
	})
	a.equal("failed entries", fmt.Sprint(got.Failed), "[{InvalidParameterValue} {ReceiptHandleIsInvalid}]")
	a.equal("delayed", a.attribute("reminders", "ApproximateNumberOfMessagesDelayed"), "0")
	a.equal("in flight", a.attribute("reminders", "ApproximateNumberOfMessagesNotVisible"), "1")

	b := a
	b.awsNode = 1
	b.do("DeleteMessage", "QueueUrl", "reminders", "ReceiptHandle", first) // the second node caches the queue's ID
	a.do("DeleteQueue", "QueueUrl", "reminders")
	a.create("reminders")
	b.do("DeleteMessage", "QueueUrl", "reminders", "ReceiptHandle", a.schedule("reminders"))
	a.equal("delayed in the recreated queue", a.attribute("reminders", "ApproximateNumberOfMessagesDelayed"), "0")

	topic := a.topic("events")
	published := a.sns("Publish", "TopicArn", topic, "Message", "later", "MessageAttributes.entry.1.Name", "DMS.Delay",
		"MessageAttributes.entry.1.Value.DataType", "String", "MessageAttributes.entry.1.Value.StringValue", "1h").MessageID
	a.do("DeleteMessage", "QueueUrl", a.urlOf("topic:events"), "ReceiptHandle", "DMS.Cancel:"+published)
	a.contains("the topic's delayed messages", a.body("/queues/topic:events/messages?source=delayed"), `"messages":[]`)
}
