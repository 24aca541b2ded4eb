package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
	wire "dms/facade/api"
	"dms/tenancy/auth/accesskey"
)

func TestFindingMessagesByID(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	subtests := concurrently(t)
	defer subtests.wait()
	for name, test := range map[string]func(twoAPIs){
		"REST":          twoAPIs.testLocateREST,
		"SQS":           twoAPIs.testLocateSQS,
		"SNS":           twoAPIs.testLocateSNS,
		"permissions":   twoAPIs.testLocatePermissions,
		"read and test": twoAPIs.testFoundMessagesCanBeReadAndTested,
		"reasons":       twoAPIs.testFilterReasons,
	} {
		subtests.run(name, func(t *testing.T) {
			key := c.AccessKey(0)
			test(newTwoAPIs(t, c, key))
		})
	}
}

// summarize returns the status, and the sorted outcomes with the queues that they lead to.
func summarize(l wire.Location) string {
	var groups []string
	for _, g := range l.Groups {
		text := g.Outcome
		if g.Dead != nil {
			text += "+letter"
		}
		if g.Redriven != nil {
			text += "/" + g.Redriven.Outcome
		}
		if ref := cmp.Or(g.Copy, g.DeadLetterCopy); ref != nil {
			text += map[bool]string{true: ">", false: "?"}[ref.Confirmed] + ref.Name
		}
		groups = append(groups, text)
	}
	slices.Sort(groups)
	return l.Status + ": " + strings.Join(groups, " ")
}

func (a twoAPIs) awaitLocation(queue, id, want string) (l wire.Location) {
	a.Helper()
	a.await("the location of "+id, func() any {
		l = wire.Location{}
		a.rest.Must(200, "GET", queue+"/messages/by-id/"+id, "", &l)
		return summarize(l)
	}, want)
	return l
}

func (a twoAPIs) sendForID(route, message string) string {
	a.Helper()
	var out struct{ Messages []struct{ ID string } }
	a.rest.Must(201, "POST", route, `{"return_id":true,"messages":[`+message+`,{"body":"other","delay_time":600000}]}`, &out)
	return out.Messages[0].ID
}

func (a twoAPIs) testLocateREST() {
	var created struct {
		ID     string
		Groups []struct{ ID string }
	}
	a.rest.Must(201, "POST", "/queues", `{"name":"located","redrive_policy":"enable","max_consume_count":1}`, &created)
	queue := "/queues/" + created.ID
	a.rest.Must(201, "POST", queue+"/groups", `{"groups":[{"name":"eu","filter":"body != 'us'"}]}`, &created)
	group := queue + "/groups/" + created.Groups[0].ID
	settle := func(status string) {
		var got []struct{ Handler string }
		a.await("deliveries", func() any { a.rest.Must(200, "GET", group+"/messages?max_msgs=1", "", &got); return len(got) }, 1)
		a.rest.Must(200, "POST", group+"/ack", fmt.Sprintf(`{"message":[{"handler":%q,"status":%q}]}`, got[0].Handler, status), nil)
	}
	redrive := func(target string) {
		a.rest.Must(202, "POST", queue+"/redrive", fmt.Sprintf(`{"group_id":%q,"target":%q}`, created.Groups[0].ID, target), nil)
	}

	a.awaitLocation(queue, a.sendForID(queue+"/messages", `{"body":"later","delay_time":600000}`), "delayed: pending")
	filtered, skipped := a.sendForID(queue+"/messages", `{"body":"us"}`), a.sendForID(queue+"/bulk/messages", `{"body":"skip"}`)
	a.equal("sequence", a.awaitLocation(queue, skipped, "stored: pending").Sequence, uint64(2))
	a.rest.Must(204, "POST", group+"/messages/2/skip", "", nil)
	good := a.sendForID(queue+"/messages", `{"body":"good","delay_time":1}`)
	settle("success")
	a.awaitLocation(queue, filtered, "stored: filtered")
	a.awaitLocation(queue, strings.ToUpper(filtered), "stored: filtered")
	a.awaitLocation(queue, skipped, "stored: skipped")
	a.equal("body", string(a.awaitLocation(queue, good, "stored: acknowledged").Message.Body), `"good"`)
	for i, want := range []string{"acked filtered", "acked skipped", "acked acknowledged"} {
		var h wire.History
		a.rest.Must(200, "GET", fmt.Sprint(queue, "/messages/", i+1), "", &h)
		a.equal("history", h.Groups[0].State+" "+h.Groups[0].Outcome, want)
	}

	bad := a.sendForID(queue+"/messages", `{"body":"bad"}`)
	settle("fail")
	a.awaitLocation(queue, bad, "stored: dead_lettered+letter")
	redrive("group")
	a.awaitLocation(queue, bad, "stored: dead_lettered/pending")
	settle("success")
	a.awaitLocation(queue, bad, "stored: dead_lettered/acknowledged")

	worse := a.sendForID(queue+"/messages", `{"body":"worse"}`)
	settle("fail")
	a.awaitLocation(queue, worse, "stored: dead_lettered+letter")
	a.rest.Must(200, "POST", queue+"/purge", `{"source":"queue"}`, nil)
	a.equal("body", string(a.awaitLocation(queue, worse, "gone: dead_lettered+letter").Message.Body), `"worse"`)
	a.awaitLocation(queue, good, "unknown: unknown")
	redrive("queue")
	a.equal("same ID after a redrive", a.awaitLocation(queue, worse, "stored: pending").Message.ID == worse, false)

	for _, invalid := range []string{"1", "*", good + "?cursor=AAAA"} {
		a.rest.Must(400, "GET", queue+"/messages/by-id/"+invalid, "", nil)
	}
}

