package api

import (
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
)

func TestDeliveryPolicies(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, watched)
	key := c.AccessKey(0)
	as := func(t *testing.T) twoAPIs {
		return newTwoAPIs(t, c, key)
	}
	subtests := concurrently(t)
	defer subtests.wait()
	for name, test := range map[string]func(twoAPIs){
		"PATCH merges and validates":            twoAPIs.testPolicyUpdates,
		"manage suffices unless data moves":     twoAPIs.testPolicyPermissions,
		"health, metrics and audit":             twoAPIs.testPolicyIsVisible,
		"a move task ignores the policy":        twoAPIs.testMoveIgnoresPolicy,
		"the last SQS failure is a dead letter": twoAPIs.testBackoffKeepsMaxReceiveCount,
	} {
		subtests.run(name, func(t *testing.T) {
			test(as(t))
		})
	}
}

// firstGroup returns the path of a queue's first group.
func (a twoAPIs) firstGroup(queue string) string {
	var list struct{ Groups []nodetest.Created }
	a.rest.Must(200, "GET", queue+"/groups", "", &list)
	return queue + "/groups/" + list.Groups[0].ID
}

func (a twoAPIs) testPolicyUpdates() {
	queue := a.create("updated")
	group := queue + "/groups/" + a.addGroup(queue, `"name":"g","delivery":{"rate":0.5,"retry":{}}`)
	for _, step := range []struct{ patch, want string }{
		{`{"max_in_flight":20}`, `{"paused":false,"rate":0.5,"max_in_flight":20,"retry":{"min_seconds":1,"max_seconds":600}}`},
		{`{"paused":true,"rate":0,"retry":{"min_seconds":900}}`, `{"paused":true,"max_in_flight":20,"retry":{"min_seconds":900,"max_seconds":900}}`},
		{`{"paused":null,"retry":null}`, `{"paused":false,"max_in_flight":20}`},
		{`null`, ``},
	} {
		var got struct{ Delivery json.RawMessage }
		a.rest.Must(200, "PATCH", group, `{"delivery":`+step.patch+`}`, &got)
		a.equal("policy after "+step.patch, string(got.Delivery), step.want)
	}
	for _, bad := range []string{
		`true`, `{"rate":-1}`, `{"rate":0.0001}`, `{"rate":"fast"}`, `{"max_in_flight":1.5}`, `{"max_in_flight":120001}`, `{"burst":1}`,
		`{"retry":{"min_seconds":0,"max_seconds":0}}`, `{"retry":{"min_seconds":9,"max_seconds":8}}`, `{"retry":{"max_seconds":43201}}`,
	} {
		a.rest.Must(400, "PATCH", group, `{"delivery":`+bad+`}`, nil)
		a.rest.Must(400, "POST", queue+"/groups", `{"groups":[{"name":"bad","delivery":`+bad+`}]}`, nil)
	}
	a.rest.Must(400, "PATCH", group, `{"delivery":{}}`, nil)

	a.subscribeRaw(a.topic("paced"), "updated")
	a.rest.Must(200, "PATCH", a.firstGroup(a.pathOf("topic:paced")), `{"delivery":{"rate":5}}`, nil)
}

func (a twoAPIs) testPolicyPermissions() {
	queue, to := a.create("guarded"), a.create("guarded-to")
	polled := a.firstGroup(queue)
	forwarding := queue + "/groups/" + a.addGroup(queue, `"name":"copies","target":{"queue_id":"`+path.Base(to)+`"}`)
	a.granted("guarded consume").withToken().Must(403, "PATCH", polled, `{"delivery":{"paused":true}}`, nil)
	manager := a.granted("guarded manage", "guarded-to manage consume").withToken()
	manager.Must(201, "POST", queue+"/groups", `{"groups":[{"name":"g","delivery":{"rate":1}}]}`, nil)
	manager.Must(200, "PATCH", polled, `{"delivery":{"rate":1}}`, nil)
	manager.Must(200, "PATCH", forwarding, `{"delivery":{"paused":true}}`, nil)
	for _, loosening := range []string{`{"paused":false}`, `null`, `{"paused":true,"rate":9}`} {
		manager.Must(403, "PATCH", forwarding, `{"delivery":`+loosening+`}`, nil)
	}
	a.granted("guarded manage consume", "guarded-to manage").withToken().Must(200, "PATCH", forwarding, `{"delivery":null}`, nil)
}

func (a twoAPIs) testPolicyIsVisible() {
	queue := a.create("visible")
	group := a.firstGroup(queue)
	a.send("visible", "first")
	a.send("visible", "second")
	awaitText := func(url, part string) {
		a.Helper()
		nodetest.WaitWithin(a.T, time.Minute, url+" has "+part, func() (string, bool) {
			body := a.body(url)
			return body, strings.Contains(body, part)
		})
	}
	for _, c := range []struct{ state, policy string }{{"throttled", `{"max_in_flight":1}`}, {"paused", `{"paused":true}`}} {
		a.rest.Must(200, "PATCH", group, `{"delivery":`+c.policy+`}`, nil)
		if c.state == "throttled" {
			a.receive("visible")
		}
		a.equal("messages of a held poll", len(a.do("ReceiveMessage", "QueueUrl", "visible").Messages), 0)
		awaitText(queue+"/groups", `"delivery_state":"`+c.state+`"`)
		awaitText("/health?queue_id="+path.Base(queue), `"delivery_state":"`+c.state+`"`)
		a.rest.Must(201, "POST", "/alarms", fmt.Sprintf(`{"name":%q,"metric":%[1]q,"comparison":">","threshold":0,"for_seconds":0,"queue_id":%q}`, c.state, path.Base(queue)), nil)
	}
	awaitText("/health?queue_id="+path.Base(queue), `"health_reason":"paused","health_since":"2`)
	awaitText("/alarms", `"status":"firing"`)
	awaitText("/audit", `"attributes":["delivery=paused:true rate:0 max_in_flight:1 retry:off"]`)
}

func (a twoAPIs) testMoveIgnoresPolicy() {
	dlq := a.create("parked")
	a.create("unparked", "RedrivePolicy", a.policy("parked", 1))
	a.send("parked", "moved")
	a.rest.Must(200, "PATCH", a.firstGroup(dlq), `{"delivery":{"paused":true}}`, nil)
	a.do("StartMessageMoveTask", "SourceArn", a.attribute("parked", "QueueArn"), "DestinationArn", a.attribute("unparked", "QueueArn"))
	a.equal("the moved message", a.receive("unparked").Body, "moved")
}

func (a twoAPIs) testBackoffKeepsMaxReceiveCount() {
	a.create("retried-dlq.fifo")
	queue := a.create("retried.fifo", "RedrivePolicy", a.policy("retried-dlq.fifo", 2))
	a.rest.Must(200, "PATCH", a.firstGroup(queue), `{"delivery":{"retry":{"min_seconds":1}}}`, nil)
	a.send("retried.fifo", "bad")
	a.send("retried.fifo", "good")
	first, failed := a.receive("retried.fifo"), time.Now()
	a.release("retried.fifo", first)
	second := a.receive("retried.fifo")
	a.equal("the second delivery, and whether it waited", fmt.Sprint(second.Body, " ", time.Since(failed) > 998*time.Millisecond), "bad true")
	a.rest.Must(200, "PATCH", a.firstGroup(queue), `{"delivery":{"retry":{"min_seconds":3600}}}`, nil)
	a.release("retried.fifo", second)
	a.equal("the dead letter", a.receive("retried-dlq.fifo").Body, "bad")
	a.equal("the next message", a.receive("retried.fifo").Body, "good")
}
