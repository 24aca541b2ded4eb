package api

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"dms/facade/api"
)

// changeSharing calls the route "share" or "unshare" of a queue or topic.
func (a twoAPIs) changeSharing(queue, route, format string, args ...any) (result api.SharingResult) {
	a.Helper()
	a.rest.Must(200, "POST", a.pathOf(queue)+"/"+route, fmt.Sprintf(format, args...), &result)
	return result
}

func (a twoAPIs) share(queue string, with twoAPIs, use string) api.SharingResult {
	a.Helper()
	return a.changeSharing(queue, "share", `{"account":%q,"uses":[%q]}`, with.account(), use)
}

func (p partners) testShareKeepsOtherStatements() {
	shop, analytics := p.shop, p.analytics
	url, account := shop.urlOf("orders"), analytics.account()
	wildcard := `{"Sid":"Roles","Effect":"Allow","Principal":"*","Action":"sqs:Send*","Condition":{"ArnLike":{"aws:PrincipalArn":"arn:aws:iam::` + account + `:role/*"}}}`
	guard := `{"Sid":"Guard","Effect":"Deny","Principal":"*","Action":"sqs:ReceiveMessage","Condition":{"DateLessThan":{"aws:CurrentTime":"2999-01-01T00:00:00Z"}}}`
	original := `{"Id":"mine","Statement":[` + wildcard + `,` + guard + `]}`
	queue := shop.create("orders", "Policy", original)

	shop.equal("added", len(shop.share("orders", analytics, "send").Statements), 1)
	shop.equal("added by a repetition", len(shop.share("orders", analytics, "send").Statements), 0)
	shop.contains("warnings", fmt.Sprint(shop.share("orders", analytics, "receive").Warnings), `"Guard" can still deny sqs:ReceiveMessage`)
	analytics.await("the grant", func() any { return analytics.try("GetQueueAttributes", "QueueUrl", url).Error }, "")

	got := shop.changeSharing("orders", "unshare", `{"account":%q,"uses":["receive"]}`, account)
	shop.equal("after one use", fmt.Sprint(got.Actions, got.Remaining), "[sqs:GetQueueAttributes sqs:GetQueueUrl sqs:SendMessage] []")
	got = shop.changeSharing("orders", "unshare", `{"account":%q}`, account)
	shop.equal("after all uses", fmt.Sprint(got.Actions, got.Remaining), "[sqs:SendMessage] [Roles]")
	shop.equal("policy", shop.attribute("orders", "Policy"), original)
	analytics.await("the end of the grant", func() any { return analytics.try("GetQueueAttributes", "QueueUrl", url).Error }, "QueueDoesNotExist")

	edited := `{"Statement":{"Sid":"Share` + account + `Send","Effect":"Allow","Principal":{"AWS":"` + account + `"},"Action":"sqs:SendMessage"}}`
	shop.set("orders", "Policy", edited)
	shop.rest.Must(400, "POST", queue+"/share", `{"account":"`+account+`","uses":["send"]}`, nil)
	shop.equal("an edited statement remains", len(shop.changeSharing("orders", "unshare", `{"account":%q}`, account).Remaining), 1)
	for _, body := range []string{
		`{"account":"111122223333","uses":["send"]}`, `{"account":"` + shop.account() + `","uses":["send"]}`, `{"account":"` + account + `"}`,
		`{"account":"` + account + `","uses":["subscribe"]}`, `{"topic_arn":"arn:aws:sns:r:` + account + `:*"}`,
	} {
		shop.rest.Must(400, "POST", queue+"/share", body, nil)
	}
	shop.equal("policy", shop.attribute("orders", "Policy"), edited)
}

func (p partners) testConcurrentShares() {
	shop, account := p.shop, p.analytics.account()
	queue := shop.create("inbox")
	var edits sync.WaitGroup
	for i := range 4 { // REST and SQS requests go to different nodes
		edits.Go(func() {
			shop.rest.Do("POST", queue+"/share", fmt.Sprintf(`{"topic_arn":"arn:aws:sns:r:%s:topic%d"}`, account, i), nil)
		})
		edits.Go(func() {
			shop.try("AddPermission", "QueueUrl", "inbox", "Label", fmt.Sprint("label", i), "AWSAccountIds", []string{account}, "Actions", []string{"SendMessage"})
		})
	}
	edits.Wait()
	shop.equal("statements", strings.Count(shop.attribute("inbox", "Policy"), `"Sid"`), 8)
	got := shop.changeSharing("inbox", "unshare", `{"account":%q}`, account)
	shop.equal("removed and remaining", fmt.Sprint(len(got.Statements), slices.Sorted(slices.Values(got.Remaining))), "4 [label0 label1 label2 label3]")
}

func (p partners) testUnshareEndsSubscriptions() {
	shop, analytics := p.shop, p.analytics
	shop.converge(`{"owner":"shop","topics":[{"name":"events"}]}`)
	topic := shop.topic("events")
	shop.create("own")
	shop.subscribeRaw(topic, "own")
	shop.contains("warnings", fmt.Sprint(shop.share("topic:events", analytics, "subscribe").Warnings), `definitions file of "shop"`)
	subscribe := func(queue string) {
		path := analytics.create(queue) + "/shared-topics/" + topic
		analytics.await("the subscription", func() any { return analytics.rest.Do("PUT", path, `{"attributes":{"RawMessageDelivery":"true"}}`, nil) }, 204)
	}
	subscribe("inbox")
	subscribe("waiting")
	analytics.changeSharing("inbox", "share", `{"topic_arn":%q}`, topic)
	shop.sns("Publish", "TopicArn", topic, "Message", "first")
	analytics.equal("delivered", analytics.take("inbox").Body, "first")

	got := analytics.changeSharing("inbox", "unshare", `{"account":%q,"dry_run":true}`, shop.account())
	analytics.equal("the queue's subscription", got.Subscriptions[0].Name, shop.account()+":events")
	got = analytics.changeSharing("inbox", "unshare", `{"account":%q,"delete_subscriptions":[%q]}`, shop.account(), got.Subscriptions[0].ID)
	analytics.equal("deleted, and the policy", fmt.Sprint(got.Subscriptions[0].Deleted, analytics.attribute("inbox", "Policy")), "true")

	shop.equal("subscriptions of another use", len(shop.changeSharing("topic:events", "unshare", `{"account":%q,"uses":["publish"]}`, analytics.account()).Subscriptions), 0)
	got = shop.changeSharing("topic:events", "unshare", `{"account":%q,"dry_run":true}`, analytics.account())
	previewed := got.Subscriptions[0]
	shop.equal("preview", fmt.Sprint(len(got.Subscriptions), previewed.Messages, previewed.Deleted), "1 1 false")
	subscribe("late") // which the dry run has not prevented
	got = shop.changeSharing("topic:events", "unshare", `{"account":%q,"delete_subscriptions":[%q]}`, analytics.account(), previewed.ID)
	shop.equal("ended subscriptions", len(got.Subscriptions), 2)
	for _, sub := range got.Subscriptions {
		shop.equal(sub.Name+" is deleted", sub.Deleted, sub.ID == previewed.ID)
	}
	shop.equal("the own and the unconfirmed subscription", len(shop.sns("ListSubscriptionsByTopic", "TopicArn", topic).Subscriptions), 2)
	analytics.await("the suspension", func() any { return analytics.sharedTopic("late").Revoked }, true)
	analytics.contains("the partner's trail", analytics.body("/audit"), `"field":"subscription of `+analytics.account()+`:waiting","to":"deleted"`)
	shop.contains("the owner's trail", shop.body("/audit"), `"action":"unshareQueue"`)
}
