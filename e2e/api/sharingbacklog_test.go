package api

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"dms/deploy/node/nodetest"
	"dms/facade/api"
)

// subscriptionHealth returns a project's health entry for a subscription across projects.
func (a twoAPIs) subscriptionHealth(queue string) api.GroupStats {
	var report api.Health
	a.rest.Must(200, "GET", "/health?queue_id="+path.Base(a.pathOf(queue)), "", &report)
	i := slices.IndexFunc(report.Groups, func(g api.GroupStats) bool { return g.SharedTopic || strings.HasPrefix(g.Name, "sns-") })
	if i < 0 {
		return api.GroupStats{}
	}
	return report.Groups[i]
}

// awaitHealth waits until both projects report a health and a backlog for the subscription of sharedEvents.
func (p partners) awaitHealth(health string, backlog int64) {
	p.shop.Helper()
	for queue, a := range map[string]twoAPIs{"topic:events": p.shop, "inbox": p.analytics} {
		a.await("the health of "+queue, func() any {
			g := a.subscriptionHealth(queue)
			return fmt.Sprint(g.Health, " ", g.Available)
		}, fmt.Sprint(health, " ", backlog))
	}
}

// alarmOn creates an alarm on all groups, and returns a function that waits until it fires.
func (a twoAPIs) alarmOn(metric string) (awaitFiring func()) {
	var made nodetest.Created
	a.rest.Must(201, "POST", "/alarms", fmt.Sprintf(`{"name":%q,"metric":%[1]q,"comparison":">","threshold":0,"for_seconds":0}`, metric), &made)
	return func() {
		a.Helper()
		a.await("the alarm on "+metric, func() any { return strings.Contains(a.body("/alarms/"+made.ID), `"status":"firing"`) }, true)
	}
}

// replacePolicy returns the subscriptions that a policy suspends or resumes.
func (a twoAPIs) replacePolicy(route, policy string) string {
	var changed api.Queue
	a.rest.Must(200, "PATCH", route, fmt.Sprintf(`{"attributes":{"Policy":%q}}`, policy), &changed)
	return fmt.Sprint(changed.Suspensions)
}

func (a twoAPIs) publishWhenThereIsRoom(topic, body string) {
	a.Helper()
	a.await("a publish", func() any { return a.snsResponse(a.snsRequest("Publish", "TopicArn", topic, "Message", body)).Code }, "")
}

// refusedEvents is sharedEvents with a queue whose policy has stopped allowing the topic.
func (p partners) refusedEvents(name string) (topic string) {
	topic = p.shop.topic(name, "Policy", grantTo(p.analytics, "sns:Subscribe"))
	p.analytics.create("inbox")
	p.analytics.subscribeOwn(topic, "inbox")
	return topic
}

func (p partners) testMissingGrantSuspends() {
	shop, analytics, topic := p.shop, p.analytics, p.refusedEvents("events")
	topicRoute, queueRoute := "/topics/"+path.Base(shop.pathOf("topic:events")), analytics.pathOf("inbox")+"/sqs-attributes"
	grant, subscriber := grantTo(analytics, "sns:Subscribe"), analytics.account()+":inbox"
	suspensionFires, backlogFires := analytics.alarmOn("suspended"), analytics.alarmOn("available_messages")
	for i := range 5 {
		shop.sns("Publish", "TopicArn", topic, "Message", fmt.Sprint(i))
	}
	suspends, resumes := "[suspend subscription "+subscriber+", and keep its 5 waiting messages]", "[resume subscription "+subscriber+", with 5 waiting messages]"
	allows := "[allow subscription " + subscriber + " again, with 5 waiting messages; its queue gets none until the queue's policy allows the topic]"
	for _, mistake := range []string{
		strings.Replace(grant, `"Action"`, `"Resource":"arn:aws:sns:*:*:event","Action"`, 1), strings.Replace(grant, analytics.account(), "111122223333", 1), "",
	} {
		shop.equal("changes by "+mistake, shop.replacePolicy(topicRoute, mistake), suspends)
		p.awaitReason("events", "inbox", "no longer allows")
		p.awaitHealth("suspended", 5)
		shop.equal("changes by the grant", shop.replacePolicy(topicRoute, grant), allows)
		p.awaitReason("events", "inbox", "its policy does not allow this topic")
	}
	suspensionFires()
	backlogFires()

	file := `{"topics":[{"name":"events","attributes":{"Policy":%q}}]}`
	var result struct{ Changes []struct{ Details []string } }
	shop.rest.Must(200, "POST", "/definitions", fmt.Sprintf(file, grantTo(shop, "sns:Subscribe")), &result)
	shop.contains("the details", fmt.Sprint(result.Changes), strings.Trim(suspends, "[]"))
	p.awaitReason("events", "inbox", "no longer allows")
	analytics.equal("changes while the topic denies", analytics.replacePolicy(queueRoute, grantToTopic(topic)), "[]")
	shop.rest.Must(200, "POST", "/definitions", fmt.Sprintf(file, grant), &result)
	shop.contains("the details", fmt.Sprint(result.Changes), strings.Trim(resumes, "[]"))
	for i := range 5 {
		analytics.equal("message", analytics.take("inbox").Body, fmt.Sprint(i))
	}
	p.awaitHealth("healthy", 0)
	analytics.equal("changes by the queue", analytics.replacePolicy(queueRoute, ""), "[suspend subscription "+shop.account()+":events, and keep its 0 waiting messages]")
}

