package node_test

import (
	"fmt"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/testkit"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

func TestDeliveryScanFindsUnannouncedMessages(t *testing.T) {
	t.Parallel()
	c := nodetest.StartNodes(t, 1, func(c *config.Config) { c.Tenants.Limits.Queues, c.Queues.SleepAfter = 1, 0 })
	ctx, id := t.Context(), c.AccessKey(0).Project
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c.Manager(t, 0).CreateQueue()
	b, conn, err := c.Node(t, 0).ProjectStorage(ctx, id)
	check(err)
	defer conn.Close()
	to, err := b.QueueNamed(ctx, id, "orders", true)
	check(err)
	var topic domain.Queue
	for i := range 5 { // more streams than the queue limit alone allows
		topic, err = b.CreateQueue(ctx, id, domain.NewQueue{Name: fmt.Sprint(domain.TopicPrefix, i), Mode: domain.Normal, SQS: map[string]string{"sns.Region": "r"}})
		check(err)
	}
	_, err = b.CreateGroupsAt(ctx, topic.Ref, []domain.NewGroup{{Name: "g", Routing: domain.Routing{Target: &domain.GroupTarget{Queue: domain.Destination{ID: to.Queue}}}}})
	check(err)
	account, err := jsclient.Open(conn, schema.StreamOf, schema.OwnSubject)
	check(err)
	testkit.Eventually(t, func() (string, bool) {
		b.Node.LetGoUnused(topic.Ref, 0)
		for _, h := range b.Node.AllCoordinators() {
			if h.Queue.Ref == topic.Ref {
				return "the topic still has a coordinator", false
			}
		}
		return "", true
	})
	_, err = account.Publish(ctx, &nats.Msg{Subject: schema.MessageSubject(topic.Ref.Queue, nil), Header: nats.Header{}, Data: []byte(`{"body":1}`)}, "id")
	check(err)
	testkit.Eventually(t, func() (string, bool) {
		q, err := b.Queue(ctx, to)
		return fmt.Sprint("the target is empty: ", err), q.Messages == 1
	})
}
