package api

import (
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

func TestSQSAndRESTShareQueueRules(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, func(c *config.Config) { c.Tenants.Limits.Stored = 6 << 20 })
	subtests := concurrently(t)
	defer subtests.wait()
	run := func(name string, project int, test func(twoAPIs)) {
		subtests.run(name, func(t *testing.T) {
			key := c.AccessKey(project)
			rest := patient(nodetest.NewCaller(t, c.URL(t, 0), key.Project, c.Token(t, key.Project, tenancy.Manager)))
			test(twoAPIs{T: t, cluster: c, rest: rest, key: key})
		})
	}
	run("a queue as its own dead-letter queue", 0, twoAPIs.testOwnDeadQueue)
	run("FIFO dead letter can be sent back", 0, twoAPIs.testResentDeadLetter)
	run("REST group keeps its dead letters", 0, twoAPIs.testRESTGroupDeadLetters)
	run("redrive policy follows its ARN", 0, twoAPIs.testRecreatedDeadQueue)
	run("move task waits for in-flight messages", 0, twoAPIs.testMoveWaits)
	run("move task skips unusable sources", 0, twoAPIs.testMoveSkips)
	run("move task works in a full project", 1, twoAPIs.testMoveWhenFull)
	run("settings agree", 0, twoAPIs.testSettingsAgree)
	run("REST purge resets deduplication", 0, twoAPIs.testPurgeResetsDeduplication)
	run("reading attributes does not resume a queue", 0, twoAPIs.testAttributesDoNotResume)
	run("unenforced attributes cause warnings", 0, twoAPIs.testWarnings)
	run("audit records name their objects", 0, twoAPIs.testAuditObjects)
	run("poll ends with its queue", 0, twoAPIs.testPollOfDeletedQueue)
	run("queue URL keeps the port", 0, twoAPIs.testURLPort)
}

func (a twoAPIs) testResentDeadLetter() {
	a.create("resent-dead.fifo")
	a.create("resent.fifo", "RedrivePolicy", a.policy("resent-dead.fifo", 1))
	a.deadLetter("resent.fifo", "x")
	m := a.receive("resent-dead.fifo")
	a.equal("deduplication ID", m.Attributes["MessageDeduplicationId"], m.MessageID)
	a.do("SendMessage", "QueueUrl", "resent.fifo", "MessageBody", m.Body, "MessageGroupId", "g", "MessageDeduplicationId", m.MessageID)
	a.equal("body", a.receive("resent.fifo").Body, "x")
}

// A message that keeps failing goes to the end of the queue each time. Deduplication does not drop it, and it does not multiply.
func (a twoAPIs) testOwnDeadQueue() {
	for _, queue := range []string{"own", "own.fifo"} {
		a.create(queue)
		a.set(queue, "RedrivePolicy", a.policy(queue, 1))
		a.deadLetter(queue, "x")
		for range 3 {
			m := a.receive(queue)
			a.equal("body", m.Body, "x")
			a.release(queue, m)
		}
		a.do("DeleteMessage", "QueueUrl", queue, "ReceiptHandle", a.receive(queue).ReceiptHandle)
		a.awaitVisible(queue, 0)
	}
}

func (a twoAPIs) testRESTGroupDeadLetters() {
	a.create("groups-dead")
	queue := a.create("groups", "RedrivePolicy", a.policy("groups-dead", 1))
	var created struct{ Groups []nodetest.Created }
	a.rest.Must(201, "POST", queue+"/groups", `{"groups":[{"name":"audit"}]}`, &created)
	group := queue + "/groups/" + created.Groups[0].ID
	consume := func(source string) string {
		var got []struct{ Handler string }
		a.await(source, func() any { a.rest.Must(200, "GET", group+source+"?ack_wait=300", "", &got); return len(got) }, 1)
		return got[0].Handler
	}
	a.send("groups", "pay")
	a.rest.Must(200, "POST", group+"/ack", fmt.Sprintf(`{"message":[{"handler":%q,"status":"fail"}]}`, consume("/messages")), nil)
	a.await("dead letters", func() any { return a.keptDeadLetters(queue) }, 1)
	a.awaitVisible("groups-dead", 0)

	a.rest.Must(200, "PATCH", queue, `{"redrive_policy":"disable"}`, nil)
	a.equal("dead letters after disabling", a.keptDeadLetters(queue), 1)
	consume("/deadletters")
}

