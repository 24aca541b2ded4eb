package e2e

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/tenancy/base/testkit"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/google/go-cmp/cmp"
)

// sqsClient is the official client of Amazon SQS for a project of the shared service.
func sqsClient(project int) *sqs.Client {
	p := service.Env.Projects[project]
	return sqsClientWith(p.AccessKey, p.SecretKey)
}

func sqsClientWith(key, secret string) *sqs.Client {
	return sqs.New(sqs.Options{
		BaseEndpoint: aws.String(service.Env.Endpoint), Region: "eu-west-1", RetryMaxAttempts: 1,
		Credentials: credentials.NewStaticCredentialsProvider(key, secret, ""),
	})
}

// sqsQueue is a queue that a test uses with that client.
type sqsQueue struct {
	t   *testing.T
	c   *sqs.Client
	url *string
}

// newSQSQueue makes a queue that is deleted with the test. Attributes are names and values.
func newSQSQueue(t *testing.T, name string, attributes ...string) sqsQueue {
	t.Helper()
	in := &sqs.CreateQueueInput{QueueName: &name, Attributes: make(map[string]string)}
	for pair := range slices.Chunk(attributes, 2) {
		in.Attributes[pair[0]] = pair[1]
	}
	c := sqsClient(0)
	made, err := c.CreateQueue(t.Context(), in)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 30*time.Second)
		defer cancel()
		if _, err := c.DeleteQueue(ctx, &sqs.DeleteQueueInput{QueueUrl: made.QueueUrl}); err != nil && sqsCode(err) != missingQueue {
			t.Errorf("delete %s: %v", name, err)
		}
	})
	return sqsQueue{t, c, made.QueueUrl}
}

const missingQueue = "AWS.SimpleQueueService.NonExistentQueue"

func sqsCode(err error) string {
	if own, ok := errors.AsType[smithy.APIError](err); ok {
		return own.ErrorCode()
	}
	return fmt.Sprint(err)
}

func wantCode(t *testing.T, err error, code string) {
	t.Helper()
	if got := sqsCode(err); got != code {
		t.Errorf("the code is %s, want %s: %v", got, code, err)
	}
}

func (q sqsQueue) send(body string, change ...func(*sqs.SendMessageInput)) *sqs.SendMessageOutput {
	q.t.Helper()
	in := &sqs.SendMessageInput{QueueUrl: q.url, MessageBody: &body}
	for _, f := range change {
		f(in)
	}
	out, err := q.c.SendMessage(q.t.Context(), in)
	if err != nil {
		q.t.Fatalf("send %s: %v", body, err)
	}
	return out
}

// inGroup has a message belong to a group.
func inGroup(group string) func(*sqs.SendMessageInput) {
	return func(in *sqs.SendMessageInput) { in.MessageGroupId = &group }
}

// receive waits at most for the given seconds, and hides what it gets as long as hidden says, or as the queue does if that is 0.
func (q sqsQueue) receive(wait, hidden int32) []types.Message {
	q.t.Helper()
	in := &sqs.ReceiveMessageInput{
		QueueUrl: q.url, MaxNumberOfMessages: 10, WaitTimeSeconds: wait, VisibilityTimeout: hidden,
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameAll}, MessageAttributeNames: []string{"All"},
	}
	out, err := q.c.ReceiveMessage(q.t.Context(), in)
	if err != nil {
		q.t.Fatal("receive:", err)
	}
	return out.Messages
}

func textsOf(all []types.Message) (texts []string) {
	for _, m := range all {
		texts = append(texts, *m.Body)
	}
	return texts
}

func (q sqsQueue) wantBodies(got []types.Message, want ...string) []types.Message {
	q.t.Helper()
	if d := cmp.Diff(want, textsOf(got)); d != "" {
		q.t.Fatalf("other messages than wanted (-want +got):\n%s", d)
	}
	return got
}

func (q sqsQueue) remove(m types.Message) error {
	_, err := q.c.DeleteMessage(q.t.Context(), &sqs.DeleteMessageInput{QueueUrl: q.url, ReceiptHandle: m.ReceiptHandle})
	return err
}

func (q sqsQueue) hide(m types.Message, seconds int32) error {
	_, err := q.c.ChangeMessageVisibility(q.t.Context(), &sqs.ChangeMessageVisibilityInput{QueueUrl: q.url, ReceiptHandle: m.ReceiptHandle, VisibilityTimeout: seconds})
	return err
}

func (q sqsQueue) must(err error) {
	q.t.Helper()
	if err != nil {
		q.t.Fatal(err)
	}
}

func (q sqsQueue) attributes(names ...types.QueueAttributeName) map[string]string {
	q.t.Helper()
	out, err := q.c.GetQueueAttributes(q.t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: q.url, AttributeNames: names})
	if err != nil {
		q.t.Fatal(err)
	}
	return out.Attributes
}

