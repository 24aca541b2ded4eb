package api

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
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

// atOnce turns a 429 into a rejection, for a limit that reports no other status.
func atOnce(url, body string) limitUse {
	return func(a twoAPIs, _ string) attempt {
		switch status := a.rest.Do("POST", url, body, nil); {
		case status < 300:
			return succeeded
		case status == http.StatusServiceUnavailable:
			return retryable
		}
		return overLimit
	}
}

// awsAttempt classifies the error code of an SQS or SNS request. Not all SDKs retry throttling errors.
func awsAttempt(code string) attempt {
	switch code {
	case "":
		return succeeded
	case "ServiceUnavailable":
		return retryable
	}
	return overLimit
}

// After addBallast, a quota of 1 MiB has room for one of these messages.
var quotaFiller = strings.Repeat("x", 300_000)

func (a twoAPIs) addBallast() {
	for _, queue := range []string{"ballast-1", "ballast-2"} {
		a.create(queue)
		a.do("SendMessage", "QueueUrl", queue, "MessageBody", quotaFiller[:260_000])
	}
}

func sendFillerREST(a twoAPIs) limitUse {
	return postTo(a.create("other")+"/messages", `{"messages":[{"body":"`+quotaFiller+`"}]}`)
}

func sendFillerSQS(a twoAPIs) limitUse {
	a.create("other")
	return func(a twoAPIs, _ string) attempt {
		return awsAttempt(a.try("SendMessage", "QueueUrl", "other", "MessageBody", quotaFiller).Error)
	}
}

func sendFillerSNS(a twoAPIs) limitUse {
	arn := a.topic("other", "MaximumMessageSize", "1048576")
	return func(a twoAPIs, _ string) attempt {
		return awsAttempt(a.snsResponse(a.snsRequest("Publish", "TopicArn", arn, "Message", quotaFiller)).Code)
	}
}

// fillQuota creates the queue "full" with one group and one large message.
func (a twoAPIs) fillQuota(keep string) (queue, group string) {
	var made nodetest.Created
	a.rest.Must(201, "POST", "/queues", `{"name":"full","keep":"`+keep+`","redrive_policy":"enable","max_consume_count":1}`, &made)
	queue = "/queues/" + made.ID
	group = queue + "/groups/" + a.addGroup(queue, `"name":"g"`)
	a.rest.Must(201, "POST", queue+"/messages", `{"messages":[{"body":"`+quotaFiller+`"}]}`, nil)
	return queue, group
}

// fillWithDeadLetter is fillQuota with a dead letter instead of the message.
func (a twoAPIs) fillWithDeadLetter() (queue, group string) {
	queue, group = a.fillQuota("until_consumed")
	a.call("POST", group+"/messages/1/dead-letter", `{}`)()
	return queue, group
}

// fillBehindHeldMessage creates the SQS queue "full" with a message in flight, and a large one after it.
func (a twoAPIs) fillBehindHeldMessage() (group string) {
	a.create("full", "VisibilityTimeout", "600")
	a.do("SendMessage", "QueueUrl", "full", "MessageBody", "held")
	a.receive("full")
	a.do("SendMessage", "QueueUrl", "full", "MessageBody", quotaFiller)
	var listed struct{ Groups []nodetest.Created }
	a.rest.Must(200, "GET", a.pathOf("full")+"/groups", "", &listed)
	return a.pathOf("full") + "/groups/" + listed.Groups[0].ID
}

// call returns a function that makes a REST request, which must succeed.
func (a twoAPIs) call(method, url, body string) func() {
	return func() { a.equal("success of "+method+" "+url, a.rest.Do(method, url, body, nil) < 300, true) }
}

// acknowledgeNext receives a message, and returns the request that acknowledges it.
func (a twoAPIs) acknowledgeNext(group string) func() {
	var got []struct{ Handler string }
	a.await("received messages", func() any { a.rest.Must(200, "GET", group+"/messages?ack_wait=600", "", &got); return len(got) }, 1)
	return a.call("POST", group+"/ack", `{"message":[{"handler":"`+got[0].Handler+`","status":"success"}]}`)
}