func (a twoAPIs) testLocateSQS() {
	for _, suffix := range []string{"", ".fifo"} {
		name, deadName := "work"+suffix, "work-dead"+suffix
		dead := a.create(deadName)
		queue := a.create(name, "RedrivePolicy", a.policy(deadName, 1))
		send := func(body string) string {
			return a.do("SendMessage", "QueueUrl", name, "MessageBody", body, "MessageGroupId", "g").MessageID
		}
		good := send("good")
		a.take(name)
		a.awaitLocation(queue, good, "consumed: acknowledged")

		bad := send("bad")
		a.release(name, a.receive(name))
		ref := a.awaitLocation(queue, bad, "consumed: dead_lettered>"+deadName).Groups[0].DeadLetterCopy
		a.equal("dead-letter queue", "/queues/"+ref.Queue, dead)
		a.equal("dead letter", string(a.awaitLocation(dead, ref.ID, "stored: pending").Message.Body), `"bad"`)
		send("purged")
		a.do("PurgeQueue", "QueueUrl", name)
		a.awaitLocation(queue, bad, "gone: dead_lettered>"+deadName)

		a.do("StartMessageMoveTask", "SourceArn", a.attribute(deadName, "QueueArn"))
		a.equal("moved message", a.awaitLocation(queue, bad, "stored: pending").Message.ID, a.take(name).MessageID)
	}
}

func (a twoAPIs) testLocateSNS() {
	copies, delayed, dead := a.create("copies"), a.create("delayed", "DelaySeconds", "900"), a.create("undelivered")
	topic := a.topic("located")
	queue := a.pathOf("topic:located")
	early := a.sns("Publish", "TopicArn", topic, "Message", "early").MessageID
	a.awaitLocation(queue, early, "consumed: ")
	a.subscribeRaw(topic, "copies")
	a.subscribeRaw(topic, "delayed")
	a.subscribeRaw(topic, "undelivered", "FilterPolicy", `{"region":["EU"]}`)
	a.subscribeRaw(topic, "missing")
	a.subscribeRaw(topic, "missing-too", "RedrivePolicy", redriveTo(topic, "undelivered"))
	id := a.sns("Publish", "TopicArn", topic, "Message", "x").MessageID
	l := a.awaitLocation(queue, id, "consumed: dead_lettered+letter dead_lettered>undelivered delivered>copies delivered>delayed filtered")
	a.awaitLocation(queue, early, "consumed: skipped skipped skipped skipped skipped")
	want := map[string]string{copies: "stored: pending", delayed: "delayed: pending", dead: "stored: pending"}
	for _, g := range l.Groups {
		if ref := cmp.Or(g.Copy, g.DeadLetterCopy); ref != nil {
			for _, known := range []string{ref.ID, id} {
				to := "/queues/" + ref.Queue
				a.equal("ID of the copy", a.awaitLocation(to, known, want[to]).Message.ID, ref.ID)
			}
		}
	}
}

func (a twoAPIs) testLocatePermissions() {
	secret := a.create("secret")
	topic := a.topic("open")
	queue := a.pathOf("topic:open")
	a.subscribeRaw(topic, "secret")
	id := a.sns("Publish", "TopicArn", topic, "Message", "contents").MessageID
	a.awaitLocation(queue, id, "consumed: delivered>secret")
	for grant, want := range map[string]string{
		"topic:open inspect": "200 consumed: delivered contents", "topic:open consume": "200 consumed: delivered",
		"topic:open manage produce": "403", "secret inspect": "404",
	} {
		key := a.granted(grant).key
		r, err := http.NewRequestWithContext(a.Context(), "GET", a.cluster.URL(a.T, 0)+"/v2/"+string(a.key.Project)+queue+"/messages/by-id/"+id, nil)
		a.check(err)
		a.check(accesskey.Sign(r, nil, key.ID, key.Secret, time.Now()))
		answer, err := a.rest.Client.Do(r)
		a.check(err)
		response, err := io.ReadAll(answer.Body)
		a.check(errors.Join(err, answer.Body.Close()))
		got := fmt.Sprint(answer.StatusCode)
		if answer.StatusCode == http.StatusOK {
			var l wire.Location
			a.check(json.Unmarshal(response, &l))
			got += " " + summarize(l)
		}
		for _, text := range []string{"contents", "secret", path.Base(secret)} {
			if strings.Contains(string(response), text) {
				got += " " + text
			}
		}
		a.equal(grant, got, want)
	}
}