// awaitCounts waits until the queue has as many messages as wanted: visible, in flight and delayed.
func (q sqsQueue) awaitCounts(visible, out, delayed string) {
	q.t.Helper()
	want := map[string]string{"ApproximateNumberOfMessages": visible, "ApproximateNumberOfMessagesNotVisible": out, "ApproximateNumberOfMessagesDelayed": delayed}
	for end := time.Now().Add(5 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		got := q.attributes("ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible", "ApproximateNumberOfMessagesDelayed")
		d := cmp.Diff(want, got)
		if d == "" {
			return
		}
		if time.Now().After(end) {
			q.t.Fatalf("the queue counts otherwise (-want +got):\n%s", d)
		}
	}
}

func TestSQSClientsSendReceiveAndDelete(t *testing.T) {
	t.Parallel()
	q := newSQSQueue(t, "sqs-messages")
	const body = "Zażółć\r\n <&> \"x\" \U0001F600"
	sent := q.send(body, func(in *sqs.SendMessageInput) {
		in.MessageAttributes = map[string]types.MessageAttributeValue{
			"amount": {DataType: aws.String("Number.EUR"), StringValue: aws.String("12.50")},
			"city":   {DataType: aws.String("String"), StringValue: aws.String("Łódź")},
			"raw":    {DataType: aws.String("Binary"), BinaryValue: []byte{0, 1, 255}},
		}
		in.MessageSystemAttributes = map[string]types.MessageSystemAttributeValue{"AWSTraceHeader": {DataType: aws.String("String"), StringValue: aws.String("Root=1-5759e988-bd862e3fe1be46a994272793")}}
	})
	if got, want := *sent.MD5OfMessageAttributes+" "+*sent.MD5OfMessageSystemAttributes, "f82c2a2444ae31b8783f25d10e8a45ef 62a56dd927315f2b2e12832b84617ea5"; got != want {
		t.Errorf("the checksums are %s, want %s", got, want)
	}
	q.awaitCounts("1", "0", "0")
	m := q.wantBodies(q.receive(1, 30), body)[0]
	if *m.MessageId != *sent.MessageId || *m.MD5OfMessageAttributes != *sent.MD5OfMessageAttributes || m.Attributes["AWSTraceHeader"] == "" || string(m.MessageAttributes["raw"].BinaryValue) != "\x00\x01\xff" {
		t.Errorf("the message is another one: %+v", m)
	}
	q.awaitCounts("0", "1", "0")
	q.must(q.hide(m, 0))
	some, err := q.c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{
		QueueUrl: q.url, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"ApproximateReceiveCount"},
		//lint:ignore SA1019 older clients know this one alone, and some send both
		AttributeNames: []types.QueueAttributeName{"All"},
	})
	q.must(err)
	if d := cmp.Diff(map[string]string{"ApproximateReceiveCount": "2"}, some.Messages[0].Attributes); d != "" || some.Messages[0].MessageAttributes != nil {
		t.Errorf("the message has other attributes than those asked for (-want +got):\n%s", d)
	}
	m = some.Messages[0]
	q.must(q.remove(m))
	q.must(q.remove(m)) // again, since the answer may have been lost
	q.awaitCounts("0", "0", "0")
	wantCode(t, q.hide(m, 5), "InvalidParameterValue")
	wantCode(t, q.remove(types.Message{ReceiptHandle: aws.String("nonsense")}), "ReceiptHandleIsInvalid")
	other := newSQSQueue(t, "sqs-messages-other")
	wantCode(t, other.remove(m), "ReceiptHandleIsInvalid")
}

func TestSQSMessagesMayHaveAMebibyte(t *testing.T) {
	t.Parallel()
	q, fifo := newSQSQueue(t, "sqs-large"), newSQSQueue(t, "sqs-large.fifo", "FifoQueue", "true", "ContentBasedDeduplication", "true")
	for _, large := range []string{strings.Repeat(`"`, 1<<20), strings.Repeat("ż", 1<<19)} {
		q.send(large)
		fifo.send(large, inGroup("g"))
		for _, q := range []sqsQueue{q, fifo} {
			got := q.receive(10, 30)
			if len(got) != 1 || *got[0].Body != large {
				t.Fatalf("%d messages come, or others", len(got))
			}
			q.must(q.remove(got[0]))
		}
	}
	_, err := q.c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: q.url, MessageBody: aws.String(strings.Repeat("x", 1<<20+1))})
	wantCode(t, err, "InvalidParameterValue")
}

