package api

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/testkit"
)

// sqs does an action as an SQS client of a node does, and returns the answer.
func sqs(t *testing.T, c *nodetest.Cluster, node int, action, body string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, c.URL(t, node)+"/", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	key := c.AccessKey(0)
	if err := accesskey.SignAmazon(r, []byte(body), key.ID, key.Secret, "eu-west-1", "sqs", time.Now()); err != nil {
		t.Fatal(err)
	}
	resp, err := (&http.Client{CheckRedirect: testkit.NoRedirect}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(answer)
}

// Terraform asks for a queue that it has deleted until it is missing many times in a row.
func TestAQueueThatAnSQSClientHasDeletedIsMissingOnAllNodes(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	want := func(part string, node int, action, body string) {
		t.Helper()
		if got := sqs(t, c, node, action, body); !strings.Contains(got, part) {
			t.Errorf("node %d answers %s with %s, want %s", node, action, got, part)
		}
	}
	const queue = `{"QueueUrl":"orders"`
	for range 3 { // the name is free at once
		want("/orders", 0, "CreateQueue", `{"QueueName":"orders"}`)
		for node := range nodetest.Size { // all know the queue then
			want("MessageId", node, "SendMessage", queue+`,"MessageBody":"x"}`)
			want("Body", node, "ReceiveMessage", queue+`,"WaitTimeSeconds":20}`)
		}
		want("{}", 0, "DeleteQueue", queue+"}")
		for node := range nodetest.Size {
			want("#QueueDoesNotExist", node, "GetQueueUrl", `{"QueueName":"orders"}`)
			want("#QueueDoesNotExist", node, "GetQueueAttributes", queue+`,"AttributeNames":["All"]}`)
			want("#QueueDoesNotExist", node, "ListQueueTags", queue+"}")
			want("#QueueDoesNotExist", node, "SendMessage", queue+`,"MessageBody":"x"}`)
			want("#QueueDoesNotExist", node, "ReceiveMessage", queue+"}")
			want("#QueueDoesNotExist", node, "PurgeQueue", queue+"}")
		}
	}
}
