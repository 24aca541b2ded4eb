package api

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"dms/deploy/node/nodetest"
)

func TestEveryNodeDropsTheSeriesOfDeletedQueues(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, watched)
	manager := patient(c.Manager(t, 0))
	var other nodetest.Created
	manager.Must(201, "POST", "/queues", `{"name":"other"}`, &other)
	queue, group := manager.CreateQueue()
	for i := range nodetest.Size {
		via := patient(c.Manager(t, i))
		fill(via, "/queues/"+other.ID, 1)
		fill(via, queue, 1)
		drainAll(via, group, 1)
	}
	counters := regexp.MustCompile(`(?m)^messaging_client_(sent|consumed)_messages_total\{.*`)
	expect := func(what string, want int) {
		t.Helper()
		for i := range nodetest.Size {
			within(t, what, func() (string, bool) {
				series := counters.FindAllString(scrapeNode(t, c.Node(t, i).AdminURL()), -1)
				return fmt.Sprintf("node %d exports\n%s", i, strings.Join(series, "\n")), len(series) == want
			})
		}
	}
	expect("two queues and a group", 3)
	manager.Must(204, "DELETE", group, "", nil)
	expect("two queues", 2)
	manager.Must(204, "DELETE", queue, "", nil)
	expect("one queue", 1)
	manager.Must(204, "DELETE", "/queues/"+other.ID, "", nil)
	expect("a project without queues", 0)
}