func (a twoAPIs) testRecreatedDeadQueue() {
	const dead = "arn-dead"
	first, bound := a.create(dead), a.create("arn-bound", "RedrivePolicy", a.policy(dead, 1))
	a.create("arn-follows", "RedrivePolicy", a.policy(dead, 1))
	a.limitedTo(first, bound).set("arn-bound", "RedrivePolicy", a.policy(dead, 1))
	a.do("DeleteQueue", "QueueUrl", dead)
	a.create(dead, "RedriveAllowPolicy", `{"redrivePermission":"denyAll"}`)
	sources := func() int { return len(a.do("ListDeadLetterSourceQueues", "QueueUrl", dead).QueueURLs) }
	a.equal("sources of a queue that denies all", sources(), 0)
	inOtherRegion := strings.Replace(a.attribute("arn-follows", "QueueArn"), "eu-west-1", "us-east-1", 1)
	a.set(dead, "RedriveAllowPolicy", `{"redrivePermission":"byQueue","sourceQueueArns":["`+inOtherRegion+`"]}`)
	a.equal("sources", sources(), 1)

	a.deadLetter("arn-bound", "kept")
	a.await("dead letters under the limited key's policy", func() any { return a.keptDeadLetters(bound) }, 1)
	a.deadLetter("arn-follows", "moved")
	a.awaitVisible(dead, 1)
	a.do("StartMessageMoveTask", "SourceArn", a.attribute(dead, "QueueArn"))
	a.equal("body", a.receive("arn-follows").Body, "moved")
}

func (a twoAPIs) testMoveWaits() {
	const dead = "waits-dead.fifo"
	queue := a.create(dead)
	a.create("waits.fifo", "RedrivePolicy", a.policy(dead, 1))
	for _, body := range []string{"1", "2", "3"} {
		a.deadLetter("waits.fifo", body)
	}
	a.awaitVisible(dead, 3)
	held, arn := a.receive(dead), a.attribute(dead, "QueueArn")
	a.do("StartMessageMoveTask", "SourceArn", arn)
	a.await("the task waiting", func() any {
		var list struct {
			Jobs []struct{ State, Problem string }
		}
		a.rest.Must(200, "GET", "/jobs?queue_id="+path.Base(queue), "", &list)
		a.equal("state", list.Jobs[0].State, "running")
		return strings.Contains(list.Jobs[0].Problem, "in flight")
	}, true)
	a.do("DeleteMessage", "QueueUrl", dead, "ReceiptHandle", held.ReceiptHandle)
	a.equal("task", a.endedTask(arn), sqsTask{Status: "COMPLETED", Moved: 2, ToMove: 2})
	a.equal("body", a.receive("waits.fifo").Body, "2")
}

func (a twoAPIs) testMoveSkips() {
	const dead = "skips-dead"
	queue, own := a.create(dead), ""
	for i, source := range []string{"skips-hidden", "skips-deleted", "skips-own"} {
		own = a.create(source, "RedrivePolicy", a.policy(dead, 1))
		a.deadLetter(source, "x")
		a.awaitVisible(dead, i+1)
	}
	a.set("skips-hidden", "RedrivePolicy", "")
	a.do("DeleteQueue", "QueueUrl", "skips-deleted")
	arn := a.attribute(dead, "QueueArn")
	a.limitedTo(queue, own).do("StartMessageMoveTask", "SourceArn", arn, "MaxNumberOfMessagesPerSecond", 1)
	a.equal("task", a.endedTask(arn), sqsTask{Status: "FAILED", FailureReason: "CouldNotDetermineMessageSource", Moved: 1, ToMove: 3})
	a.equal("messages in the hidden queue", a.attribute("skips-hidden", "ApproximateNumberOfMessages"), "0")
	a.awaitVisible("skips-own", 1)
	a.awaitVisible(dead, 2)

	a.create("skips.fifo")
	intoFIFO := a.try("StartMessageMoveTask", "SourceArn", arn, "DestinationArn", a.attribute("skips.fifo", "QueueArn"))
	a.equal("move into a FIFO queue", intoFIFO.Error, "InvalidParameterValueException")
}

func (a twoAPIs) testMoveWhenFull() {
	a.create("full-dead")
	a.create("full", "RedrivePolicy", a.policy("full-dead", 1))
	const fit = 6
	send := func() any {
		return a.try("SendMessage", "QueueUrl", "full-dead", "MessageBody", strings.Repeat("x", 1_000_000)).Error
	}
	for range fit {
		a.equal("the error of a send", send(), "")
	}
	a.equal("send to a full project", send(), "OverLimit")
	arn := a.attribute("full-dead", "QueueArn")
	a.do("StartMessageMoveTask", "SourceArn", arn, "DestinationArn", a.attribute("full", "QueueArn"))
	a.equal("task", a.endedTask(arn), sqsTask{Status: "COMPLETED", Moved: fit, ToMove: fit})
	a.awaitVisible("full", fit)

	a.set("full-dead", "RedrivePolicy", a.policy("full", 1))
	back := `{"target":"other","all_messages":true,"queue_id":"` + path.Base(a.pathOf("full-dead")) + `"}`
	a.equal("redrive", a.redrive(a.pathOf("full"), back), "done: 6 of 6, 0 skipped, 0 failed")
	a.awaitVisible("full-dead", fit)
}

