package e2e

import (
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"dms/tenancy/base/testkit"
)

// noBody is the hash of a body without bytes.
const noBody = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// query does an action in the older protocol of SQS, which many clients still speak, with a presigned URL. The path may be that of
// a queue. It returns the text of all elements with a name.
func query(t *testing.T, path, action string, members ...string) (status int, element func(name string) []string) {
	t.Helper()
	form := url.Values{"Action": {action}, "Version": {"2012-11-05"}, "X-Amz-Expires": {"60"}}
	for i := 0; i < len(members); i += 2 {
		form.Set(members[i], members[i+1])
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, service.Env.Endpoint+path+"?"+form.Encode(), nil)
	if err != nil {
		t.Fatal(err)
	}
	p := service.Env.Projects[0]
	signed, _, err := v4.NewSigner().PresignHTTP(t.Context(), aws.Credentials{AccessKeyID: p.AccessKey, SecretAccessKey: p.SecretKey}, r, noBody, "sqs", "eu-west-1", time.Now())
	if err == nil {
		r.URL, err = url.Parse(signed)
	}
	if err != nil {
		t.Fatal(err)
	}
	answer, err := (&http.Client{CheckRedirect: testkit.NoRedirect}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	if root := "<" + action + "Response xmlns="; answer.StatusCode == http.StatusOK && !strings.Contains(string(text), root) {
		t.Errorf("%s is answered with %s", action, text)
	}
	return answer.StatusCode, func(name string) (all []string) {
		for _, m := range regexp.MustCompile("<"+name+">([^<]*)</"+name+">").FindAllStringSubmatch(string(text), -1) {
			all = append(all, m[1])
		}
		return all
	}
}

func TestSQSInItsOlderProtocol(t *testing.T) {
	t.Parallel()
	dead, q := newSQSQueue(t, "query-dead"), newSQSQueue(t, "query")
	at := func(q sqsQueue) string {
		u, err := url.Parse(*q.url)
		if err != nil {
			t.Fatal(err)
		}
		return u.Path
	}
	path, arn := at(q), dead.attributes("QueueArn")["QueueArn"]
	// want does an action, of which an element has to have these texts. nil is any.
	want := func(name string, want []string, path, action string, members ...string) []string {
		t.Helper()
		status, element := query(t, path, action, members...)
		got := element(name)
		if failed := status != http.StatusOK; failed != (name == "Code") {
			t.Errorf("%s is answered with status %d: %v", action, status, element("Message"))
		}
		if want != nil && !slices.Equal(got, want) {
			t.Errorf("%s is answered with %s %q, want %q", action, name, got, want)
		}
		return got
	}
	none, body := []string{}, []string{"a &amp; b"}
	want("QueueUrl", []string{*q.url}, "/", "CreateQueue", "QueueName", "query", "Attribute.Name", "VisibilityTimeout", "Attribute.Value", "30")
	want("QueueUrl", []string{*q.url}, at(dead), "GetQueueUrl", "QueueName", "query")
	want("Value", []string{arn}, path, "GetQueueAttributes", "QueueUrl", *dead.url, "AttributeName.1", "QueueArn") // it wins over the path
	want("QueueUrl", []string{*q.url, *dead.url}, "/", "ListQueues", "QueueNamePrefix", "query")
	want("RequestId", nil, path, "SetQueueAttributes", "Attribute.1.Name", "RedrivePolicy", "Attribute.1.Value", `{"deadLetterTargetArn":"`+arn+`","maxReceiveCount":1}`)
	want("QueueUrl", []string{*q.url}, at(dead), "ListDeadLetterSourceQueues")
	want("Value", []string{"30"}, path, "GetQueueAttributes", "AttributeName.1", "VisibilityTimeout")
	want("RequestId", nil, path, "TagQueue", "Tag.1.Key", "k", "Tag.1.Value", "v")
	want("Value", []string{"v"}, path, "ListQueueTags")
	want("RequestId", nil, path, "UntagQueue", "TagKey.1", "k")
	want("Value", none, path, "ListQueueTags")
	want("RequestId", nil, path, "AddPermission", "Label", "l", "AWSAccountId.1", "123456789012", "ActionName.1", "SendMessage")
	want("RequestId", nil, path, "RemovePermission", "Label", "l")

	want("MD5OfMessageBody", []string{"9fed43e0f68e6c705d96bd051704f1f2"}, path, "SendMessage", "MessageBody", "a & b")
	handle := want("ReceiptHandle", nil, path, "ReceiveMessage", "AttributeName", "All")
	if len(handle) != 1 {
		t.Fatalf("%d messages come, want 1", len(handle))
	}
	want("RequestId", nil, path, "ChangeMessageVisibility", "ReceiptHandle", handle[0], "VisibilityTimeout", "60")
	want("Id", []string{"x"}, path, "ChangeMessageVisibilityBatch", "ChangeMessageVisibilityBatchRequestEntry.1.Id", "x", "ChangeMessageVisibilityBatchRequestEntry.1.ReceiptHandle", handle[0], "ChangeMessageVisibilityBatchRequestEntry.1.VisibilityTimeout", "0")
	want("Body", body, at(dead), "ReceiveMessage", "WaitTimeSeconds", "10", "VisibilityTimeout", "0")
	if len(want("TaskHandle", nil, "/", "StartMessageMoveTask", "SourceArn", arn)) != 1 {
		t.Error("a task has no handle")
	}
	handle = want("ReceiptHandle", nil, path, "ReceiveMessage", "WaitTimeSeconds", "10")
	want("SourceArn", []string{arn}, "/", "ListMessageMoveTasks", "SourceArn", arn)
	want("Code", []string{"InvalidParameterValue"}, "/", "CancelMessageMoveTask", "TaskHandle", "x")
	want("RequestId", nil, path, "DeleteMessage", "ReceiptHandle", handle[0])
	want("Id", []string{"a", "b"}, path, "SendMessageBatch", "SendMessageBatchRequestEntry.1.Id", "a", "SendMessageBatchRequestEntry.1.MessageBody", "1", "SendMessageBatchRequestEntry.2.Id", "b", "SendMessageBatchRequestEntry.2.MessageBody", "2")
	handle = want("ReceiptHandle", nil, path, "ReceiveMessage", "MaxNumberOfMessages", "10")
	want("Id", []string{"a"}, path, "DeleteMessageBatch", "DeleteMessageBatchRequestEntry.1.Id", "a", "DeleteMessageBatchRequestEntry.1.ReceiptHandle", handle[0])
	want("RequestId", nil, path, "PurgeQueue")
	q.awaitCounts("0", "0", "0")

	for range 10 {
		dead.send("x")
	}
	task := want("TaskHandle", nil, "/", "StartMessageMoveTask", "SourceArn", arn, "DestinationArn", q.attributes("QueueArn")["QueueArn"], "MaxNumberOfMessagesPerSecond", "1")
	if len(want("ApproximateNumberOfMessagesMoved", nil, "/", "CancelMessageMoveTask", "TaskHandle", strings.Join(task, ""))) != 1 {
		t.Error("a task that is cancelled does not say what it has moved")
	}
	want("Name", []string{"SenderId"}, at(dead), "ReceiveMessage", "AttributeName.1", "SenderId", "MessageSystemAttributeName.1", "All") // the older list counts

	// A message that asks for no delay has that of its FIFO queue. The SDKs for Go cannot send the 0.
	late := newSQSQueue(t, "late.fifo", "FifoQueue", "true", "ContentBasedDeduplication", "true", "DelaySeconds", "5")
	want("MessageId", nil, at(late), "SendMessage", "MessageBody", "x", "MessageGroupId", "g", "DelaySeconds", "0")
	want("Body", none, at(late), "ReceiveMessage")
	want("Body", []string{"x"}, at(late), "ReceiveMessage", "WaitTimeSeconds", "10")

	want("Code", []string{"AWS.SimpleQueueService.NonExistentQueue"}, path+"x", "ReceiveMessage")
	want("Code", []string{"InvalidAction"}, path, "ListQueues")
	want("Code", []string{"InvalidAction"}, path, "CreateQueue", "QueueName", "query")
	want("Code", []string{"InvalidAction"}, "/", "Nonsense")
	want("RequestId", nil, path, "DeleteQueue")
	want("Code", []string{"AWS.SimpleQueueService.NonExistentQueue"}, "/", "GetQueueUrl", "QueueName", "query")
}
