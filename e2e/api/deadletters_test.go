package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
	rest "dms/facade/api"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/testkit"
)

func TestOneDeadLetter(t *testing.T) {
	t.Parallel()
	log := new(nodetest.Log)
	c := nodetest.StartLogged(t, slog.New(slog.NewTextHandler(log, nil)))
	subtests := concurrently(t)
	defer subtests.wait()
	for name, test := range map[string]func(twoAPIs){
		"facts": twoAPIs.testFacts, "shared queue": twoAPIs.testSharedDeadQueue, "three of 200": twoAPIs.testFilteredRedrive,
		"FIFO": twoAPIs.testFIFORedrive, "both places": twoAPIs.testLettersInBothPlaces, "permissions": twoAPIs.testDeadQueuePermissions,
		"policies":   twoAPIs.testDeadQueuePolicies,
		"REST queue": twoAPIs.testRESTDeadQueue, "late delete": twoAPIs.testLateDelete, "subscription": twoAPIs.testRedriveToSubscription,
	} {
		subtests.run(name, func(t *testing.T) {
			test(pushTest{twoAPIs: twoAPIs{T: t, cluster: c}, log: log}.inNewProject().twoAPIs)
		})
	}
}

// withDeadQueue creates a queue whose messages go to an existing dead-letter queue, and returns its path and its SQS group.
func (a twoAPIs) withDeadQueue(queue, dead string, attempts int) (path, group string) {
	path = a.create(queue, "RedrivePolicy", a.policy(dead, attempts))
	var list struct{ Groups []rest.Ref }
	a.rest.Must(200, "GET", path+"/groups", "", &list)
	return path, list.Groups[0].ID
}

// failNext fails a group's next message through REST.
func (a twoAPIs) failNext(queue, group, reason string) {
	a.Helper()
	var got []struct{ Handler string }
	a.await("messages to fail", func() any {
		a.rest.Must(200, "GET", queue+"/groups/"+group+"/messages?max_msgs=1&ack_wait=300", "", &got)
		return len(got)
	}, 1)
	a.rest.Must(200, "POST", queue+"/groups/"+group+"/ack", fmt.Sprintf(`{"message":[{"handler":%q,"status":"fail","reason":%q}]}`, got[0].Handler, reason), nil)
}

// letters lists dead letters in pages of two.
func (a twoAPIs) letters(queue, query string) (all []rest.Peeked) {
	for cursor := ""; ; {
		var page rest.Page
		a.rest.Must(200, "GET", queue+"/messages?source=dead_letters&limit=2"+query+cursor, "", &page)
		if all, cursor = append(all, page.Messages...), "&cursor="+page.Next; page.Next == "" {
			return all
		}
	}
}

func (a twoAPIs) awaitLetters(queue, query, bodies string) {
	a.Helper()
	a.await("dead letters", func() any {
		var got []string
		for _, m := range a.letters(queue, query) {
			got = append(got, strings.Trim(string(m.Body), `"`))
		}
		return strings.Join(got, " ")
	}, bodies)
}

func (a twoAPIs) awaitCauses(queue, query, want string) {
	a.Helper()
	a.await("causes", func() any {
		var found rest.Causes
		a.rest.Must(200, "GET", queue+"/dead-letter-causes"+query, "", &found)
		var got []string
		for _, c := range found.Causes {
			got = append(got, fmt.Sprint(c.Count, " ", c.Cause))
		}
		return strings.Join(got, ", ")
	}, want)
}

// redrive describes the results of a redrive's jobs.
func (a twoAPIs) redrive(queue, request string) string {
	a.Helper()
	var first rest.Job
	status := 202
	if strings.Contains(request, "dry_run") {
		status = 200
	}
	a.rest.Must(status, "POST", queue+"/redrive", request, &first)
	var results []string
	for _, job := range []*rest.Job{&first, first.Second} {
		if job == nil {
			continue
		}
		a.await("the job running", func() any {
			if job.State == "running" {
				a.rest.Must(200, "GET", "/jobs/"+job.ID, "", job)
			}
			return job.State == "running"
		}, false)
		results = append(results, fmt.Sprintf("%s: %d of %d, %d skipped, %d failed", job.State, job.Moved, job.Total, job.Skipped, job.Failed))
	}
	return strings.Join(results, "; ")
}