func TestSQSVisibilityIsExact(t *testing.T) {
	t.Parallel()
	q := newSQSQueue(t, "sqs-visibility", "VisibilityTimeout", "0")
	q.send("x")
	for n := 1; n <= 3; n++ { // each receive counts, also if the message stays visible
		m := q.wantBodies(q.receive(5, 0), "x")[0]
		if got := m.Attributes["ApproximateReceiveCount"]; got != fmt.Sprint(n) {
			t.Errorf("the message was received %s times, want %d", got, n)
		}
	}
	m := q.wantBodies(q.receive(0, 1), "x")[0]
	began := time.Now()
	q.must(q.hide(m, 2))
	m = q.wantBodies(q.receive(10, 1), "x")[0]
	if took := time.Since(began); took < 1900*time.Millisecond {
		t.Errorf("the message came back after %v, want 2 s", took)
	}
	testkit.AtMost(t, "redelivery with a visibility timeout of 2 s", time.Since(began), 4*time.Second)
	wantCode(t, q.hide(m, 43201), "InvalidParameterValue")
	q.awaitCounts("1", "0", "0")
	q.must(q.hide(m, 30)) // nobody else has it
	q.awaitCounts("0", "1", "0")
	q.must(q.remove(m)) // its handle outlives its time
	q.send("later", func(in *sqs.SendMessageInput) { in.DelaySeconds = 3 })
	q.awaitCounts("0", "0", "1")
	q.wantBodies(q.receive(10, 30), "later")
}

func TestSQSFIFOQueuesKeepTheOrderOfGroups(t *testing.T) {
	t.Parallel()
	q := newSQSQueue(t, "sqs-order.fifo", "FifoQueue", "true", "ContentBasedDeduplication", "true")
	for _, body := range []string{"1", "2", "3"} {
		q.send(body, inGroup("g"))
	}
	q.send("other", inGroup("h"))
	all := q.wantBodies(q.receive(1, 30), "1", "2", "3", "other")
	q.must(q.remove(all[3]))
	q.send("4", inGroup("g"))
	q.wantBodies(q.receive(0, 30)) // 1 is in flight
	q.must(q.hide(all[1], 0))
	q.wantBodies(q.receive(0, 30)) // still
	q.must(q.hide(all[0], 0))
	again := q.wantBodies(q.receive(0, 3), "1", "2") // up to the first that is in flight
	if got := again[0].Attributes["ApproximateReceiveCount"]; got != "2" {
		t.Errorf("the message was received %s times, want 2", got)
	}
	q.must(q.remove(all[2]))
	q.must(q.remove(again[1]))
	last := q.wantBodies(q.receive(5, 30), "1", "4")
	wantCode(t, q.remove(again[0]), "InvalidParameterValue") // its time is over, and another one has it
	q.must(q.remove(last[0]))
	q.must(q.remove(last[1]))
	q.awaitCounts("0", "0", "0")
}

func TestSQSFIFOQueuesGoOnWhereTheOldestMessageIsBack(t *testing.T) {
	t.Parallel()
	q := newSQSQueue(t, "sqs-back.fifo", "FifoQueue", "true")
	for _, body := range []string{"1", "2", "3"} {
		q.send(body, inGroup("g"), func(in *sqs.SendMessageInput) { in.MessageDeduplicationId = &body })
	}
	all := q.wantBodies(q.receive(1, 3), "1", "2", "3")
	if got := all[1].Attributes; got["MessageGroupId"] != "g" || got["MessageDeduplicationId"] != "2" || got["SequenceNumber"] <= all[0].Attributes["SequenceNumber"] {
		t.Errorf("the attributes are %v", got)
	}
	q.must(q.hide(all[1], 60))
	q.wantBodies(q.receive(10, 1), "1")
	q.wantBodies(q.receive(10, 1), "1") // 2 is still out
	q.must(q.hide(all[1], 0))
	q.awaitCounts("3", "0", "0")
	all = q.wantBodies(q.receive(0, 1), "1", "2", "3")
	q.awaitCounts("3", "0", "0")
	wantCode(t, q.remove(all[0]), "InvalidParameterValue") // its time is over, though nobody else has it
}

func TestSQSFIFOQueuesWaitForAllThatIsOut(t *testing.T) {
	t.Parallel()
	q := newSQSQueue(t, "sqs-out.fifo", "FifoQueue", "true", "ContentBasedDeduplication", "true")
	for _, body := range []string{"a1", "b1", "a2", "b2"} {
		q.send(body, inGroup(body[:1]))
	}
	all := q.wantBodies(q.receive(1, 30), "a1", "a2", "b1", "b2") // one group after the other
	q.send("a3", inGroup("a"))
	q.must(q.remove(all[0]))
	q.wantBodies(q.receive(0, 30)) // a2 is in flight
	q.must(q.remove(all[1]))
	q.wantBodies(q.receive(1, 30), "a3")
}

