package rest

import (
	"net/http"

	"dms/facade/api"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/snstopic"
	"dms/tenancy/base/errcode"
)

// These routes manage the subscriptions of a queue to topics of other projects.

func (a *Adapter) listSharedTopics(c *middleware.Call) error {
	q, _, err := a.Broker.CurrentSQSQueue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	all, err := a.svc.SharedTopics(c, c.Queue, q.Name)
	if err != nil {
		return err
	}
	policy := a.svc.ListedPolicy(c, q)
	topics := convert(all, func(t service.SharedTopic) api.SharedTopic {
		item := a.newSharedTopic(c, t)
		waitsForQueue := !t.Unavailable && t.Group.Routing.Target.DeadLetter.Name == "" && !policy.AdmitsTopic(t.ARN.Account, t.ARN.Topic, a.Now())
		item.Suspended = t.Revoked || waitsForQueue
		return item
	})
	return c.JSON(http.StatusOK, api.SharedTopicList{Topics: topics})
}

func (a *Adapter) newSharedTopic(c *middleware.Call, t service.SharedTopic) api.SharedTopic {
	item := api.SharedTopic{ARN: t.ARN.String(), Unavailable: t.Unavailable, Revoked: t.Revoked}
	if t.Unavailable {
		return item
	}
	r := t.Group.Routing
	item.Attributes = a.svc.MaskAttributes(c, snstopic.SubscriptionOf(r).Describe(t.ARN, snstopic.Topic{}, t.Group.Ref.Group))
	if _, dead := r.Target.DeadLetter.Shared(); !c.QueueScoped {
		item.DeadLetterQueue = dead
	}
	item.Backlog, item.Paused, item.Status = t.Group.Available, r.Delivery.Paused, newRoutingItem(c, t.Group).Target.Status
	if o := t.Group.Outcomes; o != nil && item.Status != nil { // the subscriber has no other count of its losses that survives a failover
		item.Status.Discarded = max(item.Status.Discarded, o.Discarded)
	}
	return item
}

func (a *Adapter) sharedTopic(c *middleware.Call) (topic snstopic.ARN, queue string, _ error) {
	topic, _, err := snstopic.ParseARN("topic_arn", c.Item)
	if err != nil {
		return topic, "", errcode.Errorf(errcode.BadParameters, "the topic must be given as arn:aws:sns:REGION:ACCOUNT:TOPIC")
	}
	q, _, err := a.Broker.CurrentSQSQueue(c.Context(), c.Queue)
	if err == nil && q.IsTopic() {
		err = invalidf("a topic cannot subscribe to another")
	}
	return topic, q.Name, err
}

func (a *Adapter) subscribeQueue(c *middleware.Call, req api.SubscriptionChange) error {
	attributes, err := a.subscriptionAttributes(c, req)
	if err != nil {
		return err
	}
	topic, queue, err := a.sharedTopic(c)
	if err == nil {
		err = a.svc.SubscribeQueue(c, topic, queue, attributes, "")
	}
	return noContent(c, err)
}

func (a *Adapter) unsubscribeQueue(c *middleware.Call) error {
	topic, queue, err := a.sharedTopic(c)
	if err == nil {
		err = a.svc.UnsubscribeQueue(c, topic, c.Queue, queue)
	}
	return noContent(c, err)
}