func (p partners) testDeletedSubscriber() {
	topic := p.sharedEvents()
	attentionFires := p.analytics.alarmOn("needs_attention")
	p.analytics.do("DeleteQueue", "QueueUrl", "inbox")
	p.analytics.create("private")
	p.shop.sns("Subscribe", "TopicArn", topic, "Protocol", "sqs", "Endpoint", p.analytics.arnOf("private"))
	p.shop.sns("Publish", "TopicArn", topic, "Message", "waits")
	attentionFires()
	p.analytics.await("only the subscription that the project has asked for", func() any {
		var report api.Health
		p.analytics.rest.Must(200, "GET", "/health", "", &report)
		var got []string
		for _, g := range report.Groups {
			if g.SharedTopic {
				got = append(got, fmt.Sprint(g.MissingQueue, " ", g.Health, " ", g.Available))
			}
		}
		return fmt.Sprint(len(report.Queues), got)
	}, "1 [inbox failing 1]")
}

// shedBody makes a stored message of a little over 50 kB.
func shedBody(i int) string { return fmt.Sprintf("%03d", i) + strings.Repeat("x", 50_000) }

// awaitBacklog waits for the backlog and the discarded count of the subscriptions of "inbox", in the order of their topics.
func (p partners) awaitBacklog(want string) {
	p.shop.Helper()
	p.analytics.await("backlog/discarded", func() any {
		var list api.SharedTopicList
		p.analytics.rest.Must(200, "GET", p.analytics.pathOf("inbox")+"/shared-topics", "", &list)
		var got []string
		for _, t := range list.Topics {
			got = append(got, fmt.Sprint(t.Backlog, "/", api.Value(t.Status).Discarded))
		}
		return strings.Join(got, " ")
	}, want)
}

func (p partners) testOnlyTheExcessOfMaxBytesIsDiscarded() {
	shop, analytics, topic := p.shop, p.analytics, p.refusedEvents("events")
	discardFires := analytics.alarmOn("recently_discarded")
	shop.rest.Must(200, "PATCH", shop.pathOf("topic:events"), `{"max_bytes":1048576}`, nil)
	for i := range 18 { // 86%
		shop.publishWhenThereIsRoom(topic, shedBody(i))
	}
	p.awaitReason("events", "inbox", "its policy does not allow this topic")
	p.awaitBacklog("18/0")
	for i := range 4 {
		shop.publishWhenThereIsRoom(topic, shedBody(18+i))
	}
	p.awaitBacklog("18/4")
	p.awaitHealth("discarding", 18)
	discardFires()
	analytics.set("inbox", "Policy", grantToTopic(topic))
	for i := range 18 {
		analytics.equal("message", analytics.take("inbox").Body[:3], shedBody(4 + i)[:3])
	}
}

// The quota holds 18 messages below 90%. The older topic loses all that is above, however many subscriptions wait.
func (p partners) testOnlyTheExcessOfTheQuotaIsDiscarded() {
	older, newer := p.refusedEvents("events"), p.refusedEvents("later")
	for i, topic := range slices.Concat(slices.Repeat([]string{older}, 9), slices.Repeat([]string{newer}, 9)) {
		p.shop.publishWhenThereIsRoom(topic, shedBody(i))
	}
	p.awaitReason("events", "inbox", "its policy does not allow this topic")
	p.awaitBacklog("9/0 9/0")
	for i := range 3 {
		p.shop.publishWhenThereIsRoom(newer, shedBody(18+i))
	}
	p.awaitBacklog("6/3 12/0")
}

// Discarding would free nothing, because the topic's own project still needs the messages.
func (p partners) testNothingIsDiscardedInVain() {
	shop, topic := p.shop, p.refusedEvents("events")
	shop.addGroup(shop.pathOf("topic:events"), `"name":"readers"`)
	shop.rest.Must(200, "PATCH", shop.pathOf("topic:events"), `{"max_bytes":1048576}`, nil)
	for i := range 20 { // 96%
		shop.publishWhenThereIsRoom(topic, shedBody(i))
	}
	published := p.analytics.sharedTopic("inbox").Status.LastErrorAt
	for range 2 {
		shop.await("another attempt", func() any { return p.analytics.sharedTopic("inbox").Status.LastErrorAt.After(published) }, true)
		published = p.analytics.sharedTopic("inbox").Status.LastErrorAt
	}
	p.awaitBacklog("20/0")
}