func TestSQSFIFOQueuesGoOnAfterDeadLetters(t *testing.T) {
	t.Parallel()
	dead := newSQSQueue(t, "sqs-dead.fifo", "FifoQueue", "true")
	q := newSQSQueue(t, "sqs-dying.fifo", "FifoQueue", "true", "VisibilityTimeout", "0",
		"RedrivePolicy", fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, dead.attributes("QueueArn")["QueueArn"]))
	id := func(in *sqs.SendMessageInput) { in.MessageDeduplicationId = in.MessageBody }
	q.send("1", inGroup("g"), id)
	q.wantBodies(q.receive(10, 0), "1")
	q.send("2", inGroup("g"), id)
	q.wantBodies(q.receive(10, 30), "2")
	m := dead.wantBodies(dead.receive(10, 30), "1")[0]
	if m.Attributes["MessageGroupId"] != "g" || m.Attributes["MessageDeduplicationId"] != *m.MessageId {
		t.Errorf("the dead letter has the attributes %v", m.Attributes)
	}
}

func TestSQSPurgesWhatIsInFlightAndDelayed(t *testing.T) {
	t.Parallel()
	q := newSQSQueue(t, "sqs-purged")
	q.send("in flight", inGroup("tenant")) // which orders nothing in such a queue
	m := q.wantBodies(q.receive(1, 30), "in flight")[0]
	if m.Attributes["MessageGroupId"] != "tenant" {
		t.Errorf("the attributes are %v", m.Attributes)
	}
	q.send("visible")
	q.send("delayed", func(in *sqs.SendMessageInput) { in.DelaySeconds = 900 })
	q.awaitCounts("1", "1", "1")
	_, err := q.c.PurgeQueue(t.Context(), &sqs.PurgeQueueInput{QueueUrl: q.url})
	q.must(err)
	q.awaitCounts("0", "0", "0")
	q.send("new")
	q.wantBodies(q.receive(1, 30), "new")
}

func TestSQSFIFOQueuesTakeAMessageOnce(t *testing.T) {
	t.Parallel()
	q := newSQSQueue(t, "sqs-once.fifo", "FifoQueue", "true", "ContentBasedDeduplication", "true")
	first := q.send("x", inGroup("g"))
	m := q.wantBodies(q.receive(1, 30), "x")[0]
	if got, want := m.Attributes["MessageDeduplicationId"], fmt.Sprintf("%x", sha256.Sum256([]byte("x"))); got != want {
		t.Errorf("the message is known by %s, want the sum of its body, %s", got, want)
	}
	q.must(q.remove(m))
	second := q.send("x", inGroup("h"))
	if *first.MessageId != *second.MessageId || *first.SequenceNumber != *second.SequenceNumber {
		t.Errorf("a message that is sent twice is %v and %v", first, second)
	}
	q.wantBodies(q.receive(0, 30))
	_, err := q.c.PurgeQueue(t.Context(), &sqs.PurgeQueueInput{QueueUrl: q.url})
	q.must(err)
	if third := q.send("x", inGroup("g")); *third.MessageId == *first.MessageId {
		t.Error("a purged queue remembers its messages")
	}
	q.wantBodies(q.receive(1, 30), "x")

	each := newSQSQueue(t, "sqs-once-each.fifo", "FifoQueue", "true", "ContentBasedDeduplication", "true", "DeduplicationScope", "messageGroup", "DelaySeconds", "3")
	_, err = each.c.PurgeQueue(t.Context(), &sqs.PurgeQueueInput{QueueUrl: each.url}) // which resumes it
	each.must(err)
	began := time.Now()
	each.send("x", inGroup("g"))
	each.send("x", inGroup("h"))
	each.wantBodies(each.receive(0, 30))
	each.wantBodies(append(each.receive(10, 30), each.receive(1, 30)...), "x", "x")
	if took := time.Since(began); took < 3*time.Second {
		t.Errorf("a queue that delays messages by three seconds gave them after %v", took)
	}
	_, err = each.c.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: each.url, Attributes: map[string]string{"DeduplicationScope": "queue"}})
	each.must(err)
	each.send("x", inGroup("i")) // which the queue goes on to take, as it was made to
	each.wantBodies(each.receive(10, 30), "x")
}