func (a twoAPIs) purged(queue, fields string) int64 {
	a.Helper()
	var out rest.Purged
	a.rest.Must(200, "POST", queue+"/purge", `{"source":"dead_letters"`+fields+`}`, &out)
	return out.Messages
}

func (a twoAPIs) testFacts() {
	dead := a.create("jobs-dlq")
	queue, group := a.withDeadQueue("jobs", "jobs-dlq", 2)
	var created struct{ Groups []rest.Ref }
	a.rest.Must(201, "POST", queue+"/groups", `{"groups":[{"name":"audit"}]}`, &created)
	a.send("jobs", "m")
	first := a.receive("jobs")
	a.release("jobs", first)
	for _, g := range []string{created.Groups[0].ID, created.Groups[0].ID, group} {
		a.failNext(queue, g, "account 17 not found")
	}
	a.awaitLetters(queue, "", "m m")

	var shown rest.History
	a.rest.Must(200, "GET", dead+"/messages/1", "", &shown)
	listed := a.letters(queue, "")
	a.equal("facts in the list of the source", *listed[1].Dead, *shown.Message.Dead)
	for name, m := range map[string]rest.Peeked{"audit": listed[0], "sqs": shown.Message} {
		d := *m.Dead
		want := rest.DeadLetter{
			Queue: path.Base(queue), QueueName: "jobs", Group: created.Groups[0].ID, GroupName: name, Sequence: 1, Failures: 2,
			Reason: "account 17 not found", Cause: "account <n> not found", FirstReceived: d.FirstReceived, Died: d.Died,
		}
		if name == "sqs" {
			want.Group, want.StoredIn = group, path.Base(dead)
		}
		a.equal("facts", d, want)
		a.equal("sent", strconv.FormatInt(m.Sent.UnixMilli(), 10), first.Attributes["SentTimestamp"])
		a.equal(fmt.Sprint("order of ", m.Sent, d.FirstReceived, d.Died), !d.FirstReceived.Before(m.Sent) && d.Died.After(d.FirstReceived), true)
	}
	const firstReceive = "ApproximateFirstReceiveTimestamp"
	a.equal(firstReceive, a.receive("jobs-dlq").Attributes[firstReceive], first.Attributes[firstReceive])
}

func (a twoAPIs) testSharedDeadQueue() {
	dead := a.create("dlq")
	payments, group := a.withDeadQueue("payments", "dlq", 1)
	mail, mailGroup := a.withDeadQueue("mail", "dlq", 1)
	for i := range 6 {
		a.send("payments", fmt.Sprint("p", i))
		a.failNext(payments, group, []string{"card 1 declined", "card 2 declined", "timeout"}[i%3])
		if i < 3 {
			a.send("mail", fmt.Sprint("m", i))
			a.failNext(mail, mailGroup, "timeout")
		}
	}
	a.send("dlq", "stray")
	a.awaitCauses(payments, "?group_id="+group, "4 card <n> declined, 2 timeout")
	a.awaitCauses(dead, "", "5 timeout, 4 card <n> declined")
	a.awaitLetters(payments, "&order=newest&cause=timeout", "p5 p2")

	a.equal("dry run", a.purged(payments, `,"cause":"timeout","dry_run":true`), int64(2))
	a.equal("purged by cause", a.purged(payments, `,"cause":"timeout"`), int64(2))
	a.equal("purged by filter", a.purged(dead, `,"filter":"body == 'p0'"`), int64(1))
	a.equal("purged by sequence", a.purged(dead, `,"sequences":[1,2]`), int64(1))
	a.awaitLetters(dead, "", "p1 m1 m2 p3 p4")
	a.equal("redrive of one source", a.redrive(mail, `{"target":"group","group_id":"`+mailGroup+`"}`), "done: 2 of 2, 0 skipped, 0 failed")
	a.equal("dry run", a.redrive(dead, `{"target":"queue","dry_run":true}`), "done: 3 of 3, 0 skipped, 0 failed")
	a.equal("redrive of all", a.redrive(dead, `{"target":"queue"}`), "done: 3 of 3, 0 skipped, 0 failed")
	a.awaitVisible("mail", 2)
	a.awaitVisible("payments", 3)
	a.equal("redrive to another queue", a.redrive(dead, `{"target":"other","queue_id":"`+path.Base(mail)+`"}`), "done: 0 of 0, 0 skipped, 0 failed")
	a.equal("purged without having failed", a.purged(dead, ""), int64(0))
	a.equal("redrive of all messages", a.redrive(dead, `{"target":"other","all_messages":true,"queue_id":"`+path.Base(mail)+`"}`), "done: 1 of 1, 0 skipped, 0 failed")
	a.awaitVisible("mail", 3)
	a.awaitVisible("dlq", 0)
	a.rest.Must(400, "POST", mail+"/redrive", `{"target":"group"}`, nil)
}

