package api

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/facade/api"
	"dms/facade/service/sqsqueue"
)

func TestAccessPolicies(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, func(c *config.Config) { c.Limits.FailuresPerSecond, c.Tenants.Limits.GroupsPerQueue = 0, 10 }, allowLoopbackTargets)
	client := func(t *testing.T, project int) twoAPIs {
		key := c.AccessKey(project)
		return newTwoAPIs(t, c, key)
	}
	subtests := concurrently(t)
	defer subtests.wait()
	run := func(name string, project int, test func(twoAPIs)) {
		subtests.run(name, func(t *testing.T) { test(client(t, project)) })
	}
	run("every route obeys the policy", 0, twoAPIs.testEveryRouteObeysThePolicy)
	run("a Deny that cannot be evaluated is rejected", 1, twoAPIs.testUnenforceableDeny)
	run("principals and explanations", 1, twoAPIs.testPolicyPrincipals)
	run("another node and a waiting poll obey a new Deny", 1, twoAPIs.testNewDeny)
	run("a denied delivery becomes a dead letter", 1, twoAPIs.testDeniedDelivery)
	run("targets wait while the source denies receiving", 1, twoAPIs.testDeniedSource)
	run("a subscription's protocol", 1, twoAPIs.testSubscriptionProtocol)
	run("a key for one queue has the roles of its permissions", 1, twoAPIs.testScopedKeyRoles)
	run("definitions change a subscription", 1, twoAPIs.testDefinedSubscription)
}

