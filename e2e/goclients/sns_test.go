package goclients

import (
	"errors"
	"maps"
	"os"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"gocloud.dev/pubsub"
	"gocloud.dev/pubsub/awssnssqs"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pipeline is a topic with a subscribed queue of the same name.
type pipeline struct {
	sns          *sns.Client
	sqs          *sqs.Client
	topic, queue *string
}

func newPipeline(t *testing.T, name, raw string) pipeline {
	endpoint := os.Getenv("AWS_ENDPOINT_URL")
	if endpoint == "" {
		t.Fatal("AWS_ENDPOINT_URL is not set; run make test-compat")
	}
	config := aws.Config{
		BaseEndpoint: &endpoint, Region: "eu-west-1",
		Credentials: credentials.NewStaticCredentialsProvider(os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY"), ""),
	}
	ctx, p := t.Context(), pipeline{sns: sns.NewFromConfig(config), sqs: sqs.NewFromConfig(config)}
	topic, err := p.sns.CreateTopic(ctx, &sns.CreateTopicInput{Name: &name})
	check(t, err)
	queue, err := p.sqs.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &name, Attributes: map[string]string{"VisibilityTimeout": "3600"}})
	check(t, err)
	p.topic, p.queue = topic.TopicArn, queue.QueueUrl
	about, err := p.sqs.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: p.queue, AttributeNames: []sqstypes.QueueAttributeName{"QueueArn"}})
	check(t, err)
	_, err = p.sns.Subscribe(ctx, &sns.SubscribeInput{
		TopicArn: p.topic, Protocol: new("sqs"), Endpoint: new(about.Attributes["QueueArn"]), Attributes: map[string]string{"RawMessageDelivery": raw},
	})
	check(t, err)
	return p
}

func (p pipeline) remove(t *testing.T) {
	_, err := p.sns.DeleteTopic(t.Context(), &sns.DeleteTopicInput{TopicArn: p.topic})
	check(t, err)
	_, err = p.sqs.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: p.queue})
	check(t, err)
}

func TestSDK(t *testing.T) {
	ctx, p := t.Context(), newPipeline(t, "sns-go", "true")
	_, err := p.sns.TagResource(ctx, &sns.TagResourceInput{ResourceArn: p.topic, Tags: []types.Tag{{Key: new("team"), Value: new("a")}}})
	check(t, err)
	in := &sns.PublishInput{TopicArn: p.topic, Message: new("a & b"), MessageAttributes: map[string]types.MessageAttributeValue{
		"bytes": {DataType: new("Binary"), BinaryValue: []byte{0, 0xff}},
	}}
	_, err = p.sns.Publish(ctx, in)
	check(t, err)
	got := new(sqs.ReceiveMessageOutput)
	for len(got.Messages) == 0 {
		got, err = p.sqs.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: p.queue, WaitTimeSeconds: 20, MessageAttributeNames: []string{"All"}})
		check(t, err)
	}
	if m := got.Messages[0]; *m.Body != "a & b" || string(m.MessageAttributes["bytes"].BinaryValue) != "\x00\xff" {
		t.Errorf("received %q with %+v", *m.Body, m.MessageAttributes)
	}
	p.remove(t)
	_, err = p.sns.Publish(ctx, in)
	if _, ok := errors.AsType[*types.NotFoundException](err); !ok {
		t.Errorf("publishing to a deleted topic: got %v, want NotFoundException", err)
	}
}

func TestGoCloud(t *testing.T) {
	for _, raw := range []string{"false", "true"} {
		ctx, p := t.Context(), newPipeline(t, "sns-gocloud-"+raw, raw)
		topic, subscription := awssnssqs.OpenSNSTopic(ctx, p.sns, *p.topic, nil), awssnssqs.OpenSubscription(ctx, p.sqs, *p.queue, nil)
		metadata := map[string]string{"a key": "a/value"}
		for _, body := range []string{`{"text":"é"}`, "\x00\xff"} {
			check(t, topic.Send(ctx, &pubsub.Message{Body: []byte(body), Metadata: metadata}))
			m, err := subscription.Receive(ctx)
			check(t, err)
			if m.Ack(); string(m.Body) != body || !maps.Equal(m.Metadata, metadata) {
				t.Errorf("raw=%s: received %q with %v, want %q with %v", raw, m.Body, m.Metadata, body, metadata)
			}
		}
		check(t, errors.Join(topic.Shutdown(ctx), subscription.Shutdown(ctx)))
		p.remove(t)
	}
}