func TestSQSQueuesForDeadLetters(t *testing.T) {
	t.Parallel()
	dead := newSQSQueue(t, "sqs-dead", "VisibilityTimeout", "0")
	arn := dead.attributes("QueueArn")["QueueArn"]
	policy := fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":"2"}`, arn)
	q := newSQSQueue(t, "sqs-dying", "RedrivePolicy", policy, "VisibilityTimeout", "0")
	if got := q.attributes("RedrivePolicy")["RedrivePolicy"]; got != policy {
		t.Errorf("the policy is %s, want %s", got, policy)
	}
	sent := q.send("poison")
	q.wantBodies(q.receive(1, 0), "poison")
	q.wantBodies(q.receive(1, 0), "poison")
	q.wantBodies(q.receive(1, 0)) // which ends the wait for a late delete
	m := dead.wantBodies(dead.receive(10, 0), "poison")[0]
	if *m.MessageId != *sent.MessageId || m.Attributes["ApproximateReceiveCount"] != "3" || !strings.HasSuffix(m.Attributes["DeadLetterQueueSourceArn"], ":sqs-dying") {
		t.Errorf("the dead letter is another message: %+v", m)
	}
	q.awaitCounts("0", "0", "0")
	sources, err := dead.c.ListDeadLetterSourceQueues(t.Context(), &sqs.ListDeadLetterSourceQueuesInput{QueueUrl: dead.url})
	q.must(err)
	if d := cmp.Diff([]string{*q.url}, sources.QueueUrls); d != "" {
		t.Errorf("other queues have dead letters here (-want +got):\n%s", d)
	}

	task, err := dead.c.StartMessageMoveTask(t.Context(), &sqs.StartMessageMoveTaskInput{SourceArn: &arn})
	q.must(err)
	q.wantBodies(q.receive(10, 30), "poison") // it is back
	for {
		list, err := dead.c.ListMessageMoveTasks(t.Context(), &sqs.ListMessageMoveTasksInput{SourceArn: &arn})
		q.must(err)
		if got := list.Results[0]; *got.Status == "COMPLETED" && got.ApproximateNumberOfMessagesMoved == 1 {
			break
		} else if *got.Status != "RUNNING" {
			t.Fatalf("the task is %+v", got)
		}
	}
	_, err = dead.c.CancelMessageMoveTask(t.Context(), &sqs.CancelMessageMoveTaskInput{TaskHandle: task.TaskHandle})
	wantCode(t, err, "ResourceNotFoundException") // it has ended
	const toMove = 60                             // a minute of work for the task
	for range toMove {
		dead.send("x")
	}
	other := newSQSQueue(t, "sqs-moved")
	_, err = other.c.PurgeQueue(t.Context(), &sqs.PurgeQueueInput{QueueUrl: other.url}) // which resumes it
	other.must(err)
	destination := other.attributes("QueueArn")["QueueArn"]
	began := time.Now()
	task, err = dead.c.StartMessageMoveTask(t.Context(), &sqs.StartMessageMoveTaskInput{SourceArn: &arn, DestinationArn: &destination, MaxNumberOfMessagesPerSecond: aws.Int32(1)})
	q.must(err)
	moved := other.receive(20, 30)
	other.wantBodies(moved[:min(1, len(moved))], "x")
	_, err = dead.c.StartMessageMoveTask(t.Context(), &sqs.StartMessageMoveTaskInput{SourceArn: &arn})
	wantCode(t, err, "InvalidParameterValue") // one runs
	stopped, err := dead.c.CancelMessageMoveTask(t.Context(), &sqs.CancelMessageMoveTaskInput{TaskHandle: task.TaskHandle})
	q.must(err)
	if n := stopped.ApproximateNumberOfMessagesMoved; n == toMove || n > 1+int64(time.Since(began)/time.Second) {
		t.Errorf("a task of one message a second has moved %d in %v", n, time.Since(began))
	}
	_, err = dead.c.StartMessageMoveTask(t.Context(), &sqs.StartMessageMoveTaskInput{SourceArn: aws.String(q.attributes("QueueArn")["QueueArn"])})
	wantCode(t, err, "InvalidParameterValue") // nobody's dead letters are there
	_, err = dead.c.StartMessageMoveTask(t.Context(), &sqs.StartMessageMoveTaskInput{SourceArn: aws.String(arn + "x")})
	wantCode(t, err, "ResourceNotFoundException")
	list, err := dead.c.ListMessageMoveTasks(t.Context(), &sqs.ListMessageMoveTasksInput{SourceArn: &arn, MaxResults: aws.Int32(10)})
	q.must(err)
	if all := list.Results; len(all) != 2 || *all[0].Status != "CANCELLED" || all[0].TaskHandle != nil || all[0].DestinationArn == nil || all[1].DestinationArn != nil {
		t.Errorf("the tasks are %+v", all)
	}
}

