package webidentity

import (
	"errors"
	"net/url"
	"os"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectCode(t *testing.T, err error, want string) {
	t.Helper()
	var coded interface{ ErrorCode() string }
	if !errors.As(err, &coded) || coded.ErrorCode() != want {
		t.Fatalf("got %v, want %s", err, want)
	}
}

func TestTokenFile(t *testing.T) {
	// The SDK creates its STS client before it reads AWS_ENDPOINT_URL.
	for _, name := range []string{"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_STS"} {
		if u, err := url.Parse(os.Getenv(name)); err != nil || u.Hostname() != "127.0.0.1" {
			t.Fatalf("%s must be a URL on 127.0.0.1; run make test-compat", name)
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	ctx := t.Context()
	cfg, err := config.LoadDefaultConfig(ctx)
	check(t, err)
	queues, topics := sqs.NewFromConfig(cfg), sns.NewFromConfig(cfg)
	if want := os.Getenv("EXPECTED_ERROR"); want != "" {
		_, err := queues.ListQueues(ctx, nil)
		expectCode(t, err, want)
		return
	}
	queue, err := queues.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: new("go"), Attributes: map[string]string{"VisibilityTimeout": "3600"}})
	check(t, err)
	topic, err := topics.CreateTopic(ctx, &sns.CreateTopicInput{Name: new("go")})
	check(t, err)
	about, err := queues.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: queue.QueueUrl, AttributeNames: []types.QueueAttributeName{"QueueArn"}})
	check(t, err)
	_, err = topics.Subscribe(ctx, &sns.SubscribeInput{
		TopicArn: topic.TopicArn, Protocol: new("sqs"), Endpoint: new(about.Attributes["QueueArn"]), Attributes: map[string]string{"RawMessageDelivery": "true"},
	})
	check(t, err)
	roundTrip := func(delay int32) {
		_, err := queues.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: queue.QueueUrl, MessageBody: new("sent"), DelaySeconds: delay})
		check(t, err)
		_, err = topics.Publish(ctx, &sns.PublishInput{TopicArn: topic.TopicArn, Message: new("published")})
		check(t, err)
		for missing := map[string]bool{"sent": true, "published": true}; len(missing) > 0; {
			got, err := queues.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: queue.QueueUrl, WaitTimeSeconds: 20})
			check(t, err)
			for _, m := range got.Messages {
				delete(missing, *m.Body)
				_, err = queues.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: queue.QueueUrl, ReceiptHandle: m.ReceiptHandle})
				check(t, err)
			}
		}
	}

	first, err := cfg.Credentials.Retrieve(ctx)
	check(t, err)
	roundTrip(int32(time.Until(first.Expires).Seconds()) + 2) // the credentials expire during a poll
	roundTrip(0)
	_, err = queues.ListQueues(ctx, nil, func(o *sqs.Options) {
		o.Credentials = credentials.NewStaticCredentialsProvider(first.AccessKeyID, first.SecretAccessKey, first.SessionToken)
	})
	expectCode(t, err, "ExpiredToken")
}
