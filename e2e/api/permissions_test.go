package api

import (
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
)

func TestPermissionsAlarmsAndAudit(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, watched, func(c *config.Config) {
		c.Limits.FailuresPerSecond, c.Tenants.Limits.GroupsPerQueue = 0, 10
		c.AccessKeys = append(c.AccessKeys[:2:2], c.AccessKeys[1])
		operator := &c.AccessKeys[2]
		operator.ID, operator.Roles = "OPERATOR", []tenancy.Role{tenancy.Operator, tenancy.Manager}
	})
	subtests := concurrently(t)
	defer subtests.wait()
	run := func(name string, project int, test func(twoAPIs)) {
		subtests.run(name, func(t *testing.T) {
			key := c.AccessKey(project)
			test(newTwoAPIs(t, c, key))
		})
	}
	run("no operation reveals messages or hidden queues", 0, twoAPIs.testNoOperationRevealsMessages)
	run("inspect or consume allows data operations", 1, twoAPIs.testDataPermissionsSuffice)
	run("an open poll ends with its credential", 1, twoAPIs.testRevokedPolls)
	run("an event stream ends with its credential", 1, twoAPIs.testRevokedStream)
	run("one key cannot use up the sign-ins", 1, twoAPIs.testSignInLimits)
	run("a cancelled move task counts no receive", 1, twoAPIs.testCancelledMove)
	run("a first key expires with its creator", 1, twoAPIs.testFirstKeyExpires)
	run("an alarm follows its queue", 1, twoAPIs.testAlarmFollows)
	run("dry runs and purges are audited", 1, twoAPIs.testDryRunsAudited)
}

// withToken returns a REST client with a token for the client's access key.
func (a twoAPIs) withToken() *nodetest.Caller {
	a.Helper()
	body := fmt.Sprintf(`{"auth":{"identity":{"methods":["password"],"password":{"user":{"id":%q,"password":%q}}}}}`, a.key.ID, string(a.key.Secret))
	status, header, _ := send(a.T, a.cluster, 0, "POST", "/v3/auth/tokens", body, func(*http.Request) {})
	a.equal("status of the token request", status, http.StatusCreated)
	caller := *a.rest
	caller.Token = header.Get("X-Subject-Token")
	return &caller
}

func (a twoAPIs) testDataPermissionsSuffice() {
	queue := a.create("enough")
	a.create("enough-source", "RedrivePolicy", a.policy("enough", 1))
	group := a.addGroup(queue, `"name":"g","filter":"true"`)
	for permission, moveError := range map[string]string{"inspect": "AccessDenied", "consume": ""} {
		key := a.granted("enough manage "+permission, "enough-source manage")
		rest := key.withToken()
		rest.Must(200, "POST", queue+"/redrive", `{"group_id":"`+group+`","target":"group","text":"x","dry_run":true}`, nil)
		rest.Must(200, "POST", queue+"/purge", `{"group_id":"`+group+`","source":"dead_letters","cause":"x"}`, nil)
		rest.Must(200, "POST", queue+"/groups/"+group+"/position", `{"to":"sequence","sequence":1}`, nil)
		got := key.try("StartMessageMoveTask", "SourceArn", a.attribute("enough", "QueueArn"), "DestinationArn", a.attribute("enough-source", "QueueArn"))
		a.equal("error of a move with "+permission, strings.TrimSuffix(got.Error, "Exception"), moveError)
	}
	a.equal("a policy that names a visible queue", a.granted("enough observe", "enough-source observe").attribute("enough-source", "RedrivePolicy"), a.policy("enough", 1))
}

