package api

import (
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
)

func TestSettingsMeanTheSameInEveryAPI(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	subtests := concurrently(t)
	defer subtests.wait()
	for name, test := range map[string]func(twoAPIs){
		"receive attempts": twoAPIs.testReceiveAttempts, "queue delay": twoAPIs.testQueueDelay, "FIFO delay": twoAPIs.testFIFODelay,
		"moves are not delayed": twoAPIs.testMovesAreNotDelayed, "REST deduplication ID": twoAPIs.testRESTDeduplicationID,
		"release on timeout": twoAPIs.testReleaseOnTimeout,
	} {
		subtests.run(name, func(t *testing.T) {
			key := c.AccessKey(0)
			test(newTwoAPIs(t, c, key))
		})
	}
}

// counts returns the numbers of visible, in-flight and delayed messages.
func (a twoAPIs) counts(queue string) func() any {
	return func() any {
		const n = "ApproximateNumberOfMessages"
		all := a.do("GetQueueAttributes", "QueueUrl", queue, "AttributeNames", []string{"All"}).Attributes
		return all[n] + " " + all[n+"NotVisible"] + " " + all[n+"Delayed"]
	}
}

// postWithKey makes a REST request with an Idempotency-Key, and returns its status.
func (a twoAPIs) postWithKey(path, key, body string) int {
	a.Helper()
	r, err := http.NewRequestWithContext(a.Context(), http.MethodPost, a.rest.Base+path, strings.NewReader(body))
	a.check(err)
	r.Header = http.Header{"X-Auth-Token": {a.rest.Token}, "Content-Type": {"application/json"}, "Idempotency-Key": {key}}
	response, err := a.rest.Client.Do(r)
	a.check(err)
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	a.check(err)
	return response.StatusCode
}

func (a twoAPIs) testReceiveAttempts() {
	const queue = "attempts.fifo"
	a.create(queue)
	receive := func(node int, attempt string, visibility, wait int) []sqsMessage {
		through := a
		through.awsNode = node
		return through.do("ReceiveMessage", "QueueUrl", queue, "ReceiveRequestAttemptId", attempt, "MaxNumberOfMessages", 10,
			"VisibilityTimeout", visibility, "WaitTimeSeconds", wait, "AttributeNames", []string{"All"}).Messages
	}
	a.send(queue, "1")
	first := receive(0, "x", 3600, 20)
	a.equal("messages", len(first), 1)
	for node := range 3 {
		if retry := receive(node, "x", 3600, 0); !reflect.DeepEqual(retry, first) {
			a.Fatalf("the retry through node %d got %+v, want %+v", node, retry, first)
		}
	}
	a.equal("messages for another attempt", len(receive(1, "y", 3600, 0)), 0)

	a.equal("messages of a retry with a short timeout", len(receive(1, "x", 1, 0)), 1)
	second := receive(2, "y", 3600, 20)
	a.equal("messages after the restarted timeout", len(second), 1)
	a.equal("receive count", second[0].Attributes["ApproximateReceiveCount"], "2")
	a.equal("messages for the expired attempt", len(receive(0, "x", 3600, 0)), 0)

	a.do("ChangeMessageVisibility", "QueueUrl", queue, "ReceiptHandle", second[0].ReceiptHandle, "VisibilityTimeout", 600)
	a.equal("messages after a visibility change", len(receive(0, "y", 3600, 0)), 0)
	a.do("DeleteMessage", "QueueUrl", queue, "ReceiptHandle", second[0].ReceiptHandle)
	a.send(queue, "2")
	a.equal("body after a delete", receive(0, "y", 3600, 20)[0].Body, "2")
	a.equal("error", a.try("ReceiveMessage", "QueueUrl", queue, "ReceiveRequestAttemptId", "a b").Error, "InvalidParameterValueException")

	a.create("attempts")
	a.send("attempts", "1")
	for _, want := range []int{1, 0} {
		got := a.do("ReceiveMessage", "QueueUrl", "attempts", "ReceiveRequestAttemptId", "x", "WaitTimeSeconds", 20*want, "VisibilityTimeout", 3600)
		a.equal("messages of a standard queue", len(got.Messages), want)
	}
}