func taskHandle(job, source string) string {
	return base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"taskId":%q,"sourceArn":%q}`, job, source))
}

func (a twoAPIs) contains(what, text, want string) {
	a.Helper()
	if !strings.Contains(text, want) {
		a.Fatalf("%s: %q lacks %q", what, text, want)
	}
}

func (a twoAPIs) testUnenforceableDeny() {
	bad := denyPolicy("*", `"StringNotEquals":{"aws:sourceVpce":"vpce-1"}`)
	const want = `cannot be enforced: the condition key`
	a.create("strict")
	topic := a.topic("strict")
	a.contains("CreateQueue", a.try("CreateQueue", "QueueName", "never", "Attributes", fieldsOf("Policy", bad)).Message, want)
	a.contains("SetQueueAttributes", a.try("SetQueueAttributes", "QueueUrl", "strict", "Attributes", fieldsOf("Policy", bad)).Message, `"Guard" `+want)
	a.contains("CreateTopic", a.snsFails("InvalidParameter", "CreateTopic", withAttributes([]string{"Policy", bad}, "Name", "never")...).Message, want)
	a.snsFails("InvalidParameter", "SetTopicAttributes", "TopicArn", topic, "AttributeName", "Policy", "AttributeValue", bad)
	for _, name := range []string{"strict", "never"} {
		for _, file := range []string{`{"queues":[{"name":%q,"sqs_attributes":{"Policy":%q}}]}`, `{"topics":[{"name":%q,"attributes":{"Policy":%q}}]}`} {
			_, _, rejection := send(a.T, a.cluster, 0, "POST", "/v2/"+string(a.key.Project)+"/definitions?dry_run=true", fmt.Sprintf(file, name, bad),
				func(r *http.Request) { r.Header.Set("X-Auth-Token", a.rest.Token) })
			a.contains("definitions", rejection, want)
		}
	}
	a.set("strict", "Policy", strings.Replace(bad, "Deny", "Allow", 1))

	// A file replaces a policy that denies everything.
	a.set("strict", "Policy", denyPolicy("*", ""))
	a.apply(fmt.Sprintf(`{"queues":[{"name":"strict","sqs_attributes":{"Policy":%q}}]}`, denyPolicy("sqs:Purge*", "")))
	a.send("strict", "x")
}

func (a twoAPIs) testPolicyPrincipals() {
	queue, account := a.create("private"), sqsqueue.Account(string(a.key.Project))
	reader, other := a.withKey(`{"roles":["consumer"]}`), a.withKey(`{"roles":["consumer","producer"]}`)
	a.set("private", "Policy", fmt.Sprintf(`{"Statement":[
		{"Sid":"TLS","Effect":"Deny","Principal":"*","Action":"sqs:*","Condition":{"Bool":{"aws:SecureTransport":"false"}}},
		{"Sid":"Local","Effect":"Deny","Principal":"*","Action":"sqs:*","Condition":{"NotIpAddress":{"aws:SourceIp":"127.0.0.0/8"}}},
		{"Sid":"Reader","Effect":"Deny","NotPrincipal":{"AWS":"arn:aws:iam::%[1]s:user/%[2]s"},"Action":"sqs:ReceiveMessage","Resource":"arn:aws:sqs:us-east-1:%[1]s:private"},
		{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::%[1]s:role/producer"},"Action":"sqs:GetQueueAttributes"}]}`, account, reader.key.ID))
	other.send("private", "x")
	a.equal("denial", other.try("ReceiveMessage", "QueueUrl", "private").Message,
		fmt.Sprintf(`statement "Reader" in the policy of queue "private" denies sqs:ReceiveMessage to arn:aws:iam::%s:user/%s`, account, other.key.ID))
	reader.withToken().Must(200, "GET", queue+"/messages", "", nil)
	other.withToken().Must(403, "GET", queue+"/messages", "", nil)
	a.equal("body", reader.receive("private").Body, "x")

	for client, want := range map[*twoAPIs]bool{&reader: true, &other: false} {
		client.rest = client.withToken()
		a.equal("the list shows the policy", strings.Contains(client.body("/queues"), "Reader"), want)
	}
	for request, want := range map[string]string{
		`"action":"sqs:SendMessage"`:                                    "",
		`"action":"SendMessage","secure_transport":false`:               "TLS",
		`"action":"SendMessage","source_ip":"192.0.2.1"`:                "Local",
		`"action":"SendMessage","source":"topic:news"`:                  "Local",
		`"action":"ReceiveMessage"`:                                     "Reader",
		`"action":"ReceiveMessage","principal":"` + reader.key.ID + `"`: "",
		`"action":"GetQueueAttributes","roles":["producer"]`:            "#4",
	} {
		var got api.PolicyResult
		a.rest.Must(200, "POST", queue+"/policy-test", "{"+request+"}", &got)
		a.equal(request, fmt.Sprint(got.Denied, got.Statement, len(got.Statements)), fmt.Sprint(want != "", want, 4))
	}
	a.rest.Must(400, "POST", queue+"/policy-test", `{"action":"sns:Publish"}`, nil)
	a.contains("metrics", scrapeNode(a.T, a.cluster.Node(a.T, 0).AdminURL()), `dms_node_policy_denials_total{action="sqs:ReceiveMessage"`)
}

func (a twoAPIs) testNewDeny() {
	queue, remote := a.create("changing"), a
	remote.awsNode = 1
	remote.send("changing", "first")
	remote.take("changing")
	polled := make(chan sqsResponse, 1)
	go func() { polled <- remote.try("ReceiveMessage", "QueueUrl", "changing", "WaitTimeSeconds", 20) }()
	var groups api.GroupList
	a.rest.Must(200, "GET", queue+"/groups", "", &groups)
	a.await("a waiting poll", func() any {
		return strings.Contains(a.body(queue+"/groups/"+groups.Groups[0].ID+"/consumers"), `"waiting_polls":1`)
	}, true)

	a.set("changing", "Policy", denyPolicy("sqs:ReceiveMessage", ""))
	a.await("the error on the other node", func() any { return remote.try("ReceiveMessage", "QueueUrl", "changing").Error }, "AccessDeniedException")
	a.send("changing", "second")
	a.equal("the error of the waiting poll", (<-polled).Error, "AccessDeniedException")

	a.set("changing", "Policy", "")
	time.Sleep(time.Second) // the documented limit
	m := remote.receive("changing")
	a.equal("body and receive count", m.Body+m.Attributes["ApproximateReceiveCount"], "second1")
}

func (a twoAPIs) testDeniedDelivery() {
	topic, welcome := a.topic("unwanted"), a.topic("welcome")
	onlyWelcome := denyPolicy("sqs:SendMessage", fmt.Sprintf(`"ArnNotEquals":{"aws:SourceArn":%q}`, welcome))
	a.create("picky", "Policy", onlyWelcome)
	a.create("picky-too", "Policy", onlyWelcome)
	a.create("picky-dlq")
	a.subscribeRaw(welcome, "picky")
	group := groupOfARN(a.subscribeRaw(topic, "picky"))
	a.subscribeRaw(topic, "picky-too", "RedrivePolicy", redriveTo(topic, "picky-dlq"))
	a.subscribeRaw(topic, "picky-missing", "RedrivePolicy", redriveTo(topic, "picky-too"))
	id := a.sns("Publish", "TopicArn", topic, "Message", "denied").MessageID
	a.sns("Publish", "TopicArn", welcome, "Message", "admitted")
	a.equal("body", a.take("picky").Body, "admitted")
	a.equal("body in the dead-letter queue", a.take("picky-dlq").Body, "denied")
	source := a.pathOf("topic:unwanted")
	a.await("dead letters", func() any { return a.keptDeadLetters(source) }, 2)
	a.contains("outcome", a.body(source+"/messages/by-id/"+id), `policy rejects the message: statement \"Guard\" denies sqs:SendMessage`)
	a.equal("messages in the queue", a.attribute("picky", "ApproximateNumberOfMessages"), "0")

	a.set("picky", "Policy", "")
	a.rest.Must(202, "POST", source+"/redrive", `{"group_id":"`+group+`","target":"group"}`, nil)
	a.equal("redriven body", a.take("picky").Body, "denied")
}

func (a twoAPIs) testDeniedSource() {
	var pushed atomic.Int32
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { pushed.Add(1) }))
	defer endpoint.Close()
	source, copies := a.create("sealed"), a.create("sealed-copies")
	a.addGroup(source, `"name":"copy","target":{"queue_id":"`+path.Base(copies)+`"}`)
	a.addGroup(source, `"name":"push","target":{"url":"`+endpoint.URL+`","secret":"`+targetSecret+`"}`)
	a.set("sealed", "Policy", denyPolicy("sqs:ReceiveMessage", ""))
	a.send("sealed", "x")
	a.await("targets that report the policy", func() any { return strings.Count(a.body(source+"/groups"), "policy holds back its messages") }, 2)
	a.equal("deliveries", fmt.Sprint(a.attribute("sealed-copies", "ApproximateNumberOfMessages"), pushed.Load()), "00")
	a.set("sealed", "Policy", "")
	a.equal("body", a.take("sealed-copies").Body, "x")
	a.await("requests", func() any { return pushed.Load() }, int32(1))
}

