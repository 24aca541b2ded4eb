package api

import (
	"fmt"
	"path"
	"strings"
	"sync"
	"testing"

	"dms/deploy/node/nodetest"
)

// storedBytes returns the usage that the project's quotas show.
func (a twoAPIs) storedBytes() int {
	var got struct {
		Quotas struct{ Storage struct{ Used int } }
	}
	a.rest.Must(200, "GET", "/quotas/dms?include_storage=true", "", &got)
	return got.Quotas.Storage.Used
}

func bulkOf(count, size int) string {
	message := `{"body":"` + strings.Repeat("x", size) + `"}`
	return `{"messages":[` + strings.Repeat(message+",", count-1) + message + `]}`
}

// untilFinal repeats a request while its error is retryable.
func (a twoAPIs) untilFinal(use limitUse, name string) (got attempt) {
	a.await("a retryable error", func() any { got = use(a, name); return got == retryable }, false)
	return got
}

// Senders fill a project as fast as they can. The first final error of each must come when its request does not fit, and
// the usage must never exceed the quota by more than the requests that were in progress.
func TestTheQuotaErrorComesWhenTheQuotaIsFull(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	const quota = 8 << 20
	post := func(route, body string) func(twoAPIs) limitUse {
		return func(a twoAPIs) limitUse { return postTo(a.create("q")+route, body) }
	}
	sqs := func(a twoAPIs) limitUse {
		a.create("q")
		return func(a twoAPIs, _ string) attempt {
			return awsAttempt(a.try("SendMessage", "QueueUrl", "q", "MessageBody", strings.Repeat("x", 200_000)).Error)
		}
	}
	for name, row := range map[string]struct {
		senders, size int // size is an upper bound of the bytes that one request stores
		prepare       func(twoAPIs) limitUse
	}{
		"SQS":               {1, 201_000, sqs},
		"bulk":              {1, 2_050_000, post("/bulk/messages", bulkOf(200, 10_000))},
		"bulk, tiny bodies": {1, 1000 * 190, post("/bulk/messages", bulkOf(1000, 1))},
		"delayed":           {1, 401_000, post("/messages", `{"messages":[{"delay_time":600000,"body":"`+strings.Repeat("x", 400_000)+`"}]}`)},
		"lines": {1, 1500 * 1200, func(a twoAPIs) limitUse {
			return atOnce(a.create("q")+"/bulk/lines", strings.Repeat(`"`+strings.Repeat("x", 1000)+"\"\n", 1500))
		}},
		"SNS": {1, 201_000, func(a twoAPIs) limitUse {
			arn, target := a.topic("t"), path.Base(a.create("q"))
			a.addGroup(a.pathOf("topic:t"), `"name":"g","target":{"queue_id":"`+target+`"},"delivery":{"paused":true}`)
			return func(a twoAPIs, _ string) attempt {
				return awsAttempt(a.snsResponse(a.snsRequest("Publish", "TopicArn", arn, "Message", strings.Repeat("x", 200_000))).Code)
			}
		}},
		"concurrent, through all nodes": {6, 101_000, post("/messages", bulkOf(2, 50_000))},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := newLimitedProject(t, c, fmt.Sprint(`"stored_bytes":`, quota))
			use := row.prepare(nodes[0])
			var senders sync.WaitGroup
			for sender := range row.senders {
				senders.Go(func() {
					for i := sender; i < 100 && nodes[i%3].untilFinal(use, "") == succeeded; i++ {
					}
				})
			}
			senders.Wait()
			least, most := quota-row.size, quota+(row.senders-1)*row.size
			nodes[0].await(fmt.Sprintf("a usage from %d to %d", least, most), func() any {
				if used := nodes[0].storedBytes(); used < least || used > most {
					return used
				}
				return true
			}, true)
		})
	}
}

// Consumed messages stay for the deduplication window while most of the quota is free, but never cause a rejection.
func TestConsumedMessagesMakeRoomForALargeSend(t *testing.T) {
	t.Parallel()
	nodes := newLimitedProject(t, nodetest.Start(t), fmt.Sprint(`"stored_bytes":`, 20<<20))
	a := nodes[0]
	a.create("consumed")
	for range 11 {
		a.do("SendMessage", "QueueUrl", "consumed", "MessageBody", strings.Repeat("x", 1_000_000))
		a.take("consumed")
	}
	lines := strings.Repeat(`"`+strings.Repeat("x", 100)+"\"\n", 45_000)
	a.equal("the status of the large send", nodes[1].untilFinal(atOnce(a.create("other")+"/bulk/lines", lines), ""), succeeded)
}