func (a twoAPIs) testFilteredRedrive() {
	dead := a.create("dlq")
	queue, _ := a.withDeadQueue("jobs", "dlq", 1)
	for batch := range 20 {
		var entries []map[string]any
		for i := range 10 {
			entries = append(entries, fieldsOf("Id", fmt.Sprint(i), "MessageBody", fmt.Sprintf(`{"n":%d}`, 10*batch+i)))
		}
		a.do("SendMessageBatch", "QueueUrl", "jobs", "Entries", entries)
	}
	a.await("dead letters", func() any {
		a.do("ReceiveMessage", "QueueUrl", "jobs", "MaxNumberOfMessages", 10, "VisibilityTimeout", 0)
		return a.attribute("dlq", "ApproximateNumberOfMessages")
	}, "200")
	a.awaitCauses(dead, "", "200 visibility timeout expired")
	var other struct{ Groups []rest.Ref }
	a.rest.Must(201, "POST", queue+"/groups", `{"groups":[{"name":"audit"}]}`, &other)

	const three = `"target":"group","filter":"body.n in [7, 70, 170]"`
	a.equal("dry run", a.redrive(dead, `{"dry_run":true,`+three+`}`), "done: 3 of 200, 197 skipped, 0 failed")
	a.equal("redrive", a.redrive(dead, `{"rate":2,`+three+`}`), "done: 3 of 200, 197 skipped, 0 failed")
	a.equal("repeated redrive", a.redrive(dead, `{`+three+`}`), "done: 0 of 197, 197 skipped, 0 failed")
	a.awaitVisible("jobs", 3)
	var bodies []string
	for range 3 {
		m := a.take("jobs")
		a.equal("receive count", m.Attributes["ApproximateReceiveCount"], "1")
		bodies = append(bodies, m.Body)
	}
	slices.Sort(bodies)
	a.equal("bodies", strings.Join(bodies, ""), `{"n":170}{"n":70}{"n":7}`)
	a.awaitVisible("dlq", 197)
	a.equal("receive count of a skipped message", a.receive("dlq").Attributes["ApproximateReceiveCount"], "2")
	a.equal("purged", a.purged(queue, ""), int64(196)) // one is in flight
	a.awaitVisible("dlq", 0)
}