// Each case fills a limit, and makes room. The next request must then not be rejected for good. The two go through different nodes,
// unless both use SQS or SNS.
func TestFreedRoomIsUsableAtOnce(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, func(c *config.Config) { c.Tenants.Limits.Stored, c.Monitoring.AlarmsPerProject = 4<<20, 1 })
	raise := func(a twoAPIs, limits string) func() {
		return func() {
			operatorOf(a.T, c).Must(200, "PATCH", "/projects/"+string(a.key.Project), `{"limits":{`+limits+`}}`, nil)
		}
	}
	remove := func(a twoAPIs, url string) func() { return a.call("DELETE", url, "") }
	purge := func(a twoAPIs, queue, source, fields string) func() {
		return a.call("POST", queue+"/purge", `{"source":"`+source+`"`+fields+`}`)
	}
	ofGroup := func(group string) string { return `,"group_id":"` + path.Base(group) + `"` }
	fillSQS := func(a twoAPIs, attributes ...any) (purge func()) {
		a.create("full", attributes...)
		a.do("SendMessage", "QueueUrl", "full", "MessageBody", quotaFiller)
		return func() { a.do("PurgeQueue", "QueueUrl", "full") }
	}
	create := func(a twoAPIs, url, body string) string {
		var made struct {
			ID     string
			Groups []nodetest.Created
		}
		a.rest.Must(201, "POST", url, body, &made)
		if len(made.Groups) > 0 {
			made.ID = made.Groups[0].ID
		}
		return url + "/" + made.ID
	}
	const (
		stored                = `"stored_bytes":1048576`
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
	cases := &subtestGroup{t: t, slots: make(chan struct{}, 8)} // most of them wait for the usage to fall
	defer cases.wait()
	for name, row := range map[string]struct {
		limits string
		fill   func(a twoAPIs) (use limitUse, free func())
	}{
		"bytes, purge": {stored, func(a twoAPIs) (limitUse, func()) {
			queue, _ := a.fillQuota("retention")
			return sendFillerSQS(a), purge(a, queue, "queue", "")
		}},
		"bytes, purge, same node": {stored, func(a twoAPIs) (limitUse, func()) { return sendFillerSQS(a), fillSQS(a) }},
		"bytes, purge, SNS":       {stored, func(a twoAPIs) (limitUse, func()) { return sendFillerSNS(a), fillSQS(a) }},
		"bytes, purge, lines": {stored, func(a twoAPIs) (limitUse, func()) {
			return atOnce(a.create("other")+"/bulk/lines", strings.Repeat(`"`+strings.Repeat("x", 500)+"\"\n", 600)), fillSQS(a)
		}},
		"bytes, purge delayed": {stored, func(a twoAPIs) (limitUse, func()) { return sendFillerREST(a), fillSQS(a, "DelaySeconds", "900") }},
		"bytes, purge a backlog": {stored, func(a twoAPIs) (limitUse, func()) {
			queue, group := a.fillQuota("until_consumed")
			return sendFillerREST(a), purge(a, queue, "backlog", ofGroup(group))
		}},
		"bytes, purge dead letters": {stored, func(a twoAPIs) (limitUse, func()) {
			queue, _ := a.fillWithDeadLetter()
			return sendFillerREST(a), purge(a, queue, "dead_letters", "")
		}},
		"bytes, purge one dead letter": {stored, func(a twoAPIs) (limitUse, func()) {
			queue, group := a.fillWithDeadLetter()
			return sendFillerREST(a), purge(a, queue, "dead_letters", ofGroup(group)+`,"sequences":[1]`)
		}},
		"bytes, delete a queue": {stored, func(a twoAPIs) (limitUse, func()) {
			queue, _ := a.fillQuota("retention")
			return sendFillerREST(a), remove(a, queue)
		}},
		"bytes, delete a topic": {stored, func(a twoAPIs) (limitUse, func()) {
			arn, target := a.topic("t"), path.Base(a.create("q"))
			a.addGroup(a.pathOf("topic:t"), `"name":"g","target":{"queue_id":"`+target+`"},"delivery":{"paused":true}`)
			a.sns("Publish", "TopicArn", arn, "Message", quotaFiller[:250_000])
			return sendFillerREST(a), func() { a.sns("DeleteTopic", "TopicArn", arn) }
		}},
		"bytes, delete an idle group": {stored, func(a twoAPIs) (limitUse, func()) {
			queue, group := a.fillQuota("until_consumed")
			idle := queue + "/groups/" + a.addGroup(queue, `"name":"idle"`)
			a.acknowledgeNext(group)()
			return sendFillerREST(a), remove(a, idle)
		}},
		"bytes, delete a group with dead letters": {stored, func(a twoAPIs) (limitUse, func()) {
			_, group := a.fillWithDeadLetter()
			return sendFillerREST(a), remove(a, group)
		}},
		"bytes, acknowledge": {stored, func(a twoAPIs) (limitUse, func()) {
			_, group := a.fillQuota("until_consumed")
			return sendFillerREST(a), a.acknowledgeNext(group)
		}},
		"bytes, acknowledge a redriven message": {stored, func(a twoAPIs) (limitUse, func()) {
			queue, group := a.fillWithDeadLetter()
			a.call("POST", queue+"/redrive", `{"target":"group"`+ofGroup(group)+`}`)()
			return sendFillerREST(a), a.acknowledgeNext(group)
		}},
		"bytes, delete a message": {stored, func(a twoAPIs) (limitUse, func()) {
			fillSQS(a)
			return sendFillerREST(a), func() { a.take("full") }
		}},
		"bytes, acknowledge behind a message in flight": {stored, func(a twoAPIs) (limitUse, func()) {
			group := a.fillBehindHeldMessage()
			return sendFillerREST(a), a.acknowledgeNext(group)
		}},
		"bytes, delete behind a message in flight": {stored, func(a twoAPIs) (limitUse, func()) {
			a.fillBehindHeldMessage()
			return sendFillerREST(a), func() { a.take("full") }
		}},
		"bytes, skip": {stored, func(a twoAPIs) (limitUse, func()) {
			_, group := a.fillQuota("until_consumed")
			return sendFillerREST(a), a.call("POST", group+"/messages/1/skip", `{}`)
		}},
		"bytes, skip a redriven message": {stored, func(a twoAPIs) (limitUse, func()) {
			queue, group := a.fillWithDeadLetter()
			a.call("POST", queue+"/redrive", `{"target":"group"`+ofGroup(group)+`}`)()
			return sendFillerREST(a), a.call("POST", group+"/messages/1/skip", `{}`)
		}},
		"bytes, skip behind a message in flight": {stored, func(a twoAPIs) (limitUse, func()) {
			group := a.fillBehindHeldMessage()
			return sendFillerREST(a), a.call("POST", group+"/messages/2/skip", `{}`)
		}},
		"bytes, deliver to a target behind a message in flight": {stored, func(a twoAPIs) (limitUse, func()) {
			target := path.Base(a.create("target"))
			queue := a.create("full", "VisibilityTimeout", "600")
			filtered := queue + "/groups/" + a.addGroup(queue, `"name":"t","filter":"false","target":{"queue_id":"`+target+`"},"delivery":{"paused":true}`)
			a.fillBehindHeldMessage()
			a.take("full")
			return sendFillerREST(a), func() {
				a.call("PATCH", filtered, `{"delivery":{"paused":false}}`)()
				a.await("the target's backlog", func() any { return strings.Contains(a.body(queue+"/groups"), `"available_messages":0`) }, true)
			}
		}},
		"bytes, seek": {stored, func(a twoAPIs) (limitUse, func()) {
			_, group := a.fillQuota("until_consumed")
			return sendFillerREST(a), a.call("POST", group+"/position", `{"to":"end"}`)
		}},
		"bytes, stop keeping consumed messages": {stored, func(a twoAPIs) (limitUse, func()) {
			queue, group := a.fillQuota("retention")
			a.acknowledgeNext(group)()
			return sendFillerREST(a), a.call("PATCH", queue, `{"keep":"until_consumed"}`)
		}},
		"bytes, raise": {stored, func(a twoAPIs) (limitUse, func()) {
			fillSQS(a)
			return sendFillerREST(a), raise(a, `"stored_bytes":4194304`)
		}},
		"tag combinations, purge": {"", func(a twoAPIs) (limitUse, func()) {
			queue, all := a.create("q"), make([]string, 1000)
			for i := range all {
				all[i] = fmt.Sprintf(`{"body":"a","tags":["t%d"]}`, i)
			}
			for part := range slices.Chunk(all, 100) { // each new combination near the limit costs a read
				a.equal("the send", a.untilFinal(postTo(queue+"/bulk/messages", `{"messages":[`+strings.Join(part, ",")+`]}`), ""), succeeded)
			}
			return postTo(queue+"/messages", `{"messages":[{"body":"a","tags":["NAME"]}]}`), purge(a, queue, "queue", "")
		}},
		"queue name, delete": {"", func(a twoAPIs) (limitUse, func()) { return postTo("/queues", named), remove(a, a.create("new")) }},
		"queue name with messages, delete": {"", func(a twoAPIs) (limitUse, func()) {
			a.create("new")
			a.do("SendMessage", "QueueUrl", "new", "MessageBody", "a")
			return postTo("/queues", named), func() { a.do("DeleteQueue", "QueueUrl", "new") }
		}},
		"group name, delete": {"", func(a twoAPIs) (limitUse, func()) {
			url := a.create("q") + "/groups"
			return postTo(url, group), remove(a, create(a, url, `{"groups":[{"name":"new"}]}`))
		}},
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
			queue, _ := a.rest.CreateQueue()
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
			if row.limits == stored {
				nodes[2].addBallast()
			}
			use, free := row.fill(nodes[2])
			other := nodes[1] // the SQS and SNS requests of both go to the first node
			other.await("the request at the limit", func() any { return use(other, "new") }, overLimit)
			free()
			other.equal("the request after making room", other.untilFinal(use, "new"), succeeded)
		})
	}
	cases.run("a full project is rejected as before, with current advice", func(t *testing.T) {
		a := newLimitedProject(t, c, stored)[2]
		a.addBallast()
		queue, _ := a.fillQuota("retention")
		a.create("other")
		send := func() sqsResponse {
			return a.try("SendMessage", "QueueUrl", "other", "MessageBody", quotaFiller+quotaFiller)
		}
		a.await("advice on the full queue", func() any { return strings.Contains(send().Message, `queue "full"`) }, true)
		remove(a, queue)()
		var got sqsResponse
		a.await("a retryable error", func() any { got = send(); return awsAttempt(got.Error) == retryable }, false)
		if got.Error != "OverLimit" || strings.Contains(got.Message, `"full"`) {
			t.Errorf("the error is %s: %s", got.Error, got.Message)
		}
	})
}

// A node that is down frees nothing, so the others still reject a send for good.
func TestAFullProjectIsRejectedWhileANodeIsDown(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	a := newLimitedProject(t, c, `"stored_bytes":1048576`)[0]
	a.addBallast()
	a.fillQuota("retention")
	queue := a.create("other")
	c.Stop(t, 2)
	var got sqsResponse
	a.await("a retryable error", func() any {
		got = a.try("SendMessage", "QueueUrl", "other", "MessageBody", quotaFiller)
		return awsAttempt(got.Error) == retryable
	}, false)
	if got.Error != "OverLimit" || !strings.Contains(got.Message, "storage quota") {
		t.Errorf("the error is %s: %s", got.Error, got.Message)
	}
	var status int
	a.await("a retryable status", func() any {
		status = a.rest.Do("POST", queue+"/messages", `{"messages":[{"body":"`+quotaFiller+`"}]}`, nil)
		return status == http.StatusServiceUnavailable
	}, false)
	a.equal("the status", status, http.StatusBadRequest)
}
