//go:build durability

package upgrade

import (
	"maps"
	"testing"

	"dms/e2e"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// sqsUser calls the SQS API of "dms dev" and fails the test on any error.
type sqsUser struct {
	t *testing.T
	c *sqs.Client
}

func newSQSUser(t *testing.T, p *e2e.Process) sqsUser {
	key := p.Env.Projects[0]
	return sqsUser{t, sqs.New(sqs.Options{
		Region: "local-1", BaseEndpoint: &p.Env.Endpoint,
		Credentials: credentials.NewStaticCredentialsProvider(key.AccessKey, key.SecretKey, ""),
	})}
}

func (u sqsUser) must(_ any, err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

func (u sqsUser) createFIFO(name string, attributes map[string]string) *string {
	u.t.Helper()
	all := map[string]string{"FifoQueue": "true", "ContentBasedDeduplication": "true", "VisibilityTimeout": "600"}
	maps.Copy(all, attributes)
	out, err := u.c.CreateQueue(u.t.Context(), &sqs.CreateQueueInput{QueueName: aws.String(name + ".fifo"), Attributes: all})
	u.must(out, err)
	return out.QueueUrl
}

// send uses the first letter of each body as its message group.
func (u sqsUser) send(queue *string, bodies ...string) {
	u.t.Helper()
	for _, body := range bodies {
		u.must(u.c.SendMessage(u.t.Context(), &sqs.SendMessageInput{QueueUrl: queue, MessageBody: &body, MessageGroupId: aws.String(body[:1])}))
	}
}

func (u sqsUser) receive(queue *string, want string) (handle *string) {
	u.t.Helper()
	out, err := u.c.ReceiveMessage(u.t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 20})
	u.must(out, err)
	if len(out.Messages) != 1 {
		u.t.Fatalf("received %d messages, want %q", len(out.Messages), want)
	}
	if got := *out.Messages[0].Body; got != want {
		u.t.Fatalf("received %q, want %q", got, want)
	}
	return out.Messages[0].ReceiptHandle
}

func TestSQSAndHibernatingQueuesOfAReleaseKeepWorking(t *testing.T) {
	t.Parallel()
	for _, name := range []string{sqsRelease, routingRelease, deliveryRelease, movingRelease, plainRelease, lastRelease} {
		t.Run(name, func(t *testing.T) { upgradeSQSQueues(t, released[name]) })
	}
}

func upgradeSQSQueues(t *testing.T, before string) {
	folder := t.TempDir()
	p := startDev(t, before, folder)
	u := newSQSUser(t, p)
	dead := u.createFIFO("dead", nil)
	hibernating := u.createFIFO("unused", nil) // a new queue has no stream
	arn, err := u.c.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: dead, AttributeNames: []types.QueueAttributeName{"QueueArn"}})
	u.must(arn, err)
	policy := map[string]string{"RedrivePolicy": `{"deadLetterTargetArn":"` + arn.Attributes["QueueArn"] + `","maxReceiveCount":"1"}`}
	orders := u.createFIFO("orders", policy)
	remove := func(handle *string) {
		t.Helper()
		u.must(u.c.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: orders, ReceiptHandle: handle}))
	}
	u.send(orders, "a1", "a2", "b1", "b2")
	inFlight := u.receive(orders, "a1")
	remove(u.receive(orders, "b1"))
	u.must(nil, p.Stop(t.Context()))

	u = newSQSUser(t, startDev(t, present, folder))
	u.createFIFO("orders", policy) // the same attributes are no conflict
	failed := u.receive(orders, "b2")
	remove(inFlight)
	u.receive(orders, "a2")
	u.must(u.c.ChangeMessageVisibility(t.Context(), &sqs.ChangeMessageVisibilityInput{QueueUrl: orders, ReceiptHandle: failed}))
	u.receive(dead, "b2")
	u.send(hibernating, "c1")
	u.receive(hibernating, "c1")
}
