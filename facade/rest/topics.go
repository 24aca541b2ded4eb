package rest

import (
	"maps"
	"net/http"
	"strings"

	"dms/facade/api"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// A topic is a queue, and a subscription one of its groups. The routes of queues therefore publish, and set delivery policies.

func (a *Adapter) newTopicItem(c *middleware.Call, q domain.Queue) api.Queue {
	item := a.newQueueItem(c, q, true)
	item.Name = strings.TrimPrefix(q.Name, domain.TopicPrefix)
	item.ARN = a.svc.TopicARN(c, item.Name).String()
	return item
}

func (a *Adapter) listTopics(c *middleware.Call) error {
	queues, err := a.visibleQueues(c, domain.TopicPrefix)
	if err != nil {
		return err
	}
	list := api.TopicList{Topics: []api.Queue{}}
	for _, q := range queues {
		if q.IsTopic() {
			list.Topics = append(list.Topics, a.newTopicItem(c, q))
		}
	}
	return c.JSON(http.StatusOK, list)
}

func (a *Adapter) createTopic(c *middleware.Call, req api.NewAWSQueue) error {
	attributes := make(map[string]string)
	if strings.HasSuffix(req.Name, sqsqueue.FIFO) {
		attributes[snstopic.FifoTopic] = "true"
	}
	maps.Copy(attributes, req.Attributes)
	created, err := a.svc.CreateTopic(c, req.Name, attributes, nil)
	if c.Queue.Queue != "" && !created {
		return errcode.Errorf(errcode.QueueExists, "topic %q already exists", req.Name)
	}
	if err != nil {
		return err
	}
	return c.JSON(http.StatusCreated, api.Ref{ID: string(c.Queue.Queue), Name: req.Name})
}

func (a *Adapter) onTopic(handle func(*middleware.Call) error) func(*middleware.Call) error {
	return func(c *middleware.Call) error {
		if _, err := a.svc.Topic(c); err != nil {
			return err
		}
		return handle(c)
	}
}

func (a *Adapter) showTopic(c *middleware.Call) error {
	q, err := a.Broker.Queue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, a.newTopicItem(c, q))
}

func (a *Adapter) updateTopic(c *middleware.Call) error {
	changed, err := parseAttributesChange(c.Body)
	if err != nil {
		return err
	}
	change := func() error {
		return a.svc.UpdateTopic(c, func(snstopic.Topic) (map[string]string, error) { return changed, nil })
	}
	return a.changeAttributes(c, changed, change, func(q domain.Queue) api.Queue { return a.newTopicItem(c, q) })
}

func (a *Adapter) listSubscriptions(c *middleware.Call) error {
	groups, err := a.svc.Subscriptions(c, c.Queue)
	if err != nil {
		return err
	}
	settings := convert(groups, func(g domain.Group) api.GroupSettings { return a.newGroupSettings(c, g) })
	return c.JSON(http.StatusOK, api.SubscriptionList{Subscriptions: settings})
}

func (a *Adapter) subscribe(c *middleware.Call, req api.NewSubscription) error {
	wanted := service.NewSubscription{Endpoint: req.URL, Exclusive: true}
	var err error
	switch wanted.Attributes, err = a.subscriptionAttributes(c, req.SubscriptionChange); {
	case err != nil:
		return err
	case req.Queue != "" && req.URL == "":
		wanted.Endpoint = a.queueARN(c, req.Queue)
	case req.Queue != "" || !snstopic.IsURL(req.URL):
		return invalidf("set either queue, or an http or https url")
	}
	g, err := a.svc.Subscribe(c, wanted)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusCreated, a.newGroupSettings(c, g))
}

func (a *Adapter) updateSubscription(c *middleware.Call, req api.SubscriptionChange) error {
	attributes, err := a.subscriptionAttributes(c, req)
	if err != nil {
		return err
	}
	g, err := a.svc.UpdateSubscription(c, attributes)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, a.newGroupSettings(c, g))
}

// subscriptionAttributes returns the SNS attributes of a request, with its dead-letter queue as the RedrivePolicy.
func (a *Adapter) subscriptionAttributes(c *middleware.Call, req api.SubscriptionChange) (map[string]string, error) {
	if req.DeadLetterQueue == nil {
		return req.Attributes, nil
	}
	if _, both := req.Attributes[snstopic.RedrivePolicy]; both {
		return nil, invalidf("set either dead_letter_queue or the attribute RedrivePolicy")
	}
	attributes := map[string]string{snstopic.RedrivePolicy: ""}
	if *req.DeadLetterQueue != "" {
		attributes[snstopic.RedrivePolicy] = snstopic.RedrivePolicyTo(a.queueARN(c, *req.DeadLetterQueue))
	}
	maps.Copy(attributes, req.Attributes)
	return attributes, nil
}

// queueARN returns the ARN of a queue that a request names by its name or its ARN.
func (a *Adapter) queueARN(c *middleware.Call, queue string) string {
	if sqsqueue.AccountOfARN(queue) != "" {
		return queue
	}
	return a.svc.QueueARN(c, queue)
}

func (a *Adapter) unsubscribe(c *middleware.Call) error {
	return noContent(c, a.svc.Unsubscribe(c))
}
