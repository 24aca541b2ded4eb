package node_test

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/deploy/config"
	"dms/deploy/keyring"
	"dms/deploy/node/nodetest"
	"dms/mapping"
)

// look is a request that must neither resume a queue nor keep it from hibernating.
type look struct {
	status             int
	method, path, body string
}

func looksAt(queue, group string) []look {
	id := path.Base(group)
	all := []look{
		{404, "GET", queue + "/messages/1", ""},
		{404, "GET", queue + "/groups/g-01234567-89ab-4cde-8f01-23456789abcd/consumers", ""},
		{404, "POST", queue + "/filter-test", `{"filter":"true","sequence":1}`},
	}
	for _, p := range []string{
		"/queues", "/health", "/quotas?include_storage=true", "/definitions", queue,
		queue + "/groups?include_deadletter=true&include_outcomes=true", queue + "/dead-letter-causes",
		queue + "/messages", queue + "/messages?source=dead_letters", queue + "/messages?source=delayed",
		queue + "/messages?source=backlog&group_id=" + id, queue + "/messages?source=in_flight&group_id=" + id,
		queue + "/messages/by-id/01234567-89ab-4cde-8f01-23456789abcd?explain=true",
		group + "/consumers", group + "/blocked-keys",
		group + "/messages?time_wait=1", group + "/bulk/messages?time_wait=1", group + "/deadletters?time_wait=1",
	} {
		all = append(all, look{200, "GET", p, ""})
	}
	return all
}

// hasStream reports whether any node has a replica of the queue.
func hasStream(t *testing.T, c *nodetest.Cluster, queue string) bool {
	for _, m := range c.Running() {
		all, err := m.Replicas()
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range all {
			if string(mapping.QueueOfStream(r.Stream)) == path.Base(queue) {
				return true
			}
		}
	}
	return false
}

func TestWaitingAndLookingKeepNoQueueAwake(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, func(c *config.Config) { c.Queues.SleepAfter = time.Second })
	nodes := []*nodetest.Caller{c.Manager(t, 0), c.Manager(t, 1), c.Manager(t, 2)}
	queue, group := nodes[0].CreateQueue()
	var copies nodetest.Created
	nodes[0].Must(201, "POST", "/queues", `{"name":"copies"}`, &copies)
	nodes[0].Must(200, "PATCH", queue, `{"redrive_policy":"enable","max_consume_count":2}`, nil)
	nodes[0].Must(201, "POST", queue+"/groups", `{"groups":[{"name":"copy","target":{"queue_id":"`+copies.ID+`"}}]}`, nil)
	nodes[0].Must(200, "POST", group+"/position", `{"to":"begin"}`, nil) // gives the queue a stream

	looks, next := looksAt(queue, group), 0
	nodetest.WaitWithin(t, nodetest.Recovery, "hibernation under requests", func() (string, bool) {
		l := looks[next%len(looks)]
		nodes[next%len(nodes)].Must(l.status, l.method, l.path, l.body, nil)
		next++
		return "the queue has a stream", !hasStream(t, c, queue)
	})
	for i, l := range looks {
		nodes[i%len(nodes)].Must(l.status, l.method, l.path, l.body, nil)
		if hasStream(t, c, queue) || hasStream(t, c, copies.ID) {
			t.Errorf("%s %s has resumed a queue", l.method, l.path)
			c.WaitHibernated(t, queue)
		}
	}
	set, err := keyring.Load(c.Config(0).KeysDir)
	if err != nil {
		t.Fatal(err)
	}
	client := backup.Client{URL: c.URL(t, 0), HTTP: http.DefaultClient, Notify: func(string) {}}
	if client.Credential, err = backup.NewCredential(set); err != nil {
		t.Fatal(err)
	}
	store := backupstore.Dir(t.TempDir())
	if _, err = client.Take(t.Context(), store, "test", nil); err == nil {
		_, err = client.Update(t.Context(), store, "test")
	}
	if err != nil || hasStream(t, c, queue) {
		t.Errorf("a backup has failed, or has resumed the queue: %v", err)
	}

	nodes[1].Must(201, "POST", queue+"/messages", `{"messages":[{"body":"a"}]}`, nil)
	var got []struct{ Message struct{ Body string } }
	nodes[2].Must(200, "GET", group+"/messages?time_wait=30", "", &got)
	if len(got) != 1 || got[0].Message.Body != "a" {
		t.Errorf("got %+v, want a", got)
	}
}