func (a twoAPIs) testFIFORedrive() {
	dead := a.create("dlq.fifo")
	a.withDeadQueue("jobs.fifo", "dlq.fifo", 1)
	for _, body := range []string{"a1", "b1", "a2", "b2"} {
		a.do("SendMessage", "QueueUrl", "jobs.fifo", "MessageBody", body, "MessageGroupId", body[:1])
		a.release("jobs.fifo", a.receive("jobs.fifo"))
	}
	a.awaitLetters(dead, "", "a1 b1 a2 b2")
	held := a.receive("dlq.fifo")
	a.equal("redrive beside a consumer", a.redrive(dead, `{"target":"group"}`), "done: 2 of 4, 2 skipped, 0 failed")
	for _, body := range []string{"b1", "b2"} { // they fail again, and keep their key
		m := a.receive("jobs.fifo")
		a.equal("redriven message", m.Body, body)
		a.release("jobs.fifo", m)
	}
	a.awaitLetters(dead, "", "a1 a2 b1 b2")
	a.equal("tags", fmt.Sprint(a.letters(dead, "")[2].MessageTags), "[]")
	a.release("dlq.fifo", held)
	a.equal("redrive of a later message", a.redrive(dead, `{"target":"queue","text":"a2"}`), "done: 1 of 4, 3 skipped, 0 failed")
	a.equal("redriven message", a.take("jobs.fifo").Body, "a2")
}

func (a twoAPIs) testLettersInBothPlaces() {
	a.create("dlq")
	queue, group := a.withDeadQueue("jobs", "dlq", 1)
	a.do("DeleteQueue", "QueueUrl", "dlq")
	a.deadLetter("jobs", "kept")
	a.awaitLetters(queue, "", "kept")
	a.create("dlq")
	a.deadLetter("jobs", "moved")
	a.awaitLetters(queue, "&group_id="+group, "kept moved")
	const one = "done: 1 of 1, 0 skipped, 0 failed"
	a.equal("redrive", a.redrive(queue, `{"target":"group","group_id":"`+group+`"}`), one+"; "+one)
	a.awaitVisible("jobs", 2)
	a.awaitLetters(queue, "", "")
}

// Without an SQS group, the first group's backlog is the content of a dead-letter queue.
func (a twoAPIs) testRESTDeadQueue() {
	var dead nodetest.Created
	a.rest.Must(201, "POST", "/queues", `{"name":"dlq"}`, &dead)
	a.withDeadQueue("jobs", "dlq", 1)
	a.deadLetter("jobs", "handled")
	a.deadLetter("jobs", "left")
	queue := "/queues/" + dead.ID
	a.awaitLetters(queue, "", "handled left")
	var groups struct{ Groups []rest.Ref }
	a.rest.Must(201, "POST", queue+"/groups", `{"groups":[{"name":"triage"}]}`, &groups)
	a.rest.Must(204, "POST", queue+"/groups/"+groups.Groups[0].ID+"/messages/1/skip", "", nil)
	a.equal("redrive", a.redrive(queue, `{"target":"queue"}`), "done: 1 of 1, 0 skipped, 0 failed")
	a.equal("body", a.take("jobs").Body, "left")
	a.awaitLetters(queue, "", "")
	a.rest.Must(200, "GET", queue+"/groups", "", &groups)
	a.equal("groups", len(groups.Groups), 1)
}

// restWith returns a client whose REST calls use a key with the given grants.
func (a twoAPIs) restWith(grants ...string) twoAPIs {
	limited, caller := a.granted(grants...), *a.rest
	caller.Client = &http.Client{CheckRedirect: testkit.NoRedirect, Transport: signing{limited.key, a.rest.Client.Transport}}
	limited.rest = &caller
	return limited
}

type signing struct {
	key  accesskey.Key
	next http.RoundTripper
}

func (s signing) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if r = r.Clone(r.Context()); len(body) > 0 {
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	r.Header.Del("X-Auth-Token")
	if err := errors.Join(err, accesskey.Sign(r, body, s.key.ID, s.key.Secret, time.Now())); err != nil {
		return nil, err
	}
	return s.next.RoundTrip(r)
}

