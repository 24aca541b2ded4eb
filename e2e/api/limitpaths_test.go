package api

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
)

// creationPath tries to create one object with the name, and reports whether it has.
type creationPath func(a twoAPIs, name string) bool

// posting returns a path that posts a body, in which NAME stands for the name.
func posting(url, body string) creationPath {
	return func(a twoAPIs, name string) bool {
		for {
			status := a.rest.Do("POST", url, strings.ReplaceAll(body, "NAME", name), nil)
			if status != http.StatusServiceUnavailable || a.Context().Err() != nil {
				return status < 300
			}
		}
	}
}

func (a twoAPIs) snsSucceeds(action string, parameters ...string) bool {
	return a.snsResponse(a.snsRequest(action, parameters...)).Code == ""
}

// Each path works below the limit. Concurrent requests on all paths and nodes then reach the limit exactly, and each path is rejected.
func TestLimitsHoldOnEveryPath(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, func(c *config.Config) {
		c.Tenants.Limits.Topics, c.Tenants.Limits.Stored, c.Monitoring.AlarmsPerProject = 5, 4<<20, 5
	})
	const alarm = `{"name":"NAME","metric":"available_messages","comparison":">","threshold":1}`
	for name, row := range map[string]struct {
		limits string
		limit  int
		paths  func(a twoAPIs) []creationPath
	}{
		"queues": {`"queues":5`, 5, func(twoAPIs) []creationPath {
			return []creationPath{
				posting("/queues", `{"name":"NAME"}`),
				posting("/definitions", `{"queues":[{"name":"NAME"}]}`),
				func(a twoAPIs, name string) bool { return a.try("CreateQueue", "QueueName", name).Error == "" },
			}
		}},
		"topics": {`"queues":1`, 5, func(a twoAPIs) []creationPath {
			a.create("only")
			return []creationPath{
				posting("/definitions", `{"topics":[{"name":"NAME"}]}`),
				func(a twoAPIs, name string) bool { return a.snsSucceeds("CreateTopic", "Name", name) },
			}
		}},
		"groups of a topic": {`"groups_per_queue":6`, 6, func(a twoAPIs) []creationPath {
			a.topic("t")
			groups := a.pathOf("topic:t") + "/groups"
			return []creationPath{
				posting(groups, `{"groups":[{"name":"NAME"}]}`),
				posting(groups, `{"groups":[{"name":"NAME","filter":"true"}]}`),
				posting("/definitions", `{"topics":[{"name":"t","groups":["NAME"]}]}`),
			}
		}},
		"subscriptions": {`"subscriptions_per_topic":6`, 6, func(a twoAPIs) []creationPath {
			topic, target := a.topic("t"), path.Base(a.create("target"))
			return []creationPath{
				posting(a.pathOf("topic:t")+"/groups", `{"groups":[{"name":"NAME","target":{"queue_id":"`+target+`"}}]}`),
				posting("/definitions", `{"topics":[{"name":"t","subscriptions":["NAME"]}]}`),
				func(a twoAPIs, name string) bool { return a.snsSucceeds("Subscribe", subscription(topic, name)...) },
			}
		}},
		"tags": {"", 50, func(a twoAPIs) []creationPath {
			a.create("q")
			return []creationPath{
				posting("/definitions", `{"queues":[{"name":"q","tags":{"NAME":"v"}}]}`),
				func(a twoAPIs, name string) bool {
					return a.try("TagQueue", "QueueUrl", "q", "Tags", fieldsOf(name, "v")).Error == ""
				},
			}
		}},
		"alarms": {"", 5, func(twoAPIs) []creationPath {
			return []creationPath{posting("/alarms", alarm), posting("/definitions", `{"alarms":[`+alarm+`]}`)}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := newLimitedProject(t, c, row.limits)
			paths := row.paths(nodes[0])
			var created atomic.Int64
			for i, create := range paths {
				nodes[0].equal(fmt.Sprint("success of path ", i), create(nodes[0], fmt.Sprint("first", i)), true)
				created.Add(1)
			}
			var clients sync.WaitGroup
			for i := range 9 {
				clients.Go(func() {
					for n := 0; n <= row.limit && paths[i/3%len(paths)](nodes[i%3], fmt.Sprintf("c%d-%d", i, n)); n++ {
						created.Add(1)
					}
				})
			}
			clients.Wait()
			nodes[0].equal("created", int(created.Load()), row.limit)
			for i, create := range paths {
				nodes[0].equal(fmt.Sprint("success of path ", i, " at the limit"), create(nodes[0], fmt.Sprint("last", i)), false)
			}
		})
	}
	t.Run("retries in a full project", func(t *testing.T) { newLimitedProject(t, c, `"stored_bytes":1048576`)[0].testRetriesWhenFull() })
	t.Run("an operator changes the topic limits", func(t *testing.T) {
		a := newLimitedProject(t, c, `"topics":1,"subscriptions_per_topic":2`)[0]
		update := func(limits string) {
			operatorOf(t, c).Must(200, "PATCH", "/projects/"+string(a.key.Project), `{"limits":{`+limits+`}}`, nil)
		}
		topic := a.topic("t")
		a.create("q")
		a.subscribeRaw(topic, "q")
		a.snsFails("TopicLimitExceeded", "CreateTopic", "Name", "u")
		update(`"topics":2`)
		a.topic("u")
		update(`"topics":0,"subscriptions_per_topic":0`)
		a.snsFails("SubscriptionLimitExceeded", "Subscribe", subscription(topic, "other")...)
		a.rest.Must(201, "POST", a.pathOf("topic:t")+"/groups", `{"groups":[{"name":"plain"}]}`, nil)
		a.apply(`{"topics":[{"name":"t","subscriptions":["q"]}]}`)
		a.sns("Publish", "TopicArn", a.topic("t"), "Message", "still delivered")
		a.equal("message", a.take("q").Body, "still delivered")
		var listed struct {
			Quotas struct{ Topics map[string]int }
		}
		a.rest.Must(200, "GET", "/quotas?include_topics=true", "", &listed)
		a.equal("quotas", fmt.Sprint(listed.Quotas.Topics), "map[quota:0 subscriptions_per_topic:0 used:2]")
	})
}