func TestSQSQueuesForDeadLettersMayRefuseSources(t *testing.T) {
	t.Parallel()
	closed, fifo := newSQSQueue(t, "sqs-closed", "RedriveAllowPolicy", `{"redrivePermission":"denyAll"}`), newSQSQueue(t, "sqs-closed.fifo", "FifoQueue", "true")
	open := newSQSQueue(t, "sqs-open")
	arn := open.attributes("QueueArn")["QueueArn"]
	for what, target := range map[string]string{
		"no sources": closed.attributes("QueueArn")["QueueArn"], "another kind": fifo.attributes("QueueArn")["QueueArn"], "missing": arn + "x", "another account": strings.Replace(arn, ":sqs-open", "1:sqs-open", 1),
	} {
		_, err := open.c.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: open.url, Attributes: map[string]string{"RedrivePolicy": fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, target)}})
		if code := sqsCode(err); code != "InvalidParameterValue" {
			t.Errorf("%s: a queue for dead letters is answered with %s", what, code)
		}
	}
}

func TestSQSBatchesAnswerForEachEntry(t *testing.T) {
	t.Parallel()
	q := newSQSQueue(t, "sqs-batches")
	entry := func(id, body string) types.SendMessageBatchRequestEntry {
		return types.SendMessageBatchRequestEntry{Id: &id, MessageBody: &body}
	}
	sent, err := q.c.SendMessageBatch(t.Context(), &sqs.SendMessageBatchInput{QueueUrl: q.url, Entries: []types.SendMessageBatchRequestEntry{entry("a", "1"), entry("b", "\x01"), entry("c", "3")}})
	q.must(err)
	if len(sent.Successful) != 2 || len(sent.Failed) != 1 || *sent.Failed[0].Code != "InvalidMessageContents" || !sent.Failed[0].SenderFault {
		t.Fatalf("the batch is answered with %+v", sent)
	}
	got := q.wantBodies(q.receive(1, 30), "1", "3")
	hidden, err := q.c.ChangeMessageVisibilityBatch(t.Context(), &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: q.url, Entries: []types.ChangeMessageVisibilityBatchRequestEntry{
		{Id: aws.String("a"), ReceiptHandle: got[0].ReceiptHandle, VisibilityTimeout: 60}, {Id: aws.String("b"), ReceiptHandle: aws.String("x"), VisibilityTimeout: 60},
	}})
	q.must(err)
	removed, err := q.c.DeleteMessageBatch(t.Context(), &sqs.DeleteMessageBatchInput{QueueUrl: q.url, Entries: []types.DeleteMessageBatchRequestEntry{
		{Id: aws.String("a"), ReceiptHandle: got[0].ReceiptHandle}, {Id: aws.String("b"), ReceiptHandle: aws.String("x")}, {Id: aws.String("c"), ReceiptHandle: got[1].ReceiptHandle},
	}})
	q.must(err)
	if len(hidden.Successful) != 1 || len(removed.Successful) != 2 || *hidden.Failed[0].Code != "ReceiptHandleIsInvalid" || *removed.Failed[0].Id != "b" {
		t.Errorf("the batches are answered with %+v and %+v", hidden, removed)
	}
	q.awaitCounts("0", "0", "0")
	for code, entries := range map[string][]types.SendMessageBatchRequestEntry{
		"EmptyBatchRequest":            {},
		"BatchEntryIdsNotDistinct":     {entry("a", "1"), entry("a", "2")},
		"InvalidBatchEntryId":          {entry("a b", "1")},
		"TooManyEntriesInBatchRequest": slices.Repeat([]types.SendMessageBatchRequestEntry{entry("a", "1")}, 11),
		"BatchRequestTooLong":          {entry("a", strings.Repeat("x", 1<<19)), entry("b", strings.Repeat("x", 1<<19+1))},
	} {
		_, err := q.c.SendMessageBatch(t.Context(), &sqs.SendMessageBatchInput{QueueUrl: q.url, Entries: entries})
		wantCode(t, err, "AWS.SimpleQueueService."+code)
	}
}