func (a twoAPIs) testDeadQueuePermissions() {
	dead := a.create("dlq")
	queue, group := a.withDeadQueue("jobs", "dlq", 1)
	other := a.create("other")
	a.deadLetter("jobs", "m")
	a.awaitLetters(queue, "", "m")

	source := a.restWith("jobs inspect manage consume")
	source.awaitLetters(queue, "", "")
	source.awaitCauses(queue, "", "")
	a.equal("purged without the dead-letter queue", source.purged(queue, ""), int64(0))
	a.equal("redriven without it", source.redrive(queue, `{"target":"group","dry_run":true,"group_id":"`+group+`"}`), "done: 0 of 0, 0 skipped, 0 failed")

	holder := a.restWith("dlq inspect manage", "other manage")
	facts, err := json.Marshal(holder.letters(dead, "")[0].Dead)
	a.check(err)
	for _, secret := range []string{"jobs", path.Base(queue), group} {
		a.equal(secret+" in "+string(facts), strings.Contains(string(facts), secret), false)
	}
	holder.rest.Must(403, "POST", dead+"/redrive", `{"target":"group"}`, nil)
	holder.rest.Must(403, "POST", dead+"/redrive", `{"target":"other","queue_id":"`+path.Base(other)+`"}`, nil)

	const stored = `{"message":[{"handler":"%s:1"}]}`
	ack := queue + "/groups/" + group + "/deadletters/ack"
	source.rest.Must(400, "POST", ack, fmt.Sprintf(stored, path.Base(dead)), nil)
	a.rest.Must(400, "POST", ack, fmt.Sprintf(stored, path.Base(other)), nil)
	forged := `{"messages":[{"body":"x","source_id":"1","dead_letter_source":"jobs"}]}`
	a.restWith("dlq produce", "jobs inspect").rest.Must(403, "POST", dead+"/messages", forged, nil)

	blind := a.restWith("jobs inspect manage", "dlq manage")
	blind.rest.Must(403, "POST", queue+"/redrive", `{"target":"group","text":"m","dry_run":true,"group_id":"`+group+`"}`, nil)
	blind.rest.Must(403, "POST", queue+"/purge", `{"source":"dead_letters","filter":"body == 'm'","dry_run":true}`, nil)
	blind.rest.Must(202, "POST", dead+"/redrive", `{"target":"group"}`, nil)
	a.equal("body", a.take("jobs").Body, "m")

	a.deadLetter("jobs", "processed")
	a.awaitLetters(queue, "", "processed")
	consumer := a.restWith("jobs consume", "dlq consume")
	consumer.rest.Must(200, "POST", ack, fmt.Sprintf(`{"message":[{"handler":"%s:2"}]}`, path.Base(dead)), nil)
	a.awaitLetters(queue, "", "")
}

func (a twoAPIs) testDeadQueuePolicies() {
	dead := a.create("dlq")
	queue, group := a.withDeadQueue("jobs", "dlq", 1)
	a.deadLetter("jobs", "m")
	a.awaitLetters(queue, "", "m")
	deny := func(queue, action string) {
		a.rest.Must(200, "PATCH", queue+"/sqs-attributes", fmt.Sprintf(`{"attributes":{"Policy":%q}}`, denyPolicy(action, "")), nil)
	}

	deny(dead, "sqs:ReceiveMessage")
	a.equal("dead letters listed through their source", len(a.letters(queue, "")), 0)
	a.rest.Must(403, "POST", queue+"/redrive", `{"target":"group","group_id":"`+group+`"}`, nil)
	a.rest.Must(403, "POST", queue+"/purge", `{"source":"dead_letters"}`, nil)
	deny(dead, "sqs:PurgeQueue")
	a.rest.Must(403, "POST", queue+"/purge", `{"source":"dead_letters"}`, nil)

	deny(dead, "sqs:SendMessage")
	deny(queue, "sqs:SendMessage")
	a.rest.Must(403, "POST", dead+"/redrive", `{"target":"queue"}`, nil)
	deny(queue, "sqs:PurgeQueue")
	a.equal("redrive", a.redrive(dead, `{"target":"queue"}`), "done: 1 of 1, 0 skipped, 0 failed")
}