// A send of 200 kB counts three times at first, so the quota rejects a second one.
func (a twoAPIs) testRetriesWhenFull() {
	a.create("q.fifo")
	topic, body := a.topic("t.fifo", "FifoTopic", "true"), strings.Repeat("x", 200_000)
	for name, send := range map[string]func(id string) bool{
		"SQS": func(id string) bool {
			return a.try("SendMessage", "QueueUrl", "q.fifo", "MessageBody", body, "MessageGroupId", "g", "MessageDeduplicationId", id).Error == ""
		},
		"SNS": func(id string) bool {
			return a.snsSucceeds("Publish", "TopicArn", topic, "Message", body, "MessageGroupId", "g", "MessageDeduplicationId", id)
		},
	} {
		a.await("room for "+name, func() any { return send("id") }, true)
		a.equal("success of the retry through "+name, send("id"), true)
	}
}

func operatorOf(t *testing.T, c *nodetest.Cluster) *nodetest.Caller {
	caller := patient(c.Manager(t, 0))
	caller.Base, caller.Token = c.URL(t, 0)+"/admin/v1", c.Token(t, c.AccessKey(0).Project, tenancy.Operator)
	return caller
}

// newLimitedProject returns clients of a new project, whose REST requests go to one node each.
func newLimitedProject(t *testing.T, c *nodetest.Cluster, limits string) (nodes []twoAPIs) {
	var p struct {
		ID  tenancy.ProjectID
		Key struct{ ID, Secret string } `json:"access_key"`
	}
	operatorOf(t, c).Must(201, "POST", "/projects", `{"first_key":true,"limits":{`+limits+`}}`, &p)
	key := accesskey.Key{ID: p.Key.ID, Secret: accesskey.Secret(p.Key.Secret), Project: p.ID}
	for i := range 3 {
		nodes = append(nodes, twoAPIs{T: t, cluster: c, key: key, rest: patient(nodetest.NewCaller(t, c.URL(t, i), p.ID, c.Token(t, p.ID, tenancy.Manager)))})
	}
	return nodes
}