func (a twoAPIs) testRevokedPolls() {
	queue := a.create("revoked")
	a.rest.Must(200, "PATCH", queue, `{"max_consume_count":1}`, nil) // one counted attempt would dead-letter the message
	group := queue + "/groups/" + a.addGroup(queue, `"name":"g"`)
	remove := func(key string) { a.rest.Must(204, "DELETE", key, "", nil) }
	rotate := func(key string) { a.rest.Must(200, "POST", key+"/rotate", `{"overlap_seconds":0}`, nil) }
	demote := func(key string) { a.rest.Must(200, "PATCH", key, `{"roles":["producer"]}`, nil) }
	byToken := func(route string) func(twoAPIs) string {
		return func(key twoAPIs) string {
			return fmt.Sprint(key.withToken().Do("GET", group+route+"?time_wait=60&ack_wait=3600", "", nil))
		}
	}
	signed := func(key twoAPIs) string {
		target := "/v2/" + string(a.key.Project) + group + "/messages?time_wait=60&ack_wait=3600"
		status, _, _ := send(a.T, a.cluster, 0, "GET", target, "", signedWith(a.T, madeKey{key.key.ID, string(key.key.Secret)}))
		return fmt.Sprint(status)
	}
	sqs := func(key twoAPIs) string {
		for {
			got := key.try("ReceiveMessage", "QueueUrl", "revoked", "WaitTimeSeconds", 20, "VisibilityTimeout", 3600)
			if got.Error != "" || len(got.Messages) > 0 {
				return fmt.Sprint(len(got.Messages), " messages")
			}
		}
	}
	for _, c := range []struct {
		name   string
		poll   func(twoAPIs) string
		revoke func(key string)
		want   string
	}{
		{"signed, deleted", signed, remove, "401"},
		{"token, rotated", byToken("/messages"), rotate, "401"},
		{"bulk, demoted", byToken("/bulk/messages"), demote, "403"},
		{"SQS, deleted", sqs, remove, "0 messages"},
	} {
		key, result := a.withKey(`{"roles":["consumer"]}`), make(chan string, 1)
		go func() {
			defer close(result)
			result <- c.poll(key)
		}()
		a.await(c.name+": the poll waits", func() any {
			return strings.Contains(a.body("/health?queue_id="+path.Base(queue)), `"waiting_consumers":1`)
		}, true)
		c.revoke("/access-keys/" + key.key.ID)
		a.send("revoked", c.name)
		a.equal(c.name, <-result, c.want)

		m := a.receive("revoked")
		a.equal(c.name+": receive count", m.Attributes["ApproximateReceiveCount"], "1")
		a.do("DeleteMessage", "QueueUrl", "revoked", "ReceiptHandle", m.ReceiptHandle)
		var got []struct {
			Handler string
			Meta    struct {
				Count int `json:"delivery_count"`
			}
		}
		a.rest.Must(200, "GET", group+"/messages?time_wait=30&include=meta", "", &got)
		a.equal(c.name+": first deliveries", len(got) == 1 && got[0].Meta.Count == 1, true)
		a.rest.Must(200, "POST", group+"/ack", `{"message":[{"handler":"`+got[0].Handler+`","status":"success"}]}`, nil)
		a.await("polls waiting", func() any {
			return strings.Contains(a.body("/health?queue_id="+path.Base(queue)), `"waiting_consumers":1`)
		}, false)
	}
}

func (a twoAPIs) testRevokedStream() {
	key := a.withKey(`{"roles":["viewer"]}`)
	r, err := http.NewRequestWithContext(a.Context(), "GET", a.rest.Base+"/events?seconds=60", nil)
	a.check(err)
	signedWith(a.T, madeKey{key.key.ID, string(key.key.Secret)})(r)
	stream, err := a.rest.Client.Do(r)
	a.check(err)
	defer stream.Body.Close()
	a.rest.Must(204, "DELETE", "/access-keys/"+key.key.ID, "", nil)
	a.create("after-revocation")
	events, err := io.ReadAll(stream.Body)
	a.check(err)
	a.equal("the stream ends as signed out", strings.Contains(string(events), `"signed_out"`), true)
	a.equal("the stream shows a later queue", strings.Contains(string(events), "after-revocation"), false)
}

func (a twoAPIs) testSignInLimits() {
	signIn := func(key accesskey.Key) (status int, cookie string) {
		body := fmt.Sprintf(`{"access_key":%q,"secret":%q}`, key.ID, string(key.Secret))
		status, header, _ := send(a.T, a.cluster, 0, "POST", "/console/session", body, func(*http.Request) {})
		cookie, _, _ = strings.Cut(header.Get("Set-Cookie"), ";")
		return status, cookie
	}
	sender := a.withKey(`{"roles":["producer"]}`).key
	var cookies []string
	for range 70 { // more than the limit of one minute
		if status, cookie := signIn(sender); status != http.StatusTooManyRequests {
			a.equal("status of a sign-in", status, http.StatusNoContent)
			cookies = append(cookies, cookie)
		}
	}
	status, _ := signIn(a.key)
	a.equal("status of the manager's sign-in", status, http.StatusNoContent)
	live := 0
	for _, cookie := range cookies {
		if status, _, _ := send(a.T, a.cluster, 0, "GET", "/console/session", "", func(r *http.Request) { r.Header.Set("Cookie", cookie) }); status == http.StatusOK {
			live++
		}
	}
	a.equal("live sessions of the sender", live, 32)
}

