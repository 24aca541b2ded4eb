//go:build durability

package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"dms/e2e/cluster"
)

const (
	pacedMessages  = 5000
	pacedRate      = 100
	pacedConsumers = 16
)

// pacedRun records when SQS consumers received messages.
type pacedRun struct {
	*fanOut
	began time.Time

	mu       sync.Mutex
	arrivals []time.Duration // including redeliveries
	seen     map[string]bool
}

func TestRateHoldsThroughACoordinatorCrash(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Options{Network: "127.61.0", Projects: 1, Queues: 1})
	r := &pacedRun{fanOut: &fanOut{T: t, c: c, ctx: ctx}, seen: make(map[string]bool)}
	r.check(err)
	t.Cleanup(func() { r.check(c.Close()) })
	r.prepare()

	var running sync.WaitGroup
	defer func() { cancel(); running.Wait() }()
	r.began = time.Now()
	for range pacedConsumers {
		running.Go(r.consume)
	}
	r.awaitDistinct(pacedMessages / 3)
	reads := make([]int, len(c.Nodes))
	for i := range reads {
		reads[i] = r.metric(i, `dms_group_read_messages_total\{`)
	}
	coordinator := slices.Index(reads, slices.Max(reads))
	r.check(c.Nodes[coordinator].Process.Kill())
	c.Nodes[coordinator].Process = nil
	killed := time.Since(r.began)
	r.awaitDistinct(pacedMessages * 2 / 3)
	_, err = c.Run(ctx)
	r.check(err)
	r.awaitDistinct(pacedMessages)
	cancel()
	running.Wait()

	for i, at := range r.arrivals {
		if allowed := pacedRate*at.Seconds() + pacedRate; float64(i+1) > allowed {
			t.Fatalf("%d messages were delivered by %v; at most %.0f are allowed", i+1, at, allowed)
		}
	}
	t.Logf("%d deliveries in %v; node %d, which had read %d of %v messages, was killed at %v",
		len(r.arrivals), r.arrivals[len(r.arrivals)-1], coordinator, reads[coordinator], reads, killed)
}

// prepare fills the queue, and sets the rate of its SQS group.
func (r *pacedRun) prepare() {
	r.check(r.call(sqsVersion, "CreateQueue", nil, "QueueName", "paced"))
	var list struct{ Queues, Groups []struct{ ID string } }
	path := "/v2/" + r.c.Projects[0].ID + "/queues"
	r.check(r.c.Do(r.ctx, 0, 0, "GET", path, "", 200, &list))
	path += "/" + list.Queues[0].ID
	for sent := 0; sent < pacedMessages; sent += 10 {
		entries := []string{"QueueUrl", "paced"}
		for i := range 10 {
			entry := fmt.Sprintf("SendMessageBatchRequestEntry.%d.", i+1)
			entries = append(entries, entry+"Id", strconv.Itoa(i), entry+"MessageBody", strconv.Itoa(sent+i))
		}
		r.check(r.call(sqsVersion, "SendMessageBatch", nil, entries...))
	}
	r.check(r.c.Do(r.ctx, 0, 0, "GET", path+"/groups", "", 200, &list))
	r.check(r.c.Do(r.ctx, 1, 0, "PATCH", path+"/groups/"+list.Groups[0].ID, fmt.Sprintf(`{"delivery":{"rate":%d}}`, pacedRate), 200, nil))
}

// consume receives and deletes messages through all nodes in turn, until the run ends.
func (r *pacedRun) consume() {
	for r.ctx.Err() == nil {
		var received struct {
			Messages []struct{ Body, ReceiptHandle string } `xml:"ReceiveMessageResult>Message"`
		}
		err := r.call(sqsVersion, "ReceiveMessage", &received, "QueueUrl", "paced", "MaxNumberOfMessages", "10", "WaitTimeSeconds", "5", "VisibilityTimeout", "15")
		deletions := []string{"QueueUrl", "paced"}
		r.mu.Lock()
		for i, m := range received.Messages {
			r.arrivals, r.seen[m.Body] = append(r.arrivals, time.Since(r.began)), true
			entry := fmt.Sprintf("DeleteMessageBatchRequestEntry.%d.", i+1)
			deletions = append(deletions, entry+"Id", strconv.Itoa(i), entry+"ReceiptHandle", m.ReceiptHandle)
		}
		r.mu.Unlock()
		if len(received.Messages) > 0 {
			err = r.call(sqsVersion, "DeleteMessageBatch", nil, deletions...)
		}
		if err != nil && r.ctx.Err() == nil {
			r.Error(err)
			return
		}
	}
}

func (r *pacedRun) awaitDistinct(n int) {
	r.Helper()
	r.await(func() error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(r.seen) < n {
			return fmt.Errorf("%d of %d messages have arrived", len(r.seen), n)
		}
		return nil
	})
}