func (a twoAPIs) testFoundMessagesCanBeReadAndTested() {
	var created struct{ ID string }
	a.rest.Must(201, "POST", "/queues", `{"name":"forms","keep":"until_consumed","redrive_policy":"enable","max_consume_count":1}`, &created)
	queue := "/queues/" + created.ID
	groupID := a.addGroup(queue, `"name":"g"`)
	group := queue + "/groups/" + groupID
	check := func(id, location string) {
		l := a.awaitLocation(queue, id, location)
		selectors := []string{fmt.Sprintf(`"message_id":%q`, id)}
		if l.Sequence > 0 {
			var h wire.History
			a.rest.Must(200, "GET", fmt.Sprint(queue, "/messages/", l.Sequence), "", &h)
			a.equal(location+", by its sequence", h.Message.ID+" "+h.Groups[0].Outcome, id+" "+l.Groups[0].Outcome)
			selectors = append(selectors, fmt.Sprintf(`"sequence":%d`, l.Sequence))
		}
		for _, selector := range selectors {
			var result wire.FilterResult
			a.rest.Must(200, "POST", queue+"/filter-test", fmt.Sprintf(`{"filter":"body == 'x' && id == '%s' && sequence == %d",%s}`, id, l.Sequence, selector), &result)
			a.equal(location+", tested with "+selector, result.Result+result.Reason, "match")
		}
	}
	check(a.sendForID(queue+"/messages", `{"body":"x","delay_time":600000}`), "delayed: pending")
	id := a.sendForID(queue+"/messages", `{"body":"x"}`)
	check(id, "stored: pending")
	a.rest.Must(204, "POST", group+"/messages/1/skip", "", nil)
	check(id, "consumed: skipped")

	id = a.sendForID(queue+"/messages", `{"body":"x"}`)
	a.rest.Must(204, "POST", group+"/messages/2/dead-letter", "{}", nil)
	a.sendForID(queue+"/messages", `{"body":"purged"}`)
	a.rest.Must(200, "POST", queue+"/purge", `{"source":"queue"}`, nil)
	check(id, "gone: dead_lettered+letter")
	a.rest.Must(202, "POST", queue+"/redrive", fmt.Sprintf(`{"group_id":%q,"target":"group"}`, groupID), nil)
	check(id, "gone: dead_lettered/pending")

	a.rest.Must(404, "GET", queue+"/messages/3", "", nil)
	for selector, status := range map[string]int{`"sequence":3`: 404, `"message_id":"019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f"`: 404, `"message_id":"*"`: 400} {
		a.rest.Must(status, "POST", queue+"/filter-test", `{"filter":"true",`+selector+`}`, nil)
	}
}

// reason returns the first group's reason for its outcome.
func (a twoAPIs) reason(message string) string {
	a.Helper()
	var found struct{ Groups []struct{ Reason string } }
	a.rest.Must(200, "GET", message+"?explain=true", "", &found)
	return found.Groups[0].Reason
}

func (a twoAPIs) testFilterReasons() {
	a.create("reasons-eu")
	topic := a.topic("reasons")
	queue, arn := a.pathOf("topic:reasons"), a.subscribeRaw(topic, "reasons-eu", "FilterPolicy", `{"region":["eu"]}`, "FilterPolicyScope", "MessageBody")
	id := a.sns("Publish", "TopicArn", topic, "Message", `{"region":"uk"}`).MessageID
	a.awaitLocation(queue, id, "consumed: filtered")
	byID, consumer := queue+"/messages/by-id/"+id, a
	consumer.rest = a.granted("topic:reasons consume").withToken()
	var tested wire.FilterResult
	consumer.rest.Must(200, "POST", queue+"/filter-test", fmt.Sprintf(`{"group_id":%q,"message_id":%q}`, groupOfARN(arn), id), &tested)
	a.equal("the test's reason names the key", strings.Contains(tested.Reason, "region"), true)
	a.equal("reason for a consumer", consumer.reason(byID), tested.Reason)
	a.equal("reason by sequence", a.reason(queue+"/messages/1"), tested.Reason)
	a.equal("reason without explain", strings.Contains(a.body(byID), `"reason"`), false)
	consumer.rest.Must(403, "GET", queue+"/messages/1?explain=true", "", nil)

	a.sns("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "FilterPolicy", "AttributeValue", `{"region":["uk"]}`)
	a.equal("reason after a change", a.reason(byID), "the filter has changed; the current one matches the message")
}
