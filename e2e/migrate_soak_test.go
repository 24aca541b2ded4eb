//go:build soak

package e2e

import (
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

func TestALargeAccountMigrates(t *testing.T) {
	m := migration{from: newSide(t, 0), to: newSide(t, 0)}
	testMigratedDefinitions(m, 400)
	// Both demo projects have one account number, so queues that were created in the same second would count as one.
	m.to = newSide(t, 1)
	testKilledMigration(m, 100_000, 1000)
}

// TestMigrationSpeed compares the command with 16 consumers that only receive and delete, beside the source and 10 ms away from it.
func TestMigrationSpeed(t *testing.T) {
	const n = 20_000
	m := migration{from: newSide(t, 0), to: newSide(t, 1)}
	for i, latency := range []time.Duration{0, 10 * time.Millisecond} {
		queue, m := fmt.Sprint("timed", i), m
		if m.create(queue); latency > 0 {
			m.from = m.from.proxied(func(_ string, _ []byte, forward func() (int, []byte)) (int, []byte) {
				time.Sleep(latency)
				return forward()
			})
		}
		source := sqs.New(m.from.sqs.Options(), func(o *sqs.Options) {
			o.BaseEndpoint, o.HTTPClient = &m.from.endpoint, &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}
		})
		var alone, moving time.Duration
		for range 3 {
			m.from.fill(queue, n, 1)
			begin := time.Now()
			drain(t, source, queue, n)
			alone += time.Since(begin)
			m.from.fill(queue, n, 1)
			begin = time.Now()
			m.run(0, "migrate messages "+queue, fmt.Sprint(queue, " ", n, " 0 0"))
			moving += time.Since(begin)
			begin = time.Now()
			m.run(0, "migrate messages "+queue) // the polls that find the queue empty are not part of the rate
			moving -= time.Since(begin)
		}
		t.Logf("latency %v: receive and delete %.0f/s, move %.0f/s, ratio %.2f", latency, 3*n/alone.Seconds(), 3*n/moving.Seconds(), alone.Seconds()/moving.Seconds())
	}
}

func drain(t *testing.T, c *sqs.Client, queue string, n int64) {
	var all sync.WaitGroup
	var received atomic.Int64
	for range 16 {
		all.Go(func() {
			for received.Load() < n {
				out, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{
					QueueUrl: &queue, MaxNumberOfMessages: 10, MessageAttributeNames: []string{"All"}, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
				})
				if err == nil && len(out.Messages) > 0 {
					received.Add(int64(len(out.Messages)))
					in := &sqs.DeleteMessageBatchInput{QueueUrl: &queue}
					for i, m := range out.Messages {
						in.Entries = append(in.Entries, types.DeleteMessageBatchRequestEntry{Id: new(strconv.Itoa(i)), ReceiptHandle: m.ReceiptHandle})
					}
					_, err = c.DeleteMessageBatch(t.Context(), in)
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
}
