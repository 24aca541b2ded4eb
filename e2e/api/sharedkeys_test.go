package api

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"dms/facade/api"
)

// scopedTo returns a client for both APIs, whose key has the permissions on one entry of "queues".
func (a twoAPIs) scopedTo(queue string, permissions ...string) twoAPIs {
	project := a.key.Project
	a = a.withKey(fmt.Sprintf(`{"queues":[{"queue_id":%q,"permissions":["%s"]}]}`, queue, strings.Join(permissions, `","`)))
	a.rest, a.key.Project, a.awsNode = a.withToken(), project, 0
	return a
}

func (p partners) testKeyForASharedQueue() {
	shop, analytics := p.shop, p.analytics
	url, arn := shop.urlOf("orders"), shop.arnOf("orders")
	sends := func(a twoAPIs, url string) string {
		return a.try("SendMessage", "QueueUrl", url, "MessageBody", "x").Error
	}
	sender := analytics.scopedTo(arn, "produce") // before the queue exists
	sender.contains("account", sender.body("/state"), `"account":"`+analytics.account()+`"`)
	analytics.contains("the stored entry", analytics.body("/access-keys/"+sender.key.ID), `"arn:aws:sqs::`+shop.account()+`:orders"`)
	analytics.create("orders")
	id := path.Base(shop.create("orders"))
	shop.create("other", "Policy", grantTo(analytics, "*"))
	sender.equal("without a grant", sends(sender, url), "QueueDoesNotExist")

	shop.share("orders", analytics, "send")
	shop.share("orders", analytics, "receive")
	sender.await("the grant", func() any { return sends(sender, url) }, "")
	sender.equal("its own namesake", sends(sender, "orders"), "QueueDoesNotExist")
	sender.equal("another shared queue", sends(sender, shop.urlOf("other")), "QueueDoesNotExist")
	sender.equal("receiving", sender.try("ReceiveMessage", "QueueUrl", url).Error, "AccessDeniedException")
	sender.equal("listed queues", len(sender.do("ListQueues").QueueURLs), 0)
	sender.rest.Must(403, "POST", "/access-keys", `{"roles":["producer"]}`, nil)
	for _, entry := range []string{"orders*", id} {
		sender.equal("the entry "+entry, sends(analytics.scopedTo(entry, "produce"), url), "QueueDoesNotExist")
	}

	receiver := analytics.scopedTo(arn, "consume")
	receiver.equal("message", receiver.take(url).Attributes["SenderId"], analytics.account())
	polled := make(chan string, 1)
	go func() { polled <- receiver.try("ReceiveMessage", "QueueUrl", url, "WaitTimeSeconds", 20).Error }()
	shop.await("the waiting poll", func() any {
		return strings.Contains(shop.body("/queues/orders/groups/sqs/consumers"), `"waiting_polls":1`)
	}, true)
	analytics.rest.Must(200, "PATCH", "/access-keys/"+receiver.key.ID, `{"queues":[{"queue_id":"`+id+`","permissions":["consume"]}]}`, nil)
	shop.send("orders", "after the change of the key")
	receiver.equal("the poll", <-polled, "AccessDeniedException")

	deny := `{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::` + analytics.account() + `:role/producer"},"Action":"*"},`
	shop.set("orders", "Policy", strings.Replace(shop.attribute("orders", "Policy"), `"Statement":[`, `"Statement":[`+deny, 1))
	sender.await("a Deny for the implied role", func() any { return sends(sender, url) }, "QueueDoesNotExist")

	shop.do("DeleteQueue", "QueueUrl", "orders")
	shop.create("orders")
	sender.equal("a recreated queue", sends(sender, url), "QueueDoesNotExist")
	shop.share("orders", analytics, "send")
	sender.await("the new grant", func() any { return sends(sender, url) }, "")

	topic := shop.topic("events", "Policy", grantTo(analytics, "*"))
	publisher := analytics.scopedTo(topic, "produce")
	publisher.sns("Publish", "TopicArn", topic, "Message", "x")
	publisher.snsFails("NotFound", "ListSubscriptionsByTopic", "TopicArn", topic)
	publisher.snsFails("NotFound", "Subscribe", "TopicArn", topic, "Protocol", "sqs", "Endpoint", analytics.arnOf("orders"))
	for _, entry := range [][2]string{{arn, "manage"}, {arn, "inspect"}, {topic, "consume"}, {arn + "*", "produce"}, {analytics.arnOf("orders"), "produce"}} {
		analytics.rest.Must(400, "POST", "/access-keys", fmt.Sprintf(`{"queues":[{"queue_id":%q,"permissions":[%q]}]}`, entry[0], entry[1]), nil)
	}
}

// sharedRoutes are the REST operations that accept the ARN of another project's queue. Of a topic, only those that send do.
const sharedRoutes = "sendMessages bulkSendMessages sendLines cancelMessage consumeMessages bulkConsumeMessages ackMessages extendMessages"

