package apitest

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"

	"dms/deploy"
	"dms/deploy/deploytest"
	"dms/tenancy"
)

// attempt is the result of a request that a limit may reject.
type attempt string

const (
	succeeded attempt = "succeeded"
	retryable attempt = "retryable"
	overLimit attempt = "rejected"
)

func (a twoAPIs) attemptPost(url, body string) attempt {
	switch status := a.rest.Do("POST", url, body, nil); {
	case status < 300:
		return succeeded
	case status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable:
		return retryable
	}
	return overLimit
}

// limitUse uses up more of a limit, under a new name.
type limitUse func(a twoAPIs, name string) attempt

func postTo(url, body string) limitUse {
	return func(a twoAPIs, name string) attempt {
		return a.attemptPost(url, strings.ReplaceAll(body, "NAME", name))
	}
}

// Each case fills a limit, and makes room through the first node. A request through another node must then not be rejected for good.
func TestFreedRoomIsUsableAtOnce(t *testing.T) {
	t.Parallel()
	c := deploytest.Start(t, func(c *deploy.Config) { c.Tenants.Limits.Stored, c.Monitoring.AlarmsPerProject = 4<<20, 1 })
	raise := func(a twoAPIs, limits string) func() {
		return func() {
			operatorOf(a.T, c).Must(200, "PATCH", "/projects/"+string(a.key.Project), `{"limits":{`+limits+`}}`, nil)
		}
	}
	remove := func(a twoAPIs, url string) func() {
		return func() { a.equal("success of DELETE "+url, a.rest.Do("DELETE", url, "", nil) < 300, true) }
	}
	create := func(a twoAPIs, url, body string) string {
		var made struct {
			ID     string
			Groups []deploytest.Created
		}
		a.rest.Must(201, "POST", url, body, &made)
		if len(made.Groups) > 0 {
			made.ID = made.Groups[0].ID
		}
		return url + "/" + made.ID
	}
	const (
		queues, groups        = `"queues":1`, `"groups_per_queue":1`
		topics, subscriptions = `"topics":1`, `"subscriptions_per_topic":1`
		named, group          = `{"name":"NAME"}`, `{"groups":[{"name":"NAME"}]}`
		alarm                 = `{"name":"NAME","metric":"available_messages","comparison":">","threshold":1}`
	)
	topic := postTo("/definitions", `{"topics":[{"name":"NAME"}]}`)
	subscribe := func(a twoAPIs) (use limitUse, first string) {
		arn := a.topic("t")
		target := path.Base(a.create("q"))
		return postTo(a.pathOf("topic:t")+"/groups", `{"groups":[{"name":"NAME","target":{"queue_id":"`+target+`"}}]}`), a.subscribeRaw(arn, "q")
	}
	cases := concurrently(t)
	defer cases.wait()
	for name, row := range map[string]struct {
		limits string
		fill   func(a twoAPIs) (use limitUse, free func())
	}{
		"queues, delete": {queues, func(a twoAPIs) (limitUse, func()) {
			return postTo("/queues", named), remove(a, a.create("q"))
		}},
		"queues, raise": {queues, func(a twoAPIs) (limitUse, func()) {
			a.create("q")
			return postTo("/queues", named), raise(a, `"queues":2`)
		}},
		"groups, delete": {groups, func(a twoAPIs) (limitUse, func()) {
			url := create(a, "/queues", named) + "/groups"
			return postTo(url, group), remove(a, create(a, url, group))
		}},
		"groups, raise": {groups, func(a twoAPIs) (limitUse, func()) {
			queue, _ := a.rest.MakeQueue()
			return postTo(queue+"/groups", group), raise(a, `"groups_per_queue":2`)
		}},
		"topics, delete": {topics, func(a twoAPIs) (limitUse, func()) {
			arn := a.topic("t")
			return topic, func() { a.sns("DeleteTopic", "TopicArn", arn) }
		}},
		"topics, raise": {topics, func(a twoAPIs) (limitUse, func()) { a.topic("t"); return topic, raise(a, `"topics":2`) }},
		"subscriptions, unsubscribe": {subscriptions, func(a twoAPIs) (limitUse, func()) {
			use, first := subscribe(a)
			return use, func() { a.sns("Unsubscribe", "SubscriptionArn", first) }
		}},
		"subscriptions, raise": {subscriptions, func(a twoAPIs) (limitUse, func()) {
			use, _ := subscribe(a)
			return use, raise(a, `"subscriptions_per_topic":2`)
		}},
		"alarms, delete": {"", func(a twoAPIs) (limitUse, func()) {
			return postTo("/alarms", alarm), remove(a, create(a, "/alarms", alarm))
		}},
		"tags, untag": {"", func(a twoAPIs) (limitUse, func()) {
			tags := make(map[string]string)
			for i := range 50 {
				tags[fmt.Sprint("k", i)] = "v"
			}
			a.do("CreateQueue", "QueueName", "q", "tags", tags)
			return postTo("/definitions", `{"queues":[{"name":"q","tags":{"NAME":"v"}}]}`), func() { a.do("UntagQueue", "QueueUrl", "q", "TagKeys", []string{"k0"}) }
		}},
		"access keys, delete": {"", func(a twoAPIs) (limitUse, func()) {
			const key = `{"roles":["manager"]}`
			var last string
			for range tenancy.MaxAccessKeys - 1 {
				last = create(a, "/access-keys", key)
			}
			return postTo("/access-keys", key), remove(a, last)
		}},
	} {
		cases.run(name, func(t *testing.T) {
			nodes := newLimitedProject(t, c, row.limits)
			use, free := row.fill(nodes[0])
			other := nodes[1] // its SQS requests go to the first node
			other.await("the request at the limit", func() any { return use(nodes[0], "new") }, overLimit)
			free()
			var got attempt
			other.await("the retries", func() any { got = use(other, "new"); return got == retryable }, false)
			other.equal("the request after making room", got, succeeded)
		})
	}
}