func (a twoAPIs) testLateDelete() {
	dead := a.create("dlq")
	a.withDeadQueue("jobs", "dlq", 1)
	receive := func(body string) sqsMessage {
		a.send("jobs", body)
		return a.do("ReceiveMessage", "QueueUrl", "jobs", "WaitTimeSeconds", 20, "VisibilityTimeout", 1).Messages[0]
	}
	m := receive("slow")
	time.Sleep(3 * time.Second) // the consumer's work
	a.do("DeleteMessage", "QueueUrl", "jobs", "ReceiptHandle", m.ReceiptHandle)

	receive("abandoned")
	a.awaitLetters(dead, "", "abandoned")
	receive("polled")
	a.equal("messages after the last attempt", len(a.do("ReceiveMessage", "QueueUrl", "jobs", "WaitTimeSeconds", 3).Messages), 0)
	a.awaitLetters(dead, "", "abandoned polled")
	for i, m := range a.letters(dead, "") {
		a.equal("reason", m.Dead.Reason, "visibility timeout expired")
		a.equal(fmt.Sprint("a full grace period for ", m.Dead), m.Dead.Died.Sub(m.Dead.FirstReceived) > 15*time.Second, i == 0)
	}
}

func (a twoAPIs) testRedriveToSubscription() {
	dead, topic := a.create("dlq"), a.topic("events")
	for _, queue := range []string{"wrapped", "raw", "healthy"} {
		a.create(queue)
	}
	policy := redriveTo(topic, "dlq")
	wrapped := a.sns("Subscribe", subscription(topic, "wrapped", "RedrivePolicy", policy)...).SubscriptionArn
	a.subscribeRaw(topic, "raw", "RedrivePolicy", policy, "FilterPolicy", `{"kind":["order"]}`)
	a.subscribeRaw(topic, "healthy")
	a.do("DeleteQueue", "QueueUrl", "wrapped")
	a.do("DeleteQueue", "QueueUrl", "raw")
	const attribute = "MessageAttributes.entry."
	a.sns("Publish", "TopicArn", topic, "Message", `{"n":1}`, "Subject", "s",
		attribute+"1.Name", "kind", attribute+"1.Value.DataType", "String", attribute+"1.Value.StringValue", "order",
		attribute+"2.Name", "blob", attribute+"2.Value.DataType", "Binary", attribute+"2.Value.BinaryValue", "AAEC")
	a.take("healthy")
	a.awaitCauses(dead, "", "2 the target queue does not exist or cannot receive messages from this queue")
	letter := a.letters(a.pathOf("topic:events"), "&group_id="+groupOfARN(wrapped))
	a.equal("dead letters of one subscription", len(letter), 1)
	a.equal("source", letter[0].Dead.QueueName+" "+letter[0].Dead.Group, "topic:events "+groupOfARN(wrapped))
	var envelope string
	a.check(json.Unmarshal(letter[0].Body, &envelope))

	a.create("wrapped")
	a.equal("redrive while one queue is missing", a.redrive(dead, `{"target":"group"}`), "failed: 1 of 2, 0 skipped, 1 failed")
	a.equal("envelope", a.take("wrapped").Body, envelope)
	raw := a.create("raw")
	arn := a.attribute("dlq", "QueueArn")
	a.do("StartMessageMoveTask", "SourceArn", arn)
	a.equal("task", a.endedTask(arn), sqsTask{Status: "COMPLETED", Moved: 1, ToMove: 1})
	a.equal("raw message", a.receive("raw").Body, `{"n":1}`)
	var page rest.Page
	a.rest.Must(200, "GET", raw+"/messages", "", &page)
	a.equal("attribute", string(page.Messages[0].Attributes["blob"]), `"AAEC"`)
	for _, queue := range []string{"dlq", "healthy", "wrapped"} {
		a.awaitVisible(queue, 0)
	}
}

func (s subscriberTest) testRedriveToEndpoint() {
	dead := s.create("dead")
	s.confirmed("RedrivePolicy", redriveTo(s.arn, "dead"))
	s.status.Store(404)
	s.publish("m", "Subject", "s")
	rejected := s.next()
	s.awaitCauses(dead, "", "1 the endpoint returned HTTP 404")
	s.status.Store(200)
	s.equal("redrive", s.redrive(dead, `{"target":"group"}`), "done: 1 of 1, 0 skipped, 0 failed")
	s.equal("request", s.next().body, rejected.body)
	s.awaitVisible("dead", 0)
}
