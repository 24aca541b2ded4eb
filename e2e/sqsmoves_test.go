package e2e

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

func TestSQSTasksThatMoveMessagesTellHowTheyGo(t *testing.T) {
	t.Parallel()
	dead, other := newSQSQueue(t, "sqs-moving-dead"), newSQSQueue(t, "sqs-moving-other")
	arn := dead.attributes("QueueArn")["QueueArn"]
	newSQSQueue(t, "sqs-moving", "RedrivePolicy", fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, arn))
	for range 20 {
		dead.send("x")
	}
	began := time.Now().Add(-time.Second)
	task, err := dead.c.StartMessageMoveTask(t.Context(), &sqs.StartMessageMoveTaskInput{
		SourceArn: &arn, DestinationArn: aws.String(other.attributes("QueueArn")["QueueArn"]), MaxNumberOfMessagesPerSecond: aws.Int32(1),
	})
	dead.must(err)
	last := func() types.ListMessageMoveTasksResultEntry {
		t.Helper()
		list, err := dead.c.ListMessageMoveTasks(t.Context(), &sqs.ListMessageMoveTasksInput{SourceArn: &arn})
		dead.must(err)
		if len(list.Results) != 1 {
			t.Fatalf("%d tasks are listed, want 1", len(list.Results))
		}
		return list.Results[0]
	}
	got := last()
	started := time.UnixMilli(got.StartedTimestamp)
	if *got.Status != "RUNNING" || aws.ToString(got.TaskHandle) != *task.TaskHandle || *got.ApproximateNumberOfMessagesToMove != 20 || *got.MaxNumberOfMessagesPerSecond != 1 || started.Before(began) || started.After(time.Now()) {
		t.Errorf("the task is %+v, started %v", got, started)
	}
	_, err = other.c.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: other.url})
	dead.must(err)
	for got = last(); *got.Status == "RUNNING"; got = last() {
	}
	if *got.Status != "FAILED" || aws.ToString(got.FailureReason) != missingQueue || got.TaskHandle != nil {
		t.Errorf("without its destination the task is %+v", got)
	}

	handle := func(task, source string) string {
		return base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"taskId":%q,"sourceArn":%q}`, task, source))
	}
	for h, code := range map[string]string{"nonsense": "InvalidParameterValue", handle("unknown", arn): "ResourceNotFoundException", handle("unknown", arn+"x"): "ResourceNotFoundException"} {
		_, err := dead.c.CancelMessageMoveTask(t.Context(), &sqs.CancelMessageMoveTaskInput{TaskHandle: &h})
		wantCode(t, err, code)
	}
}

func TestAKeyMovesNoMessagesIntoQueuesThatItDoesNotManage(t *testing.T) {
	t.Parallel()
	policy := func(to sqsQueue) string {
		return fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, to.attributes("QueueArn")["QueueArn"])
	}
	own := newSQSQueue(t, "sqs-of-key")
	other := newSQSQueue(t, "sqs-not-of-key", "RedrivePolicy", policy(own))
	c, ctx := newCustomer(t), t.Context()
	on := func(name, permission string) string {
		return fmt.Sprintf(`{"queue_id":%q,"permissions":[%q]}`, c.queueNamed(name), permission)
	}
	for _, key := range []struct{ more, policy, move string }{
		{"", "InvalidParameterValue", "AccessDenied"},
		{"," + on("sqs-not-of-key", "consume"), "AccessDenied", "AccessDenied"},
		{"," + on("sqs-not-of-key", "manage"), "<nil>", "<nil>"},
	} {
		var made struct{ ID, Secret string }
		c.must(http.StatusCreated, &made, "POST", "/access-keys", `{"queues":[`+on("sqs-of-key", "manage")+key.more+`]}`)
		client := sqsClientWith(made.ID, made.Secret)
		_, err := client.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{QueueUrl: own.url, Attributes: map[string]string{"RedrivePolicy": policy(other)}})
		wantCode(t, err, key.policy)
		_, err = client.StartMessageMoveTask(ctx, &sqs.StartMessageMoveTaskInput{SourceArn: aws.String(own.attributes("QueueArn")["QueueArn"])})
		wantCode(t, err, key.move)
		c.must(http.StatusNoContent, nil, "DELETE", "/access-keys/"+made.ID, "")
	}
}