// With a grant of every action, each other route must respond as it does for a missing queue.
func (p partners) testEveryRouteWithAnARN() {
	owner, g := p.shop, newGate(p.shop)
	owner.set("secret", "Policy", grantTo(p.analytics, "*"))
	owner.setTopicPolicy(g.variables["topic"], grantTo(p.analytics, "*"))
	g.scoped, g.key.Project = p.analytics.key, p.analytics.key.Project
	g.forbidden = append(g.forbidden[1:], g.variables["secret"], g.variables["topicID"], string(owner.key.Project))
	respond := func(c policyCall, arn string) string {
		g.names = strings.NewReplacer(g.variables["secret"], arn, g.variables["topicID"], arn, g.variables["workers"], "sqs")
		r, client := g.request(gateCall{operation: c.operation, parameters: c.parameters, body: c.body})
		response, err := client.Do(r)
		g.check(err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		g.check(err)
		text, _, _ := strings.Cut(string(body), `,"request_id"`)
		return fmt.Sprint(response.StatusCode, " ", strings.NewReplacer("secret", "none", "news", "none").Replace(text))
	}
	for _, c := range slices.Concat(policyCalls, readingPolicyCalls) {
		if !strings.Contains(g.routes[c.operation][1], "{queue_id}") || strings.Contains(c.parameters, "$mine") {
			continue
		}
		for arn, sendsOnly := range map[string]bool{owner.arnOf("secret"): false, g.variables["topic"]: true} {
			got, missing := respond(c, arn), respond(c, arn[:strings.LastIndexByte(arn, ':')]+":none")
			open := slices.Contains(strings.Fields(sharedRoutes), c.operation) && (!sendsOnly || strings.HasSuffix(c.action, "SendMessage") || c.action == "sns:Publish")
			if open == (got == missing) || !strings.HasPrefix(missing, "404") {
				g.Errorf("%+v on %s: want open %t, got %.300s; a missing queue gives %.300s", c, arn, open, got, missing)
			}
			if i := slices.IndexFunc(g.forbidden, func(text string) bool { return strings.Contains(got, text) }); i >= 0 {
				g.Errorf("%+v reveals %s: %.2000s", c, g.forbidden[i], got)
			}
		}
	}
}

func (p partners) testPartnerThroughREST() {
	shop, analytics := p.shop, p.analytics
	own, shared := shop.create("orders", "MaximumMessageSize", "1024"), "/queues/"+shop.arnOf("orders")
	private := shop.addGroup(own, `"name":"private"`)
	shop.share("orders", analytics, "send")
	shop.share("orders", analytics, "receive")
	analytics.await("the grant", func() any { return analytics.rest.Do("GET", shared+"/groups/sqs/messages?time_wait=1", "", nil) }, 200)

	for _, a := range []struct {
		twoAPIs
		queue string
	}{{shop, own}, {analytics, shared}, {analytics, shared}} {
		a.contains("send", a.response("POST", a.queue+"/messages", oneToSend, "Idempotency-Key", "same"), "201 ")
	}
	shop.awaitVisible("orders", 2)
	for _, message := range []string{`"body":"x","tags":["a"]`, `"body":"x","source_id":"a"`, `"body":"` + strings.Repeat("x", 1025) + `"`} {
		analytics.rest.Must(400, "POST", shared+"/messages", `{"messages":[{`+message+`}]}`, nil)
	}
	analytics.rest.Must(400, "POST", shared+"/bulk/lines", "x\n"+strings.Repeat("x", 1025), nil)
	analytics.rest.Must(400, "GET", shared+"/groups/sqs/messages?tag=a", "", nil)
	for _, group := range []string{"private", private} {
		analytics.rest.Must(404, "GET", shared+"/groups/"+group+"/messages", "", nil)
	}
	analytics.rest.Must(400, "POST", shared+"/groups/sqs/ack", ackWith(shop.consumeOne(own+"/groups/private"), ""), nil)

	d := analytics.consumeOne(shared + "/groups/sqs")
	consumers := shop.body(own + "/groups/sqs/consumers")
	shop.contains("consumers", consumers, analytics.account())
	shop.equal("the partner's address or client is shown", strings.Contains(consumers, "127.0.0.1") || strings.Contains(consumers, "Go-http"), false)
	analytics.rest.Must(400, "POST", shared+"/groups/sqs/ack", ackWith(d, `,"status":"fail","reason":"text"`), nil)
	shop.set("orders", "Policy", strings.Replace(shop.attribute("orders", "Policy"), `"sqs:ChangeMessageVisibility",`, "", 1))
	analytics.rest.Must(404, "POST", shared+"/groups/sqs/ack", ackWith(d, `,"status":"release"`), nil)
	analytics.rest.Must(404, "GET", shared+"/groups/sqs/messages?on_timeout=release", "", nil)
	var acked api.AckResult
	analytics.rest.Must(200, "POST", shared+"/groups/sqs/ack", ackWith(d, ""), &acked)
	analytics.equal("acknowledged", acked.Success, 1)

	url, owners := shop.urlOf("orders"), shop.schedule("orders")
	analytics.equal("cancelling the owner's message", analytics.try("DeleteMessage", "QueueUrl", url, "ReceiptHandle", owners).Error, "InvalidParameterValueException")
	analytics.rest.Must(404, "DELETE", shared+"/delayed/"+strings.TrimPrefix(owners, "DMS.Cancel:"), "", nil)
	analytics.do("DeleteMessage", "QueueUrl", url, "ReceiptHandle", analytics.schedule(url))
	shop.equal("delayed", shop.attribute("orders", "ApproximateNumberOfMessagesDelayed"), "1")
	analytics.equal("the partner's trail has the queue's ID", strings.Contains(analytics.body("/audit"), path.Base(own)), false)

	shop.rest.Must(200, "PATCH", own, `{"max_bytes":1}`, nil)
	analytics.await("a full queue", func() any {
		return strings.Contains(analytics.response("POST", shared+"/messages", oneToSend), `"the destination or its project is full"`)
	}, true)
	operatorOf(shop.T, shop.cluster).Must(200, "POST", "/projects/"+string(shop.key.Project)+"/freeze", "", nil)
	analytics.contains("a frozen owner's other queue", analytics.response("POST", "/queues/"+shop.arnOf("none")+"/messages", oneToSend), "404 ")
	analytics.contains("a frozen owner's shared queue", analytics.response("GET", shared+"/groups/sqs/messages", ""), "503 ")
}