func (a twoAPIs) testSettingsAgree() {
	a.create("settings-dead")
	queue := a.create("settings", "RedrivePolicy", a.policy("settings-dead", 1))
	a.rest.Must(200, "PATCH", queue, `{"max_consume_count":5,"retention_hours":2}`, nil)
	a.equal("policy", a.attribute("settings", "RedrivePolicy"), a.policy("settings-dead", 5))
	a.create("settings", "RedrivePolicy", a.policy("settings-dead", 5), "MessageRetentionPeriod", "7200")
	for _, change := range []string{`{"redrive_policy":"disable"}`, `{"redrive_policy":"enable","max_consume_count":2}`} {
		a.rest.Must(200, "PATCH", queue, change, nil)
		a.equal("policy after "+change, a.attribute("settings", "RedrivePolicy"), "")
		a.equal("sources", len(a.do("ListDeadLetterSourceQueues", "QueueUrl", "settings-dead").QueueURLs), 0)
	}
}

func (a twoAPIs) testPurgeResetsDeduplication() {
	queue := a.create("purged.fifo")
	a.send("purged.fifo", "x")
	a.rest.Must(200, "POST", queue+"/purge", `{"source":"queue"}`, nil)
	a.send("purged.fifo", "x")
	a.equal("body", a.receive("purged.fifo").Body, "x")
}

func (a twoAPIs) testAttributesDoNotResume() {
	queue := a.create("idle")
	a.cluster.WaitHibernated(a.T, queue)
	a.attribute("idle", "All")
	a.cluster.WaitHibernated(a.T, queue)
}

func (a twoAPIs) testWarnings() {
	queue := a.create("warned")
	warnings := func() int {
		var shown struct{ Warnings []string }
		a.rest.Must(200, "GET", queue, "", &shown)
		return len(shown.Warnings)
	}
	a.equal("encryption", a.attribute("warned", "SqsManagedSseEnabled"), "false")
	a.equal("warnings", warnings(), 0)
	a.set("warned", "Policy", `{"Statement":{"Effect":"Deny","Principal":"*","Action":"*","Resource":"arn:aws:sqs:*:*:another"}}`)
	a.equal("warnings", warnings(), 1)
}

func (a twoAPIs) testAuditObjects() {
	a.create("audited-dead")
	id := path.Base(a.create("audited", "RedrivePolicy", a.policy("audited-dead", 1)))
	a.create("audited")
	a.set("audited", "DelaySeconds", "7")
	a.do("StartMessageMoveTask", "SourceArn", a.attribute("audited-dead", "QueueArn"), "DestinationArn", a.attribute("audited", "QueueArn"))
	count := func(action, part string) int {
		var trail json.RawMessage
		a.rest.Must(200, "GET", "/audit?action="+action, "", &trail)
		return strings.Count(string(trail), part)
	}
	a.equal("CreateQueue records", count("CreateQueue", `"queue":"`+id), 2)
	a.equal("SetQueueAttributes records", count("SetQueueAttributes", `"attributes":["DelaySeconds=7"]`), 1)
	a.equal("StartMessageMoveTask records", count("StartMessageMoveTask", `"destination":"`+id), 1)
}

func (a twoAPIs) testURLPort() {
	want := a.do("CreateQueue", "QueueName", "port").QueueURL
	a.host = "127.0.0.1"
	a.equal("URL", a.do("GetQueueUrl", "QueueName", "port").QueueURL, want)
}

func (a twoAPIs) testPollOfDeletedQueue() {
	queue := a.create("polled")
	a.send("polled", "x")
	a.receive("polled") // so that the poll starts to wait at once
	ended := make(chan string, 1)
	go func() {
		var got sqsResponse
		defer func() { ended <- got.Error }()
		for got.Error == "" {
			got = a.try("ReceiveMessage", "QueueUrl", "polled", "WaitTimeSeconds", 20)
		}
	}()
	a.rest.Must(204, "DELETE", queue, "", nil)
	a.equal("error of the poll", <-ended, "QueueDoesNotExist")
}
