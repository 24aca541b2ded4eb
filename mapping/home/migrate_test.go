package home

import (
	"context"
	"testing"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"
	"dms/tenancy/testkit"

	"github.com/nats-io/nats.go/jetstream"
)

// A member that has not loaded a consumer yet says that there is none. A group is not taken for a new one for that.
func TestAConsumerThatIsNotLoadedYetIsFound(t *testing.T) {
	a, _ := twoNodes(t, dms.NewQueue{Mode: dms.Normal})
	at := layout.GroupGeneration{GroupRef: dms.GroupRef{QueueRef: a.q.Ref, Group: a.group}}
	asked := 0
	ask := func(ctx context.Context, stream, consumer string) (jetstream.ConsumerInfo, error) {
		if asked++; asked == 1 {
			return jetstream.ConsumerInfo{}, &jetstream.APIError{ErrorCode: streams.CodeNoConsumer}
		}
		return a.ConsumerInfo(ctx, stream, consumer)
	}
	if _, found, err := a.findConsumer(t.Context(), at, ask); found || err != nil {
		t.Errorf("before there is a consumer: %v, %v", found, err)
	}
	config := jetstream.ConsumerConfig{Durable: at.Consumer(), AckPolicy: jetstream.AckExplicitPolicy, Replicas: layout.Replicas}
	if _, err := a.JS.CreateConsumer(testkit.Context(t), layout.StreamName(a.q.Ref.Queue), config); err != nil {
		t.Fatal(err)
	}
	asked = 0
	info, found, err := a.findConsumer(t.Context(), at, ask)
	if !found || err != nil || info.Name != at.Consumer() || asked < 2 {
		t.Errorf("the consumer %q is found after %d questions: %v, %v", info.Name, asked, found, err)
	}
}
