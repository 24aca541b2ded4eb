package api

import (
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/deploy/config"
	"dms/deploy/engine/enginetest"
	"dms/deploy/node/nodetest"
	"dms/facade/api"
	"dms/facade/service/sqsqueue"
	"dms/tenancy"
)

// partners are two projects, whose SQS and SNS requests go to different nodes.
type partners struct{ shop, analytics twoAPIs }

func TestSharingBetweenProjects(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, func(c *config.Config) {
		c.Limits.FailuresPerSecond, c.Tenants.Limits.GroupsPerQueue = 0, 10
		c.Monitoring.SampleEvery = time.Second
	})
	subtests := concurrently(t)
	defer subtests.wait()
	run := func(name string, shopQuota, analyticsQuota int, test func(partners)) {
		subtests.run(name, func(t *testing.T) {
			project := func(node, mebibytes int) twoAPIs {
				a := newLimitedProject(t, c, fmt.Sprint(`"stored_bytes":`, mebibytes<<20))[0]
				a.awsNode = node
				a.await("the key on its node", func() any { return a.try("ListQueues").Error }, "")
				return a
			}
			test(partners{project(1, shopQuota), project(2, analyticsQuota)})
		})
	}
	run("every route with a grant", 16, 16, partners.testEveryRouteWithAGrant)
	run("a shared queue", 16, 16, partners.testSharedQueue)
	run("the owner pays for storage", 1, 16, partners.testOwnerPays)
	run("a subscription needs both sides", 16, 16, partners.testSubscription)
	run("the topic's project subscribes a queue", 16, 16, partners.testOfferedSubscription)
	run("a missing grant suspends", 16, 16, partners.testMissingGrantSuspends)
	run("a full subscriber cannot fill the topic's project", 2, 1, partners.testBacklogIsBounded)
	run("only the excess of max_bytes is discarded", 16, 16, partners.testOnlyTheExcessOfMaxBytesIsDiscarded)
	run("only the excess of the quota is discarded", 1, 16, partners.testOnlyTheExcessOfTheQuotaIsDiscarded)
	run("nothing is discarded in vain", 16, 16, partners.testNothingIsDiscardedInVain)
	run("filtered messages cause no discarding", 64, 16, partners.testFilteredMessagesCauseNoDiscarding)
	run("deleting a topic ends its subscriptions", 16, 16, partners.testDeletedTopic)
	run("a deleted queue's project sees its backlog", 16, 16, partners.testDeletedSubscriber)
	run("a partner has its own limits", 16, 16, partners.testPartnerLimits)
	run("conditions name the other project", 16, 16, partners.testGrantsByConditions)
	run("a grant to read needs the consume permission", 16, 16, partners.testGrantsFollowTheData)
	run("the subscriber recovers its dead letters", 16, 16, partners.testSharedDeadLetters)
	run("a frozen subscriber loses nothing", 16, 16, partners.testFrozenSubscriber)
	run("definitions subscribe from both sides", 16, 16, partners.testDefinitions)
	run("sharing keeps other statements", 16, 16, partners.testShareKeepsOtherStatements)
	run("sharing loses no concurrent edit", 16, 16, partners.testConcurrentShares)
	run("unsharing ends the confirmed subscriptions", 16, 16, partners.testUnshareEndsSubscriptions)
	run("a key for a shared queue", 16, 16, partners.testKeyForASharedQueue)
	run("every REST route with an ARN", 16, 16, partners.testEveryRouteWithAnARN)
	run("REST allows a partner no more than SQS", 16, 16, partners.testPartnerThroughREST)
	run("a copy inherits no grant", 16, 16, partners.testRestore)
}

func (a twoAPIs) account() string { return sqsqueue.Account(string(a.key.Project)) }

func (a twoAPIs) urlOf(queue string) string { return "http://dms/" + a.account() + "/" + queue }

func (a twoAPIs) arnOf(queue string) string { return sqsqueue.ARN("eu-west-1", a.account(), queue) }

// grantTo returns a policy that allows an action to the callers of a project.
func grantTo(a twoAPIs, action string) string {
	return fmt.Sprintf(`{"Statement":{"Effect":"Allow","Principal":{"AWS":%q},"Action":%q}}`, a.account(), action)
}