// A waiting message keeps the later ones in the topic's stream, but those that the filter has settled do not count towards max_bytes.
func (p partners) testFilteredMessagesCauseNoDiscarding() {
	shop, analytics := p.shop, p.analytics
	topic := shop.topic("events", "Policy", grantTo(analytics, "sns:Subscribe"))
	analytics.create("inbox")
	analytics.subscribeOwn(topic, "inbox", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"wanted":[true]}`)
	shop.rest.Must(200, "PATCH", shop.pathOf("topic:events"), `{"max_bytes":1048576}`, nil)
	const wanted = `{"wanted":true}`
	shop.publishWhenThereIsRoom(topic, wanted)
	for range 3 { // 48% of the limit each time
		for i := range 10 {
			shop.publishWhenThereIsRoom(topic, shedBody(i))
		}
		p.awaitBacklog("1/0")
	}
	analytics.set("inbox", "Policy", grantToTopic(topic))
	analytics.equal("message", analytics.take("inbox").Body, wanted)
}

func (p partners) testPartnerLimits() {
	shop, analytics := p.shop, p.analytics
	topic := shop.topic("events", "Policy", grantTo(analytics, "sns:Subscribe"))
	filter := `{"k":["` + strings.Repeat("x", 15_000) + `"]}`
	subscribe := func(a twoAPIs, queue string, attributes ...string) snsResult {
		return a.snsResponse(a.snsRequest("Subscribe", withAttributes(attributes, "TopicArn", topic, "Protocol", "sqs", "Endpoint", a.arnOf(queue))...))
	}
	var accepted, small int
	for i := range 10 {
		if subscribe(analytics, fmt.Sprint("large", i), "FilterPolicy", filter).Code == "" {
			accepted++
		}
	}
	analytics.equal("large filter policies", accepted, 4)
	analytics.sns("Unsubscribe", "SubscriptionArn", subscribe(analytics, "large0", "FilterPolicy", filter).SubscriptionArn)
	var last string
	for i := range 10 {
		if got := subscribe(analytics, fmt.Sprint("small", i)); got.Code == "" {
			small, last = small+1, got.SubscriptionArn
		}
	}
	analytics.equal("further subscriptions", small, 7)
	analytics.equal("a change beyond the limit", analytics.snsSucceeds("SetSubscriptionAttributes", "SubscriptionArn", last, "AttributeName", "FilterPolicy", "AttributeValue", filter), false)
	for i := range 16 { // nearly 256 KiB
		shop.equal("the owner's subscription", subscribe(shop, fmt.Sprint("own", i), "FilterPolicy", filter).Code, "")
	}
}

// The policies are those of the Terraform provider's example for aws_sns_topic_subscription, and of the console of SNS.
func (p partners) testGrantsByConditions() {
	shop, analytics := p.shop, p.analytics
	topic := shop.topic("events", "Policy", fmt.Sprintf(`{"Statement":{"Effect":"Allow","Principal":{"AWS":"*"},"Action":["SNS:Subscribe","SNS:Receive"],`+
		`"Condition":{"StringLike":{"SNS:Endpoint":%q}}}}`, analytics.arnOf("inbox")))
	analytics.create("inbox", "Policy", fmt.Sprintf(`{"Statement":{"Effect":"Allow","Principal":{"AWS":"*"},"Action":"sqs:*",`+
		`"Condition":{"ForAllValues:ArnEquals":{"aws:SourceArn":%q}}}}`, topic))
	analytics.snsFails("NotFound", "Subscribe", "TopicArn", topic, "Protocol", "sqs", "Endpoint", analytics.arnOf("other"))
	arn := analytics.subscribeOwn(topic, "inbox")
	analytics.sns("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "FilterPolicyScope", "AttributeValue", "MessageAttributes")
	analytics.equal("owner", analytics.sns("GetSubscriptionAttributes", "SubscriptionArn", arn).attribute("Owner"), analytics.account())
	shop.sns("Publish", "TopicArn", topic, "Message", "granted")
	analytics.equal("message", analytics.take("inbox").Body, "granted")
	shop.equal("a caller, who has no aws:SourceArn", shop.try("ReceiveMessage", "QueueUrl", analytics.urlOf("inbox")).Error, "QueueDoesNotExist")
	analytics.sns("Unsubscribe", "SubscriptionArn", arn)
}
