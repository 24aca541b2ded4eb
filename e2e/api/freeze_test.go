package api

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/backup"
	"dms/deploy/node/nodetest"
	"dms/mapping"
	"dms/tenancy"
)

// freezeTest has a project and an endpoint of its own. Requests for /slow wait for the gate.
type freezeTest struct {
	pushTest
	admin    *nodetest.Caller // for the project
	requests *nodetest.Log    // the path and body of each
	open     func()           // opens the gate
}

func newFreezeTest(t *testing.T, c *nodetest.Cluster) freezeTest {
	opened := make(chan struct{})
	f := freezeTest{requests: new(nodetest.Log), open: sync.OnceFunc(func() { close(opened) })}
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if fmt.Fprintln(f.requests, r.URL.Path, string(body)); r.URL.Path == "/slow" {
			<-opened
		}
	}))
	t.Cleanup(endpoint.Close)
	t.Cleanup(f.open)
	f.pushTest = pushTest{twoAPIs: twoAPIs{T: t, cluster: c}, endpoint: endpoint.URL}.inNewProject()
	f.admin = adminOf(t, c, f.project, c.Token(t, f.project, tenancy.Operator)) // who belongs to the frozen project
	return f
}

func TestFreezeAndHold(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, watched, allowLoopbackTargets)
	t.Run("all nodes up", func(t *testing.T) {
		subtests := concurrently(t)
		defer subtests.wait()
		for name, test := range map[string]func(freezeTest){
			"clients": freezeTest.testClients, "work": freezeTest.testWork, "hold": freezeTest.testHold,
		} {
			subtests.run(name, func(t *testing.T) {
				test(newFreezeTest(t, c))
			})
		}
	})
	t.Run("a node down", func(t *testing.T) { newFreezeTest(t, c).testNodeDown() })
}

// onNode returns the project's manager on a node.
func (f freezeTest) onNode(i int) *nodetest.Caller {
	return nodetest.NewCaller(f.T, f.cluster.URL(f.T, i), f.project, f.rest.Token)
}

func (f freezeTest) get(url string) (*http.Response, string) {
	r, err := http.NewRequestWithContext(f.Context(), http.MethodGet, url, nil)
	f.check(err)
	r.Header.Set("X-Auth-Token", f.rest.Token)
	response, err := f.rest.Client.Do(r)
	f.check(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	f.check(err)
	return response, string(body)
}

func (f freezeTest) awaitRequests(part string, n int) {
	f.Helper()
	f.await("requests with "+part, func() any { return strings.Count(f.requests.String(), part) }, n)
}

func (f freezeTest) awaitMetric(name string) {
	f.Helper()
	f.await(name, func() any {
		_, all := f.get(f.cluster.Node(f.T, 2).AdminURL() + "/metrics")
		for line := range strings.Lines(all) {
			if strings.HasPrefix(line, name+"{") && strings.Contains(line, string(f.project)) {
				return strings.HasSuffix(line, " 1\n")
			}
		}
		return false
	}, true)
}

func (f freezeTest) testClients() {
	queue, group := f.rest.CreateQueue()
	f.create("jobs")
	f.send("jobs", "kept")
	topic := f.topic("events")
	var waiting sync.WaitGroup
	for i := range nodetest.Size {
		waiting.Go(func() {
			if status := f.onNode(i).Do("GET", group+"/messages?time_wait=60", "", nil); status != http.StatusServiceUnavailable {
				f.Errorf("a long poll on node %d ended with %d", i, status)
			}
		})
	}
	waiting.Go(func() {
		if _, body := f.get(f.rest.Base + "/events"); !strings.Contains(body, "the project is frozen") {
			f.Errorf("the event stream ended with %s", body)
		}
	})
	f.awaitText(group+"/consumers", `"waiting_polls":3`)

	for range 2 {
		f.admin.Must(200, "POST", "/freeze", "", nil)
	}
	for i := range nodetest.Size {
		f.onNode(i).Must(503, "POST", queue+"/messages", `{"messages":[{"body":"rejected"}]}`, nil)
		f.onNode(i).Must(503, "POST", "/access-keys", `{"roles":["viewer"]}`, nil)
	}
	waiting.Wait()
	response, body := f.get(f.rest.Base + "/queues")
	f.equal("Retry-After and code in "+body, response.Header.Get("Retry-After") != "" && strings.Contains(body, "DMS.10250006"), true)
	f.equal("the SQS error", f.try("SendMessage", "QueueUrl", "jobs", "MessageBody", "rejected").Error, "ServiceUnavailable")
	f.snsFails("ServiceUnavailable", "Publish", "TopicArn", topic, "Message", "rejected")
	f.contains("the state", f.body("/state"), `"frozen":true,"held":false}`)
	var shown struct {
		Frozen bool
		Usage  struct{ Queues int }
	}
	f.admin.Must(200, "GET", "?include_usage=true", "", &shown)
	f.equal("the operator's view", fmt.Sprint(shown), "{true {2}}")
	f.awaitMetric("dms_project_frozen")
	f.admin.Must(409, "POST", "/activate", "", nil)

	folder, saved := f.backUp()
	err := f.backupClient().Restore(f.Context(), folder, saved, f.project)
	f.equal(fmt.Sprint("a restore over the project is rejected: ", err), err != nil && strings.Contains(err.Error(), "frozen"), true)

	f.admin.Must(200, "POST", "/unfreeze", "", nil)
	f.equal("the message", f.receive("jobs").Body, "kept")
	for i := range nodetest.Size {
		f.onNode(i).Must(201, "POST", queue+"/messages", `{"messages":[{"body":"accepted"}]}`, nil)
	}
}

// testWork freezes a project during a push, with a backlog for the endpoint and a delayed message.
func (f freezeTest) testWork() {
	var q nodetest.Created
	f.rest.Must(201, "POST", "/queues", `{"name":"orders"}`, &q)
	queue := "/queues/" + q.ID
	f.addGroup(queue, `"name":"hook","target":{`+f.target("/slow")+`,"timeout":60},"delivery":{"max_in_flight":1}`)
	f.rest.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"first"},{"body":"second"}]}`, nil)
	f.awaitRequests("/slow", 1)
	f.rest.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"delayed","delay_time":3000}]}`, nil)
	due := time.Now().Add(3 * time.Second)

	var confirmed atomic.Bool
	var freezing sync.WaitGroup
	freezing.Go(func() { confirmed.Store(f.admin.Do("POST", "/freeze", "", nil) == http.StatusOK) })
	f.awaitText("/state", `"frozen":true`)
	_, before := f.backUp()
	f.equal("the freeze is confirmed during a push", confirmed.Load(), false)
	f.open()
	freezing.Wait()
	f.equal("the freeze is confirmed", confirmed.Load(), true)

	// Each backup opens the project again, which must not start its work.
	f.await("the delay has passed", func() any {
		_, after := f.backUp()
		f.equal("messages in the queue", queued(after), queued(before))
		return time.Since(due) > 2*time.Second
	}, true)
	f.awaitRequests("/slow", 1)

	f.admin.Must(200, "POST", "/unfreeze", "", nil)
	for _, body := range []string{"delayed", "second", "first"} {
		f.awaitRequests(body, 1)
	}
}