// A task receives the live messages that it cannot move. If they timed out, a key without consume could dead-letter them.
func (a twoAPIs) testCancelledMove() {
	queue := a.create("cancelled")
	a.create("cancelled-source", "RedrivePolicy", a.policy("cancelled", 1))
	a.send("cancelled", "live")
	var task struct{ ID string }
	for range 10 {
		a.deadLetter("cancelled-source", "dead")
	}
	a.awaitVisible("cancelled", 11)
	a.rest.Must(202, "POST", queue+"/redrive-to-source", `{"rate":1}`, &task)
	a.await("the task holds the live message", func() any { return strings.Contains(a.body("/jobs/"+task.ID), `"failed":1`) }, true)
	a.rest.Must(200, "POST", "/jobs/"+task.ID+"/cancel", "", nil)
	a.await("messages in flight", func() any { return a.attribute("cancelled", "ApproximateNumberOfMessagesNotVisible") }, "0")
	m := a.receive("cancelled")
	a.equal("first message and its receive count", m.Body+" "+m.Attributes["ApproximateReceiveCount"], "live 1")
}

func (a twoAPIs) testFirstKeyExpires() {
	expires := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	a.key = accesskey.Key{ID: "OPERATOR", Secret: a.key.Secret}
	a.rest = a.withToken()
	admin := a.withKey(`{"roles":["operator"],"expires_at":"` + expires + `"}`).withToken()
	admin.Base = a.cluster.URL(a.T, 0) + "/admin/v1"
	var made struct {
		Key struct {
			Expires string `json:"expires_at"`
		} `json:"access_key"`
	}
	admin.Must(201, "POST", "/projects", `{"first_key":true}`, &made)
	a.equal("expiry of the first key", made.Key.Expires, expires)
}

func (a twoAPIs) testAlarmFollows() {
	queue := a.create("followed")
	group := a.addGroup(queue, `"name":"g"`)
	var made nodetest.Created
	a.rest.Must(201, "POST", "/alarms", fmt.Sprintf(
		`{"name":"backlog","metric":"available_messages","comparison":">","threshold":0,"queue_id":%q,"group_id":%q}`, path.Base(queue), group), &made)
	want := func(state string) {
		a.Helper()
		a.await("the alarm", func() any {
			var got struct {
				Status, Missing string
				Queue           string `json:"queue_id"`
				Name            string `json:"queue_name"`
			}
			a.rest.Must(200, "GET", "/alarms/"+made.ID, "", &got)
			return fmt.Sprintf("%s %s: %s, missing %q", got.Name, got.Queue, got.Status, got.Missing)
		}, "followed "+path.Base(queue)+": "+state)
	}
	a.rest.Must(204, "DELETE", queue, "", nil)
	want(`ok, missing "queue"`)
	queue = a.create("followed")
	want(`ok, missing "group"`)
	a.addGroup(queue, `"name":"g"`)
	a.send("followed", "x")
	want(`firing, missing ""`)
}

func (a twoAPIs) testDryRunsAudited() {
	queue := a.create("audited")
	group, key := a.addGroup(queue, `"name":"g"`), a.withKey(`{"roles":["manager"]}`)
	rest := key.withToken()
	a.send("audited", "x")
	for _, dry := range []bool{true, false} {
		rest.Do("POST", queue+"/groups/"+group+"/position", fmt.Sprintf(`{"to":"begin","dry_run":%t}`, dry), nil)
		rest.Do("POST", queue+"/redrive", fmt.Sprintf(`{"group_id":%q,"target":"group","dry_run":%t}`, group, dry), nil)
		rest.Do("POST", fmt.Sprintf("/definitions?dry_run=%t", dry), `{"format":2,"queues":[]}`, nil)
		rest.Do("POST", queue+"/purge", fmt.Sprintf(`{"source":"queue","dry_run":%t}`, dry), nil)
	}
	rest.Must(200, "POST", queue+"/purge", `{"source":"dead_letters"}`, nil)
	a.send("audited", "x")
	a.do("SendMessage", "QueueUrl", "audited", "MessageBody", "x", "DelaySeconds", 900)
	key.do("PurgeQueue", "QueueUrl", "audited")

	var trail struct {
		Records []struct {
			Action string
			DryRun bool `json:"dry_run"`
			Object map[string]any
		}
	}
	a.rest.Must(200, "GET", "/audit?order=oldest&actor="+key.key.ID, "", &trail)
	var got []string
	for _, r := range trail.Records {
		if r.Action != "" {
			got = append(got, strings.ReplaceAll(fmt.Sprint(r.Action, " ", r.DryRun, " ", r.Object["source"], " ", r.Object["messages"]), " <nil>", ""))
		}
	}
	a.equal("records", strings.Join(got, "; "), "moveGroup true; redriveDeadLetters true; previewDefinitions true; purgeQueue true queue; "+
		"moveGroup false; redriveDeadLetters false; applyDefinitions false; purgeQueue false queue 1; purgeQueue false dead_letters 0; "+
		"PurgeQueue false queue 2")
}