// grantToTopic returns the usual policy of a subscribed queue.
func grantToTopic(arn string) string {
	return fmt.Sprintf(`{"Statement":{"Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Action":"sqs:SendMessage","Condition":{"ArnEquals":{"aws:SourceArn":%q}}}}`, arn)
}

func (a twoAPIs) setTopicPolicy(topic, policy string) {
	a.Helper()
	a.sns("SetTopicAttributes", "TopicArn", topic, "AttributeName", "Policy", "AttributeValue", policy)
}

// subscribeOwn subscribes one of a's queues to a topic of any project.
func (a twoAPIs) subscribeOwn(topic, queue string, attributes ...string) string {
	a.Helper()
	return a.sns("Subscribe", withAttributes(append(attributes, "RawMessageDelivery", "true"), "TopicArn", topic, "Protocol", "sqs", "Endpoint", a.arnOf(queue))...).SubscriptionArn
}

// sharedTopic returns the first subscription that a queue lists, with a status.
func (a twoAPIs) sharedTopic(queue string) api.SharedTopic {
	var list api.SharedTopicList
	a.rest.Must(200, "GET", a.pathOf(queue)+"/shared-topics", "", &list)
	t := append(list.Topics, api.SharedTopic{})[0]
	t.Status = new(api.Value(t.Status))
	return t
}

// awaitReason waits until both projects see why a subscription fails.
func (p partners) awaitReason(topic, queue, reason string) {
	p.shop.Helper()
	p.analytics.await("the queue's project to see "+reason, func() any { return strings.Contains(p.analytics.sharedTopic(queue).Status.LastError, reason) }, true)
	// The status is empty while the topic changes its coordinator, and until the new one has made an attempt.
	p.shop.await("the topic's project to see "+reason, func() any { return strings.Contains(p.shop.body(p.shop.pathOf("topic:"+topic)+"/groups"), reason) }, true)
}

// sharedOperations are all that a grant of every action opens.
const sharedOperations = `sqs:SendMessage sqs:SendMessageBatch sqs:ReceiveMessage sqs:DeleteMessage sqs:DeleteMessageBatch sqs:ChangeMessageVisibility
	sqs:ChangeMessageVisibilityBatch sqs:GetQueueAttributes sqs:GetQueueUrl sns:Publish sns:PublishBatch sns:Subscribe sns:ListSubscriptionsByTopic`