func (a twoAPIs) testSubscriptionProtocol() {
	topic := a.topic("internal", "Policy", denyPolicy("sns:Subscribe", `"StringNotEquals":{"sns:Protocol":"sqs"}`))
	a.subscribeRaw(topic, "anywhere")
	a.snsFails("AuthorizationError", "Subscribe", "TopicArn", topic, "Protocol", "http", "Endpoint", "http://127.0.0.1:1/")
	a.rest.Must(403, "POST", a.pathOf("topic:internal")+"/groups", `{"groups":[{"name":"push","target":{"url":"http://127.0.0.1:1/","secret":"`+targetSecret+`"}}]}`, nil)
}

func (a twoAPIs) testScopedKeyRoles() {
	queue, other := a.create("scoped"), a.create("scoped-other")
	const grant = `{"queues":[{"queue_id":%q,"permissions":[%q]},{"queue_id":%q,"permissions":["consume"]}]}`
	a.set("scoped", "Policy", fmt.Sprintf(`{"Statement":{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::%s:role/consumer"},"Action":"*"}}`, sqsqueue.Account(string(a.key.Project))))
	a.withKey(fmt.Sprintf(grant, path.Base(queue), "produce", path.Base(other))).send("scoped", "x")
	consumer := a.withKey(fmt.Sprintf(grant, path.Base(queue), "consume", path.Base(other)))
	a.contains("denial", consumer.try("ReceiveMessage", "QueueUrl", "scoped").Message, "denies sqs:ReceiveMessage")
	a.equal("the body that a manager receives", a.receive("scoped").Body, "x")
}

func (a twoAPIs) testDefinedSubscription() {
	a.create("defined")
	a.topic("defined", "Policy", denyPolicy("sns:SetSubscriptionAttributes", ""))
	const file = `{"topics":[{"name":"defined","subscriptions":[{"queue":"defined","attributes":{"RawMessageDelivery":%q}}]}]}`
	a.apply(fmt.Sprintf(file, "true"))
	a.apply(fmt.Sprintf(file, "true"))
	a.rest.Must(403, "POST", "/definitions", fmt.Sprintf(file, "false"), nil)
}