func TestPollsMakeNewQueuesReadyWhileStreamsArePlentiful(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, func(c *config.Config) { c.Queues.MaxActive = 400 }) // 5% are a few more than the control streams
	via := c.Manager(t, 0)
	var queues []string
	var polls sync.WaitGroup
	for i := range 20 {
		var q nodetest.Created
		var created struct{ Groups []nodetest.Created }
		via.Must(201, "POST", "/queues", fmt.Sprintf(`{"name":"q%d"}`, i), &q)
		via.Must(201, "POST", "/queues/"+q.ID+"/groups", `{"groups":[{"name":"g"}]}`, &created)
		queues = append(queues, "/queues/"+q.ID)
		polls.Go(func() {
			var got []struct{ Handler string }
			for len(got) == 0 && !t.Failed() { // a poll that starts on an overloaded node makes no queue ready
				if status := via.Do("GET", "/queues/"+q.ID+"/groups/"+created.Groups[0].ID+"/messages?time_wait=20", "", &got); status != 200 {
					t.Errorf("poll %d: status %d", i, status)
				}
			}
		})
	}
	nodetest.WaitWithin(t, nodetest.Recovery, "a ready queue", func() (string, bool) {
		return "no queue has a stream", slices.ContainsFunc(queues, func(q string) bool { return hasStream(t, c, q) })
	})
	if !slices.ContainsFunc(queues, func(q string) bool { return !hasStream(t, c, q) }) {
		t.Error("all queues are ready")
	}
	for _, q := range queues {
		via.Must(201, "POST", q+"/messages", `{"messages":[{"body":"a"}]}`, nil)
	}
	polls.Wait()
}

func TestTheLimitOfActiveQueuesCountsOnlyQueuesWithMessages(t *testing.T) {
	t.Parallel()
	const message = `{"messages":[{"body":"a"}]}`
	c := nodetest.Start(t, func(c *config.Config) { c.Queues.MaxActive = 20 })
	via := c.Manager(t, 0)
	var queues []string
	for i := range 25 {
		var q nodetest.Created
		via.Must(201, "POST", "/queues", fmt.Sprintf(`{"name":"q%d","keep":"until_consumed"}`, i), &q)
		queues = append(queues, "/queues/"+q.ID)
	}
	// sendUntil retries after 503, and returns the status that ends it.
	sendUntil := func(queue string) (status int) {
		nodetest.WaitWithin(t, nodetest.Recovery, "a final status", func() (string, bool) {
			status = via.Do("POST", queue+"/messages", message, nil)
			return fmt.Sprint(status), status != 503
		})
		return status
	}
	active := 0
	for active < len(queues)-2 && sendUntil(queues[active]) == 201 {
		active++
	}
	via.Must(400, "POST", queues[active]+"/messages", message, nil)
	via.Must(201, "POST", queues[0]+"/messages", message, nil)
	via.Must(201, "POST", "/queues", `{"name":"another"}`, nil)

	// A consumed message keeps its stream for its deduplication ID, so the rejection is temporary. The second of two quick
	// acknowledgements takes a moment to show in the queue's count.
	var created struct{ Groups []nodetest.Created }
	via.Must(201, "POST", queues[0]+"/groups", `{"groups":[{"name":"g"}]}`, &created)
	group := queues[0] + "/groups/" + created.Groups[0].ID
	var got []struct{ Handler string }
	for range 2 {
		via.Must(200, "GET", group+"/messages?time_wait=30&max_msgs=1", "", &got)
		via.Must(200, "POST", group+"/ack", `{"message":[{"handler":"`+got[0].Handler+`","status":"success"}]}`, nil)
	}
	c.Manager(t, 1).Must(503, "POST", queues[active]+"/messages", message, nil)

	// A send takes the slot of an empty queue, although a consumer waits there.
	via.Must(204, "DELETE", queues[0], "", nil)
	empty := queues[active+1]
	via.Must(201, "POST", empty+"/groups", `{"groups":[{"name":"g"}]}`, &created)
	group = empty + "/groups/" + created.Groups[0].ID
	via.Must(200, "POST", group+"/position", `{"to":"begin"}`, nil)
	go func() { // ends with the test
		r, _ := http.NewRequestWithContext(t.Context(), "GET", via.Base+group+"/messages?time_wait=60", strings.NewReader(""))
		r.Header.Set("X-Auth-Token", via.Token)
		if response, err := via.Client.Do(r); err == nil {
			response.Body.Close()
		}
	}()
	if status := sendUntil(queues[active]); status != 201 || hasStream(t, c, empty) {
		t.Errorf("the send got %d, and the empty queue must have hibernated", status)
	}
}