// Each row of the policy tables goes from another project to the owner's queue or topic. Its response must be the one for a missing
// queue, unless the operation is shared and granted. testEveryRouteObeysThePolicy fails if a route has no row.
func (p partners) testEveryRouteWithAGrant() {
	owner, g := p.shop, newGate(p.shop)
	g.scoped = p.analytics.key
	g.variables["job"], g.variables["task"] = strings.Repeat("0", 32), taskHandle(strings.Repeat("0", 32), g.expand("$arn:secret"))
	g.variables["doomed"], g.variables["doomedTopic"] = g.variables["secret"], g.variables["topic"]
	calls := slices.Concat(policyCalls, readingPolicyCalls, deletingPolicyCalls)
	respond := func(c policyCall, queue, topic string) string {
		names := strings.NewReplacer(`"QueueUrl":"secret"`, `"QueueUrl":"`+owner.urlOf(queue)+`"`, `"QueueUrl":"doomed"`, `"QueueUrl":"`+owner.urlOf(queue)+`"`,
			`"QueueName":"secret"`, `"QueueName":"`+queue+`","QueueOwnerAWSAccountId":"`+owner.account()+`"`, ":secret", ":"+queue, ":news", ":"+topic)
		r, client := g.request(gateCall{operation: c.operation, parameters: names.Replace(g.expand(c.parameters)), body: names.Replace(g.expand(c.body))})
		response, err := client.Do(r)
		g.check(err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		g.check(err)
		for _, id := range []string{response.Header.Get("X-Amzn-Requestid"), response.Header.Get("X-Request-Id")} {
			body = []byte(strings.ReplaceAll(string(body), id, ""))
		}
		return fmt.Sprint(response.StatusCode, " ", strings.NewReplacer(queue, "Q", topic, "T").Replace(string(body)))
	}
	const anyone = `{"Statement":{"Effect":"Allow","Principal":"*","Action":"*"}}`
	for _, policy := range []string{anyone, grantTo(p.analytics, "*")} {
		owner.set("secret", "Policy", policy)
		owner.setTopicPolicy(g.variables["topic"], policy)
		if policy != anyone {
			p.analytics.await("the grant", func() any { return p.analytics.try("GetQueueAttributes", "QueueUrl", owner.urlOf("secret")).Error }, "")
		}
		for _, c := range calls {
			got, missing := respond(c, "secret", "news"), respond(c, "nosuchqueue", "nosuchtopic")
			switch open := policy != anyone && slices.Contains(strings.Fields(sharedOperations), c.operation); {
			case policy != anyone && strings.Contains(c.parameters, "$subscription") && strings.Contains(got, "Subscription does not exist"): // it is the owner's
			case open == (got == missing), !open && got[0] == '2':
				g.Errorf("%+v: want open %t, got %.300s; a missing queue gives %.300s", c, open, got, missing)
			case strings.Contains(got, "elsewhere") && !strings.Contains(c.body, "elsewhere"), strings.Contains(got, owner.key.ID):
				g.Errorf("%+v reveals more than the grant: %.2000s", c, got)
			}
		}
	}
}

func (p partners) testSharedQueue() {
	shop, analytics := p.shop, p.analytics
	queue, url := shop.create("orders.fifo"), shop.urlOf("orders.fifo")
	analytics.create("orders.fifo") // a namesake, which must stay empty
	shop.do("AddPermission", "QueueUrl", "orders.fifo", "Label", "send", "AWSAccountIds", []string{analytics.account(), "111122223333"}, "Actions", []string{"SendMessage"})
	shop.contains("grants", shop.body(queue), `{"account":"`+analytics.account()+`","actions":["sqs:SendMessage"],"active":true}`)
	shop.contains("warnings", shop.body(queue), "grants nothing to account 111122223333")

	shop.send("orders.fifo", "same body")
	analytics.send(url, "same body")
	shop.equal("own sender", shop.take("orders.fifo").Attributes["SenderId"], shop.account())
	shop.equal("other sender", shop.take("orders.fifo").Attributes["SenderId"], analytics.account())
	analytics.equal("receive without that grant", analytics.try("ReceiveMessage", "QueueUrl", url).Error, "QueueDoesNotExist")
	analytics.equal("namesake", analytics.attribute("orders.fifo", "ApproximateNumberOfMessages"), "0")
	for key, want := range map[string]string{`{"roles":["viewer"]}`: "AccessDeniedException", `{"queues":[{"queue_id":"` + path.Base(analytics.pathOf("orders.fifo")) + `","permissions":["produce"]}]}`: "QueueDoesNotExist"} {
		limited := analytics.withKey(key)
		limited.awsNode = 0
		limited.equal(key, limited.try("SendMessage", "QueueUrl", url, "MessageBody", "x", "MessageGroupId", "g").Error, want)
	}

	shop.set("orders.fifo", "Policy", grantTo(analytics, "sqs:*"))
	shop.send("orders.fifo", "for analytics")
	analytics.await("the wider grant", func() any { return analytics.try("GetQueueAttributes", "QueueUrl", url).Error }, "")
	analytics.equal("URL", path.Base(path.Dir(analytics.do("GetQueueUrl", "QueueName", "orders.fifo", "QueueOwnerAWSAccountId", shop.account()).QueueURL)), shop.account())
	attributes := analytics.do("GetQueueAttributes", "QueueUrl", url, "AttributeNames", []string{"All"}).Attributes
	analytics.equal("attributes", attributes["QueueArn"]+attributes["Policy"], shop.arnOf("orders.fifo"))
	m := analytics.receive(url)
	analytics.equal("handle on the namesake", analytics.try("DeleteMessage", "QueueUrl", "orders.fifo", "ReceiptHandle", m.ReceiptHandle).Error, "ReceiptHandleIsInvalid")

	polled := make(chan string, 1)
	go func() { polled <- analytics.try("ReceiveMessage", "QueueUrl", url, "WaitTimeSeconds", 20).Error }()
	var groups struct{ Groups []api.Ref }
	shop.rest.Must(200, "GET", queue+"/groups", "", &groups)
	shop.await("the waiting poll", func() any {
		return strings.Contains(shop.body(queue+"/groups/"+groups.Groups[0].ID+"/consumers"), `"waiting_polls":1`)
	}, true)
	shop.equal("the owner sees the partner's key", strings.Contains(shop.body(queue+"/groups/"+groups.Groups[0].ID+"/consumers")+shop.body("/audit"), analytics.key.ID), false)
	revoked := time.Now()
	shop.set("orders.fifo", "Policy", "")
	analytics.equal("poll after the revocation", <-polled, "QueueDoesNotExist")
	analytics.equal("the poll ended before its time", time.Since(revoked) < 15*time.Second, true)
	analytics.equal("handle after the revocation", analytics.try("DeleteMessage", "QueueUrl", url, "ReceiptHandle", m.ReceiptHandle).Error, "QueueDoesNotExist")

	trail := analytics.body("/audit")
	for _, want := range []string{`"field":"grant","to":"created"`, `"field":"grant","to":"deleted"`, `"subject":"` + shop.account() + `"`} {
		analytics.contains("the grantee's trail", trail, want)
	}
	analytics.equal("the trail has the owner's key", strings.Contains(trail, shop.key.ID), false)
}

func (p partners) testOwnerPays() {
	p.shop.create("small", "Policy", grantTo(p.analytics, "sqs:SendMessage"))
	var got sqsResponse
	p.analytics.await("the owner's quota", func() any {
		got = p.analytics.try("SendMessage", "QueueUrl", p.shop.urlOf("small"), "MessageBody", strings.Repeat("x", 200_000))
		return got.Error
	}, "OverLimit")
	p.analytics.equal("message", got.Message, "the destination or its project is full")
	p.analytics.equal("the sender stores no message", p.analytics.storedBytes() < 200_000, true)
}

func (p partners) testSubscription() {
	shop, analytics := p.shop, p.analytics
	topic := shop.topic("events")
	publish := func(body string) { shop.sns("Publish", "TopicArn", topic, "Message", body) }
	shop.create("inbox") // a namesake, which must stay empty
	queue := analytics.create("inbox")
	parameters := []string{"TopicArn", topic, "Protocol", "sqs", "Endpoint", analytics.arnOf("inbox")}
	analytics.snsFails("NotFound", "Subscribe", parameters...)
	shop.setTopicPolicy(topic, strings.TrimSuffix(grantTo(analytics, "sns:Subscribe"), "}}")+`,"Condition":{"StringEquals":{"sns:Protocol":"sqs"}}}}`)
	analytics.await("the grant", func() any {
		return analytics.rest.Do("PUT", queue+"/shared-topics/"+topic, `{"attributes":{"RawMessageDelivery":"true"}}`, nil)
	}, 204)
	analytics.await("the grant on another node", func() any { return analytics.snsResponse(analytics.snsRequest("Subscribe", parameters...)).Code }, "")
	arn := analytics.subscribeOwn(topic, "inbox")
	analytics.snsFails("InvalidParameter", "Subscribe", subscription(topic, "inbox")...)
	analytics.snsFails("InvalidParameter", "SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", redriveTo(topic, "inbox"))
	analytics.snsFails("NotFound", "Publish", "TopicArn", topic, "Message", "x")
	analytics.equal("owner", analytics.sns("GetSubscriptionAttributes", "SubscriptionArn", arn).attribute("Owner"), analytics.account())

	publish("before the queue's policy")
	p.awaitReason("events", "inbox", "its policy does not allow this topic")
	analytics.set("inbox", "Policy", grantToTopic(topic))
	m := analytics.take("inbox")
	analytics.equal("message", m.Body+" from "+m.Attributes["SenderId"], "before the queue's policy from "+shop.account())

	analytics.create("dead", "Policy", grantToTopic(topic))
	analytics.rest.Must(204, "PUT", queue+"/shared-topics/"+topic, `{"dead_letter_queue":"dead"}`, nil)
	analytics.do("DeleteQueue", "QueueUrl", "inbox")
	publish("without the queue")
	analytics.equal("dead letter", analytics.take("dead").Body, "without the queue")
	analytics.create("inbox", "Policy", grantToTopic(topic))
	publish("recreated")
	analytics.equal("message", analytics.take("inbox").Body, "recreated")

	shop.setTopicPolicy(topic, "")
	shop.await("the revocation", func() any { return analytics.sharedTopic("inbox").Revoked }, true)
	publish("after the revocation")
	p.awaitReason("events", "inbox", "no longer allows")
	analytics.snsFails("NotFound", "SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "RawMessageDelivery", "AttributeValue", "false")
	analytics.sns("Unsubscribe", "SubscriptionArn", arn)
	shop.equal("subscriptions", len(shop.sns("ListSubscriptionsByTopic", "TopicArn", topic).Subscriptions), 0)
	for a, queues := range map[*twoAPIs][]string{&shop: {"inbox"}, &analytics: {"inbox", "dead"}} {
		for _, name := range queues {
			a.equal("messages in "+name, a.attribute(name, "ApproximateNumberOfMessages"), "0")
		}
	}
	for _, event := range []string{"created", "changed", "deleted"} {
		shop.contains("the topic's trail", shop.body("/audit"), `"field":"subscription of `+analytics.account()+`:inbox","to":"`+event+`"`)
	}
	analytics.contains("the subscriber's trail", analytics.body("/audit"), "TopicArn="+topic)
}

func (p partners) testOfferedSubscription() {
	shop, analytics := p.shop, p.analytics
	topic := shop.topic("events.fifo", "FifoTopic", "true", "ContentBasedDeduplication", "true")
	analytics.create("private.fifo")
	analytics.create("inbox.fifo", "Policy", grantToTopic(topic))
	arns := make(map[string]string)
	for _, queue := range []string{"inbox.fifo", "private.fifo", "absent.fifo"} {
		arns[queue] = shop.sns("Subscribe", withAttributes([]string{"RawMessageDelivery", "true"}, "TopicArn", topic, "Protocol", "sqs", "Endpoint", analytics.arnOf(queue))...).SubscriptionArn
	}
	for i := range 5 {
		shop.sns("Publish", "TopicArn", topic, "Message", fmt.Sprint(i), "MessageGroupId", "g")
	}
	for i := range 5 {
		analytics.equal("message", analytics.take("inbox.fifo").Body, fmt.Sprint(i))
	}
	shop.await("one reason for the private and the absent queue", func() any {
		return strings.Count(shop.body(shop.pathOf("topic:events.fifo")+"/groups"), "the queue does not exist, or its policy does not allow this topic")
	}, 2)
	analytics.equal("private queue", analytics.attribute("private.fifo", "ApproximateNumberOfMessages"), "0")
	analytics.equal("listed topic", strings.HasSuffix(analytics.sharedTopic("inbox.fifo").ARN, shop.account()+":events.fifo"), true)
	analytics.snsFails("AuthorizationError", "SetSubscriptionAttributes", "SubscriptionArn", arns["inbox.fifo"], "AttributeName", "RawMessageDelivery", "AttributeValue", "false")
	analytics.rest.Must(204, "DELETE", analytics.pathOf("inbox.fifo")+"/shared-topics/"+topic, "", nil)
	delete(arns, "inbox.fifo")
	shop.equal("subscriptions", fmt.Sprint(slices.Sorted(slices.Values(shop.sns("ListSubscriptionsByTopic", "TopicArn", topic).Subscriptions))), fmt.Sprint(slices.Sorted(maps.Values(arns))))
}

// sharedEvents returns a topic of the shop, to which the queue "inbox" of analytics is subscribed.
func (p partners) sharedEvents() (topic string) {
	topic = p.shop.topic("events", "Policy", grantTo(p.analytics, "sns:Subscribe"))
	p.analytics.create("inbox", "Policy", grantToTopic(topic))
	p.analytics.subscribeOwn(topic, "inbox")
	return topic
}

func (p partners) testBacklogIsBounded() {
	topic := p.sharedEvents()
	for range 32 { // more than both quotas
		p.shop.publishWhenThereIsRoom(topic, strings.Repeat("x", 100_000))
	}
	p.awaitReason("events", "inbox", "the queue or its project is full")
	got := p.analytics.sharedTopic("inbox")
	if !got.Status.Failing || got.Status.Discarded == 0 || got.Backlog == 0 || got.Backlog+got.Status.Discarded+got.Status.Delivered != 32 {
		p.shop.Errorf("want discarded and waiting messages, got a backlog of %d and %+v", got.Backlog, got.Status)
	}
	p.analytics.equal("the subscriber's quota holds", p.analytics.storedBytes() <= 1<<20, true)
}

func (p partners) testDeletedTopic() {
	topic := p.sharedEvents()
	p.shop.sns("DeleteTopic", "TopicArn", topic)
	p.analytics.contains("the subscriber's trail", p.analytics.body("/audit"), `"field":"subscription of `+p.analytics.account()+`:inbox","to":"deleted"`)
}

func (p partners) testGrantsFollowTheData() {
	p.shop.create("payments")
	topic := p.shop.topic("events")
	for permissions, allowed := range map[string]bool{" manage": false, " manage consume": true} {
		key := p.shop.granted("payments"+permissions, "topic:events"+permissions)
		sets := func(action string) bool {
			return key.try("SetQueueAttributes", "QueueUrl", "payments", "Attributes", map[string]string{"Policy": grantTo(p.analytics, action)}).Error == ""
		}
		p.shop.await("a grant to send", func() any { return sets("sqs:SendMessage") }, true)
		p.shop.equal("a grant to receive with"+permissions, sets("sqs:Receive*"), allowed)
		p.shop.equal("a grant to subscribe with"+permissions,
			key.snsSucceeds("SetTopicAttributes", "TopicArn", topic, "AttributeName", "Policy", "AttributeValue", grantTo(p.analytics, "sns:*")), allowed)
	}
}

func (p partners) testSharedDeadLetters() {
	topic, a := p.sharedEvents(), p.analytics
	inbox, dead := a.pathOf("inbox"), a.create("dead", "Policy", grantToTopic(topic))
	a.send("dead", "not a dead letter")
	a.rest.Must(204, "PUT", inbox+"/shared-topics/"+topic, `{"dead_letter_queue":"dead"}`, nil)
	a.send("inbox", "old")
	a.rest.Must(200, "PATCH", inbox, `{"max_bytes":1}`, nil)
	a.await("the limit on every node", func() any {
		p.shop.sns("Publish", "TopicArn", topic, "Message", "refused")
		return len(a.letters(dead, "")) > 0
	}, true)
	a.await("an empty backlog", func() any { return a.sharedTopic("inbox").Backlog }, int64(0))
	recovered := a.create("recovered")
	a.contains("the redrive", a.redrive(dead, `{"target":"other","queue_id":"`+path.Base(recovered)+`"}`), "done")
	a.equal("recovered", a.take("recovered").Body, "refused")
	a.awaitLetters(dead, "", "")
	a.equal("the other message", a.take("dead").Body, "not a dead letter")
}

func (p partners) testFrozenSubscriber() {
	topic, admin := p.sharedEvents(), operatorOf(p.shop.T, p.shop.cluster)
	p.analytics.create("private")
	admin.Must(200, "POST", "/projects/"+string(p.analytics.key.Project)+"/freeze", "", nil)
	p.shop.sns("Publish", "TopicArn", topic, "Message", "while frozen")
	p.shop.await("the reason", func() any { return strings.Contains(p.shop.body(p.shop.pathOf("topic:events")+"/groups"), "frozen") }, true)
	p.shop.equal("a stranger's error", p.shop.try("SendMessage", "QueueUrl", p.analytics.urlOf("private"), "MessageBody", "x").Error, "QueueDoesNotExist")
	admin.Must(200, "POST", "/projects/"+string(p.analytics.key.Project)+"/unfreeze", "", nil)
	p.analytics.await("the thaw", func() any { return p.analytics.try("ListQueues").Error }, "")
	p.analytics.equal("message", p.analytics.take("inbox").Body, "while frozen")
}

func (p partners) testRestore() {
	shop, analytics, topic := p.shop, p.analytics, p.sharedEvents()
	shop.create("orders", "Policy", grantTo(analytics, "sqs:*"))
	shop.create("guarded", "Policy", `{"Statement":{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::`+shop.account()+`:role/manager"},"Action":"sqs:ReceiveMessage"}}`)
	client, err := backup.Reach(backup.Address{URL: shop.cluster.URL(shop.T, 0), KeysDir: shop.cluster.Config(0).KeysDir})
	shop.check(err)
	client.Notify = func(line string) { shop.Log(line) }
	folder, copyID := backupstore.Dir(shop.TempDir()), enginetest.NewProject().ID
	index, err := client.Take(shop.Context(), folder, "test", []tenancy.ProjectID{shop.key.Project})
	shop.check(err)
	shop.check(client.Restore(shop.Context(), folder, index.Project(shop.key.Project), copyID))
	shop.awsNode = 0
	copied := shop.inProject(copyID)
	copied.key.Project = copyID
	var sent string
	analytics.await("the end of the restore", func() any {
		sent = analytics.try("SendMessage", "QueueUrl", copied.urlOf("orders"), "MessageBody", "x").Error
		return sent == "ServiceUnavailable"
	}, false)
	analytics.equal("send to the copy", sent, "QueueDoesNotExist")
	copied.contains("a Deny of a role in the copy", copied.try("ReceiveMessage", "QueueUrl", copied.urlOf("guarded")).Error, "AccessDenied")
	shareForSending := `{"account":"` + analytics.account() + `","uses":["send"]}`
	copied.contains("sharing the copy", copied.response("POST", "/queues/orders/share", shareForSending), "inactive grants of sqs:")
	copied.sns("Publish", "TopicArn", copied.topic("events"), "Message", "from the copy")
	copied.await("the reason", func() any {
		return strings.Contains(copied.body(copied.pathOf("topic:events")+"/groups"), "grant is not in effect")
	}, true)

	operatorOf(shop.T, shop.cluster).Must(204, "DELETE", "/projects/"+string(shop.key.Project), "", nil)
	shop.check(client.Restore(shop.Context(), folder, index.Project(shop.key.Project), shop.key.Project))
	shop.await("a publish to the restored topic", func() any {
		return shop.snsResponse(shop.snsRequest("Publish", "TopicArn", topic, "Message", "restored")).Code
	}, "")
	analytics.equal("first message", analytics.take("inbox").Body, "restored")
	analytics.await("a send to the restored queue", func() any {
		return analytics.try("SendMessage", "QueueUrl", shop.urlOf("orders"), "MessageBody", "x").Error
	}, "")
}

func (p partners) testDefinitions() {
	shop, analytics := p.shop, p.analytics
	topic := "arn:aws:sns:eu-west-1:" + shop.account() + ":events"
	shopFile := func(subscriptions string) string {
		return fmt.Sprintf(`{"owner":"o","topics":[{"name":"events","attributes":{"Policy":%q},"subscriptions":[%s]}]}`, grantTo(analytics, "sns:Subscribe"), subscriptions)
	}
	analyticsFile := func(topics string) string {
		return fmt.Sprintf(`{"owner":"o","queues":[{"name":"inbox","sqs_attributes":{"Policy":%q},"subscribes_to":[%s]},{"name":"offered","sqs_attributes":{"Policy":%[1]q}},"dead"]}`, grantToTopic(topic), topics)
	}
	subscribed := func(want int) {
		shop.Helper()
		shop.equal("subscriptions", len(shop.sns("ListSubscriptionsByTopic", "TopicArn", topic).Subscriptions), want)
	}
	raw := `"attributes":{"RawMessageDelivery":"true"}`
	analytics.rest.Must(400, "POST", "/definitions", analyticsFile(`{"topic":"`+topic+`"}`), nil)
	shop.converge(shopFile(`{"queue":"` + analytics.arnOf("offered") + `","dead_letter_queue":"` + analytics.arnOf("dead") + `",` + raw + `}`))
	analytics.converge(analyticsFile(`{"topic":"` + topic + `","dead_letter_queue":"dead",` + raw + `}`))
	shop.sns("Publish", "TopicArn", topic, "Message", "raw")
	analytics.equal("messages", analytics.take("inbox").Body+analytics.take("offered").Body, "rawraw")

	analytics.converge(analyticsFile(`{"topic":"` + topic + `"}`))
	got := analytics.sharedTopic("inbox")
	analytics.equal("pruned attributes", got.Attributes["RawMessageDelivery"]+got.DeadLetterQueue, "false")
	subscribed(2) // although the owners have one name, neither project prunes the other's subscription
	shop.converge(shopFile(""))
	subscribed(1)
	analytics.subscribeOwn(topic, "dead")
	analytics.converge(analyticsFile(""))
	subscribed(1)
}