func (a twoAPIs) testQueueDelay() {
	const name = "delays"
	queue := a.create(name, "DelaySeconds", "900")
	a.send(name, "x")
	a.rest.Must(201, "POST", queue+"/messages", `{"messages":[{"body":1},{"body":2,"delay_time":null}]}`, nil)
	a.rest.Must(201, "POST", queue+"/bulk/messages", `{"messages":[`+strings.Repeat(`{"body":1},`, 11)+`{"body":1}]}`, nil)
	a.rest.Must(201, "POST", queue+"/bulk/import", `{"messages":[{"body":1}]}`, nil)
	a.await("counts", a.counts(name), "0 0 16")

	a.do("SendMessage", "QueueUrl", name, "MessageBody", "x", "DelaySeconds", 0)
	a.rest.Must(201, "POST", queue+"/messages", `{"messages":[{"body":1,"delay_time":0},{"body":1,"delayTime":0},{"body":1,"delay_time":1}]}`, nil)
	a.await("counts after sends with their own delay", a.counts(name), "4 0 16")

	for _, seconds := range []string{"900", "800"} { // a retry is stored once, even if the delay has changed
		a.set(name, "DelaySeconds", seconds)
		a.equal("status", a.postWithKey(queue+"/messages", "one", `{"messages":[{"body":1}]}`), 201)
		a.equal("status of lines", a.postWithKey(queue+"/bulk/lines", "two-parts", strings.Repeat("1\n", 1001)), 201)
		a.await("counts after sends with a key", a.counts(name), "4 0 1018")
	}
}

func (a twoAPIs) testFIFODelay() {
	const name = "delays.fifo"
	queue := a.create(name, "DelaySeconds", "900")
	a.send(name, "1")
	a.rest.Must(201, "POST", queue+"/messages", `{"messages":[{"body":2,"group_key":"g","delay_time":0}]}`, nil)
	a.await("counts", a.counts(name), "0 0 2")
	a.equal("messages", len(a.do("ReceiveMessage", "QueueUrl", name).Messages), 0)
	a.await("counts after the group has read the messages", a.counts(name), "0 0 2")
}

func (a twoAPIs) testMovesAreNotDelayed() {
	const source, dead = "undelayed", "undelayed-dead"
	a.create(dead, "DelaySeconds", "900")
	a.create(source, "DelaySeconds", "900", "RedrivePolicy", a.policy(dead, 1))
	a.do("SendMessage", "QueueUrl", source, "MessageBody", "x", "DelaySeconds", 0)
	a.release(source, a.receive(source))
	a.awaitVisible(dead, 1)
	a.do("StartMessageMoveTask", "SourceArn", a.attribute(dead, "QueueArn"))
	a.equal("body", a.receive(source).Body, "x")
}

func (a twoAPIs) testRESTDeduplicationID() {
	const name = "once.fifo"
	path := a.create(name) + "/messages"
	viaSQS := func(id string) string {
		return a.do("SendMessage", "QueueUrl", name, "MessageBody", "x", "MessageGroupId", "g", "MessageDeduplicationId", id).MessageID
	}
	second := viaSQS("2")
	var sent struct{ Messages []struct{ ID string } }
	a.rest.Must(201, "POST", path, `{"return_id":true,"messages":[{"body":"a","deduplication_id":"2"},
		{"body":"b","group_key":"g","attributes":{ "n":1 },"deduplication_id":"\"3"},{"body":"c","group_key":"g","attributes":{ },"deduplication_id":"4"}]}`, &sent)
	a.equal("ID of the REST duplicate", sent.Messages[0].ID, second)
	a.equal("ID of the SQS duplicate", viaSQS(`"3`), sent.Messages[1].ID)
	for _, want := range []string{"x 2", `b "3`, "c 4"} {
		m := a.receive(name)
		a.equal("message", m.Body+" "+m.Attributes["MessageDeduplicationId"], want)
		a.do("DeleteMessage", "QueueUrl", name, "ReceiptHandle", m.ReceiptHandle)
	}

	for _, fields := range []string{
		`""`, `"a","delay_time":1`, `"a","deduplication_id":"b"`, `"a"},{"body":2`, `"a"},{"body":2,"deduplication_id":"b"`,
		`"a","deliver_at":"` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"`,
	} {
		a.rest.Must(400, "POST", path, fmt.Sprintf(`{"messages":[{"body":1,"source_id":%s}]}`, fields), nil)
	}
	const valid = `{"messages":[{"body":1,"deduplication_id":"5"}]}`
	for _, fields := range []string{`""`, `"a b"`, `"5","delay_time":1`, `"5"},{"body":2`} {
		a.rest.Must(400, "POST", path, fmt.Sprintf(`{"messages":[{"body":1,"deduplication_id":%s}]}`, fields), nil)
	}
	a.equal("status with a key", a.postWithKey(path, "k", valid), 400)
	a.rest.Must(400, "POST", a.create("not-once")+"/messages", valid, nil)
	a.await("counts", a.counts(name), "0 0 0")
}