func TestSQSQueuesAreManaged(t *testing.T) {
	t.Parallel()
	const name = "sqs-managed"
	q := newSQSQueue(t, name, "MessageRetentionPeriod", "60", "Policy", `{"Statement": []}`)
	if got := q.attributes("Policy", "MessageRetentionPeriod"); got["Policy"] != `{"Statement": []}` || got["MessageRetentionPeriod"] != "60" {
		t.Errorf("the attributes are %v", got)
	}
	ctx := t.Context()
	create := func(attributes map[string]string) error {
		_, err := q.c.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String(name), Attributes: attributes})
		return err
	}
	q.must(create(map[string]string{"VisibilityTimeout": "30"}))
	wantCode(t, create(map[string]string{"VisibilityTimeout": "31"}), "QueueAlreadyExists")
	_, err := q.c.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{QueueUrl: q.url, Attributes: map[string]string{"VisibilityTimeout": "31", "Policy": "", "KmsMasterKeyId": "k"}})
	q.must(err)
	q.must(create(map[string]string{"VisibilityTimeout": "31"}))
	all := q.attributes("All")
	if _, has := all["Policy"]; has || all["VisibilityTimeout"] != "31" || all["SqsManagedSseEnabled"] != "false" || all["FifoQueue"] != "" {
		t.Errorf("the attributes are %v", all)
	}

	_, err = q.c.AddPermission(ctx, &sqs.AddPermissionInput{QueueUrl: q.url, Label: aws.String("l"), AWSAccountIds: []string{"123456789012"}, Actions: []string{"SendMessage"}})
	q.must(err)
	if !strings.Contains(q.attributes("Policy")["Policy"], `"Sid":"l"`) {
		t.Error("the policy has no permission")
	}
	_, err = q.c.AddPermission(ctx, &sqs.AddPermissionInput{QueueUrl: q.url, Label: aws.String("l"), AWSAccountIds: []string{"123456789012"}, Actions: []string{"*"}})
	wantCode(t, err, "InvalidParameterValue") // there is one with this label
	_, err = q.c.RemovePermission(ctx, &sqs.RemovePermissionInput{QueueUrl: q.url, Label: aws.String("l")})
	q.must(err)
	_, err = q.c.RemovePermission(ctx, &sqs.RemovePermissionInput{QueueUrl: q.url, Label: aws.String("l")})
	wantCode(t, err, "InvalidParameterValue")
	if policy, has := q.attributes("Policy")["Policy"]; has {
		t.Errorf("without permissions the policy is %s", policy)
	}

	_, err = q.c.TagQueue(ctx, &sqs.TagQueueInput{QueueUrl: q.url, Tags: map[string]string{"Name": "a b/c=d", "team": ""}})
	q.must(err)
	_, err = q.c.UntagQueue(ctx, &sqs.UntagQueueInput{QueueUrl: q.url, TagKeys: []string{"team", "unknown"}})
	q.must(err)
	tags, err := q.c.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: q.url})
	q.must(err)
	if d := cmp.Diff(map[string]string{"Name": "a b/c=d"}, tags.Tags); d != "" {
		t.Errorf("the tags are others (-want +got):\n%s", d)
	}

	list, err := q.c.ListQueues(ctx, &sqs.ListQueuesInput{QueueNamePrefix: aws.String(name), MaxResults: aws.Int32(1)})
	q.must(err)
	if d := cmp.Diff([]string{*q.url}, list.QueueUrls); d != "" || list.NextToken != nil {
		t.Errorf("other queues are listed (-want +got):\n%s", d)
	}
	found, err := q.c.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: aws.String(name)})
	q.must(err)
	if *found.QueueUrl != *q.url {
		t.Errorf("the queue is at %s, want %s", *found.QueueUrl, *q.url)
	}
	second := newSQSQueue(t, name+"-2")
	list, err = q.c.ListQueues(ctx, &sqs.ListQueuesInput{QueueNamePrefix: aws.String(name), MaxResults: aws.Int32(1)})
	q.must(err)
	list, err = q.c.ListQueues(ctx, &sqs.ListQueuesInput{QueueNamePrefix: aws.String(name), MaxResults: aws.Int32(1), NextToken: list.NextToken})
	q.must(err)
	if d := cmp.Diff([]string{*second.url}, list.QueueUrls); d != "" || list.NextToken != nil {
		t.Errorf("the second page has other queues (-want +got):\n%s", d)
	}
	list, err = q.c.ListQueues(ctx, &sqs.ListQueuesInput{QueueNamePrefix: aws.String(name)})
	q.must(err)
	if len(list.QueueUrls) != 2 || list.NextToken != nil {
		t.Errorf("who names no size gets %v and the token %v, want both queues and none", list.QueueUrls, list.NextToken)
	}
	if none := q.attributes(); none != nil {
		t.Errorf("who asks for no attributes gets %v", none)
	}
	_, err = q.c.DeleteQueue(ctx, &sqs.DeleteQueueInput{QueueUrl: q.url})
	q.must(err)
	_, err = q.c.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: aws.String(name)})
	if _, typed := errors.AsType[*types.QueueDoesNotExist](err); !typed {
		t.Errorf("a deleted queue has the URL %v", err)
	}
	q.must(create(nil)) // the name is free at once
	q.send("new")
	q.wantBodies(q.receive(1, 30), "new")
}

// queueNamed is the id of a queue in the REST API.
func (c customer) queueNamed(name string) string {
	c.t.Helper()
	var list struct {
		Queues []struct{ ID, Name string }
	}
	c.must(http.StatusOK, &list, "GET", "/queues", "")
	i := slices.IndexFunc(list.Queues, func(q struct{ ID, Name string }) bool { return q.Name == name })
	if i < 0 {
		c.t.Fatalf("the REST API does not list %s", name)
	}
	return list.Queues[i].ID
}

