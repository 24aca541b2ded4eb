package api

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
	"dms/tenancy"

	"github.com/nats-io/nats-server/v2/server"
)

func TestThreeNodesAreOneService(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	t.Run("roles", func(t *testing.T) { nodesAgreeOnRoles(t, c) })
	t.Run("stores", func(t *testing.T) { storesAreCurrentOnThreeMembers(t, c) })
	t.Run("messages", func(t *testing.T) { messagesPassThroughAnyNode(t, c) })
	t.Run("groups", func(t *testing.T) { groupsAddNoRaftGroups(t, c) })
	t.Run("audit", func(t *testing.T) { nodesTakeAuditRecordsOfOthers(t, c) })
	t.Run("polls", func(t *testing.T) { stoppingANodeEndsItsLongPolls(t, c) })
}

// A message goes in through one node, comes out of another, and is acknowledged
// through the third; then the cluster does the same with one node stopped and back.
func messagesPassThroughAnyNode(t *testing.T, c *nodetest.Cluster) {
	project := c.AccessKey(0).Project
	token := c.Token(t, project, tenancy.Manager)
	via := func(i int) *nodetest.Caller { return nodetest.NewCaller(t, c.URL(t, i), project, token) }

	queue, group := via(0).CreateQueue()
	pass := func(body string, sender, receiver, settler int) {
		t.Helper()
		via(sender).Must(201, "POST", queue+"/messages", `{"messages":[{"body":"`+body+`"}]}`, nil)
		var got []struct {
			Message struct{ Body string }
			Handler string
		}
		via(receiver).Must(200, "GET", group+"/messages?time_wait=30", "", &got)
		if len(got) != 1 || got[0].Message.Body != body {
			t.Fatalf("received %+v, want one message %q", got, body)
		}
		var settled struct{ Success, Fail int }
		via(settler).Must(200, "POST", group+"/ack", `{"message":[{"handler":"`+got[0].Handler+`","status":"success"}]}`, &settled)
		if settled.Success != 1 || settled.Fail != 0 {
			t.Fatalf("acknowledged %+v, want one success", settled)
		}
	}
	pass("all three", 0, 1, 2)
	c.Stop(t, 2)
	pass("two of three", 1, 0, 1)
	c.Restart(t, 2)
	pass("three again", 2, 2, 0)
}

func nodesAgreeOnRoles(t *testing.T, c *nodetest.Cluster) {
	project := c.AccessKey(0).Project
	viewer := c.Token(t, project, tenancy.Viewer)
	for i := range nodetest.Size {
		caller := nodetest.NewCaller(t, c.URL(t, i), project, viewer)
		caller.Must(200, "GET", "/queues", "", nil)
		if status := caller.Do("POST", "/queues", `{"name":"q"}`, nil); status != 403 {
			t.Errorf("node %d lets a viewer create a queue: %d, want 403", i, status)
		}
		if status := nodetest.NewCaller(t, c.URL(t, i), c.AccessKey(1).Project, viewer).Do("GET", "/queues", "", nil); status != 401 {
			t.Errorf("node %d lets a member of one project into another: %d, want 401", i, status)
		}
	}
}

// A new cluster need not wait for all of its nodes to serve groups, whose consumers are not replicated.
func groupsAddNoRaftGroups(t *testing.T, c *nodetest.Cluster) {
	for _, l := range c.Leads() {
		if l.Consumer != "" && strings.HasPrefix(l.Stream, "q_") {
			t.Errorf("the queue %s has the consumer %s", l.Stream, l.Consumer)
		}
	}
}

// Without that all is recorded, too, and only slower.
func nodesTakeAuditRecordsOfOthers(t *testing.T, c *nodetest.Cluster) {
	for i := range nodetest.Size {
		member, subject := c.Server(t, i), "node.audit."+c.Config(i).Node
		about, err := member.Varz()
		if err != nil {
			t.Fatal(err)
		}
		conn, err := member.SystemConn()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		m, err := conn.Request("$SYS.REQ.SERVER."+about.ID+".SUBSZ", fmt.Appendf(nil, `{"subscriptions":true,"test":%q}`, subject), time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		var answer struct{ Data server.Subsz }
		if err := json.Unmarshal(m.Data, &answer); err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(answer.Data.Subs, func(s server.SubDetail) bool { return s.Subject == subject }) {
			t.Errorf("nobody listens to %s: %s", subject, m.Data)
		}
	}
}

// A consumer that waits is answered when its node stops; a new one is not kept waiting.
func stoppingANodeEndsItsLongPolls(t *testing.T, c *nodetest.Cluster) {
	project := c.AccessKey(1).Project
	caller := nodetest.NewCaller(t, c.URL(t, 0), project, c.Token(t, project, tenancy.Manager))
	_, group := caller.CreateQueue()

	type answer struct {
		status   int
		messages []json.RawMessage
	}
	answered := make(chan answer, 1)
	var poll sync.WaitGroup
	t.Cleanup(poll.Wait) // a poll that fails after the test would panic and hide the test's own error
	poll.Go(func() {
		var a answer
		a.status = caller.Do("GET", group+"/messages?time_wait=60", "", &a.messages)
		answered <- a
	})
	waitFor(t, "the poll", func() (string, bool) {
		var seen struct {
			Consumers []struct {
				Waiting int `json:"waiting_polls"`
			}
		}
		caller.Must(200, "GET", group+"/consumers", "", &seen)
		return fmt.Sprintf("%+v", seen), len(seen.Consumers) > 0 && seen.Consumers[0].Waiting > 0
	})
	c.Stop(t, 0)
	select {
	case a := <-answered:
		if a.status != 200 || a.messages == nil || len(a.messages) != 0 {
			t.Errorf("the waiting consumer got %d %s, want 200 and an empty list", a.status, a.messages)
		}
	case <-time.After(time.Minute):
		t.Fatal("the waiting consumer was not answered")
	}
}

// waitFor polls a condition and reports its last state when time is up.
func waitFor(t *testing.T, what string, condition func() (state string, ok bool)) {
	t.Helper()
	nodetest.WaitWithin(t, time.Minute, what, condition)
}