// queued counts the messages that the queues of a backup have ever stored.
func queued(p *backup.Project) (n uint64) {
	for _, s := range p.Streams {
		if mapping.QueueOfStream(s.Config.Name) != "" {
			n += s.Last
		}
	}
	return n
}

func (f freezeTest) testHold() {
	queue, _ := f.hook("/target")
	f.addGroup(queue, `"name":"paused","delivery":{"paused":true},"target":{`+f.target("/paused")+`}`)
	folder, saved := f.backUp()
	f.rest.Must(204, "DELETE", queue, "", nil)
	holding := f.backupClient()
	holding.Hold = true
	f.check(holding.Restore(f.Context(), folder, saved, f.project))
	f.awaitText("/state", `"frozen":false,"held":true}`)
	f.awaitMetric("dms_project_held")

	// The hold outlasts a restore without the flag, and is part of a backup.
	f.rest.Must(204, "DELETE", queue, "", nil)
	f.check(f.backupClient().Restore(f.Context(), folder, saved, f.project))
	f.awaitText("/state", `"held":true`)
	_, saved = f.backUp()
	f.equal("the backup is held", saved.Held, true)

	var alarm nodetest.Created
	f.rest.Must(201, "POST", "/alarms", `{"name":"backlog","metric":"queued_messages","comparison":">","threshold":0,"queue_id":"`+path.Base(queue)+
		`","webhooks":[{"url":"`+f.endpoint+`/alarm","secret":"`+hookSecret+`"}]}`, &alarm)
	f.rest.Must(409, "POST", "/alarms/"+alarm.ID+"/test", "", nil)
	topic := f.topic("events")
	f.sns("Subscribe", "TopicArn", topic, "Protocol", "http", "Endpoint", f.endpoint+"/subscriber")
	f.rest.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"waiting"}]}`, nil)
	f.awaitText("/alarms/"+alarm.ID+"/history", "firing")
	f.awaitText(f.pathOf("topic:events")+"/groups", "the project is held")
	f.awaitText("/health", `"health":"held"`)
	f.equal("requests of a held project", f.requests.String(), "")

	f.admin.Must(200, "POST", "/activate", "", nil)
	f.awaitRequests("/target", 1)
	f.awaitRequests("/alarm ", 1)
	f.awaitRequests("/paused", 0)
}

func (f freezeTest) testNodeDown() {
	queue, group := f.hook("/target")
	f.rest.Must(200, "PATCH", group, `{"delivery":{"paused":true}}`, nil)
	fill(f.rest, queue, 1)
	f.cluster.Stop(f.T, 2)
	f.admin.Must(503, "POST", "/freeze", "", nil)
	f.rest.Must(503, "GET", "/queues", "", nil)
	f.cluster.Restart(f.T, 2)
	f.equal("the state on the restarted node", f.onNode(2).Do("GET", "/queues", "", nil), 503)
	f.admin.Must(200, "POST", "/freeze", "", nil)
	f.admin.Must(200, "POST", "/unfreeze", "", nil)
	f.onNode(2).Must(200, "PATCH", group, `{"delivery":{"paused":false}}`, nil)
	f.awaitRequests("/target", 1)
}
