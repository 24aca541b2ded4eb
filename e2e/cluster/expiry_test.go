//go:build soak

package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"dms/tenancy/base/testkit"
)

func TestExpiredMessagesStayExpiredAfterACrashOfAllNodes(t *testing.T) {
	s := startSmallNodes(t, "127.87.0")
	type group struct {
		ID       string
		Outcomes struct{ Expired, Backlog int }
	}
	groupOf := func(queue string) group {
		var list struct{ Groups []group }
		s.must(busyProject, 200, "GET", "/queues/"+queue+"/groups?include_outcomes=true", "", &list)
		return list.Groups[0]
	}
	// Queue i has i+1 messages. The replay treats a queue's last message differently from the others.
	queues := make([]string, 6)
	for i := range queues {
		var made struct{ ID string }
		s.must(busyProject, 201, "POST", "/sqs-queues", fmt.Sprintf(`{"name":"q%d","attributes":{"MessageRetentionPeriod":"60"}}`, i), &made)
		queues[i] = made.ID
		for range i + 1 {
			s.must(busyProject, 201, "POST", "/queues/"+made.ID+"/messages", `{"messages":[{"body":"m"}]}`, nil)
		}
	}
	for i, queue := range queues {
		testkit.WaitWithin(t, 2*time.Minute, func() (string, bool) {
			<-time.After(time.Second)
			g := groupOf(queue)
			return fmt.Sprint(g), g.Outcomes.Expired == i+1
		})
	}
	if _, err := s.RestartAll(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i, queue := range queues {
		var list struct{ Groups []group }
		var delivered []any
		s.must(busyProject, 200, "GET", "/queues/"+queue+"/groups", "", &list)
		s.must(busyProject, 200, "GET", "/queues/"+queue+"/groups/"+list.Groups[0].ID+"/messages?time_wait=1", "", &delivered)
		if g := groupOf(queue); len(delivered) > 0 || g.Outcomes.Expired != i+1 || g.Outcomes.Backlog != 0 {
			t.Errorf("queue %d delivered %d messages, and has the outcomes %+v; want all %d expired", i, len(delivered), g.Outcomes, i+1)
		}
	}
}