func TestSQSAndRESTClientsShareQueues(t *testing.T) {
	t.Parallel()
	q := newSQSQueue(t, "sqs-shared")
	q.send(`a "text"`)
	c := newCustomer(t)
	id := c.queueNamed("sqs-shared")
	path, group := "/queues/"+id, c.group(id, "rest")
	var shown struct {
		Attributes map[string]string `json:"sqs_attributes"`
	}
	c.must(http.StatusOK, &shown, "GET", path, "")
	if shown.Attributes == nil {
		t.Error("the REST API does not say that an SQS client has made the queue")
	}
	c.must(http.StatusCreated, nil, "POST", path+"/messages", `{"messages":[{"body":{"n":1},"attributes":{"size":3}}]}`)
	var got []struct {
		Message struct{ Body json.RawMessage }
	}
	c.must(http.StatusOK, &got, "GET", path+"/groups/"+group+"/messages?max_msgs=10", "")
	if len(got) != 2 || string(got[0].Message.Body) != `"a \"text\""` {
		t.Errorf("the REST API returns %v", got)
	}
	m := q.wantBodies(q.receive(1, 30), `a "text"`, `{"n":1}`)[1]
	if got := m.MessageAttributes["size"]; *got.DataType != "Number" || *got.StringValue != "3" {
		t.Errorf("the attribute is %+v", got)
	}
}

func TestSQSClientsMaySendToTheURLOfAQueue(t *testing.T) {
	t.Parallel()
	q := newSQSQueue(t, "sqs-url")
	p := service.Env.Projects[0]
	direct := sqsQueue{t, sqs.New(sqs.Options{ // as those for PHP and Ruby do; a token is left over from a user's environment
		BaseEndpoint: q.url, Region: "fifo", Credentials: credentials.NewStaticCredentialsProvider(p.AccessKey, p.SecretKey, "left over"),
		APIOptions: []func(*middleware.Stack) error{smithyhttp.AddHeaderValue("X-Amzn-Trace-Id", "Root=1-2-3")},
	}), q.url}
	direct.send("x")
	if m := q.wantBodies(direct.receive(1, 30), "x")[0]; m.Attributes["AWSTraceHeader"] != "Root=1-2-3" {
		t.Errorf("the message has no trace: %v", m.Attributes)
	}
	answer, err := http.Get(*q.url)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if text, err := io.ReadAll(answer.Body); err != nil || answer.StatusCode != http.StatusNotFound || string(text) != "<UnknownOperationException/>" {
		t.Errorf("the URL in a browser is answered with status %d and %s, %v", answer.StatusCode, text, err)
	}
}

func TestSQSClientsSeeTheirProjectAlone(t *testing.T) {
	t.Parallel()
	q := newSQSQueue(t, "sqs-private")
	q.send("secret")
	m := q.receive(1, 30)[0]
	stranger := sqsQueue{t, sqsClient(1), q.url}
	ctx := t.Context()
	_, err := stranger.c.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: q.url})
	wantCode(t, err, missingQueue)
	wantCode(t, stranger.remove(m), missingQueue)
	_, err = stranger.c.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: aws.String("sqs-private")})
	wantCode(t, err, missingQueue)
	_, err = stranger.c.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: aws.String("sqs-private"), MessageBody: aws.String("x")})
	wantCode(t, err, missingQueue)

	_, err = sqsClientWith(service.Env.Projects[0].AccessKey, "wrong").ListQueues(ctx, &sqs.ListQueuesInput{})
	wantCode(t, err, "SignatureDoesNotMatch")
}

func TestSQSClientsDoWhatTheirKeysPermit(t *testing.T) {
	t.Parallel()
	q, other := newSQSQueue(t, "sqs-permitted"), newSQSQueue(t, "sqs-not-permitted")
	c := newCustomer(t)
	var key struct{ ID, Secret string }
	c.must(http.StatusCreated, &key, "POST", "/access-keys", fmt.Sprintf(`{"queues":[{"queue_id":%q,"permissions":["produce"]}]}`, c.queueNamed("sqs-permitted")))
	producer := sqsQueue{t, sqsClientWith(key.ID, key.Secret), q.url}
	producer.send("x")
	ctx := t.Context()
	_, err := producer.c.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: q.url})
	wantCode(t, err, "AccessDenied")
	_, err = producer.c.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: aws.String("sqs-forbidden")})
	wantCode(t, err, "AccessDenied")
	_, err = producer.c.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: other.url, MessageBody: aws.String("x")})
	wantCode(t, err, missingQueue)
	q.wantBodies(q.receive(1, 30), "x")
}
