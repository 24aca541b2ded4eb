package sns

import (
	"cmp"
	"strings"

	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

// createTopic also serves callers that may only observe, because frameworks use it to look up a topic's ARN.
func (a adapter) createTopic(c *middleware.Call, in request) (any, error) {
	attributes, badAttributes := in.Attributes()
	tags, badTags := in.Tags()
	switch err := cmp.Or(badAttributes, badTags); {
	case err != nil:
		return nil, err
	case in.Get("DataProtectionPolicy") != "":
		return nil, awserr.Invalid("DataProtectionPolicy", "DMS does not support data protection policies")
	}
	_, err := a.svc.CreateTopic(c, in.Get("Name"), attributes, tags)
	return TopicResult{TopicArn: a.svc.TopicARN(c, in.Get("Name")).String()}, err
}

func (a adapter) deleteTopic(c *middleware.Call, _ request) (any, error) {
	return nil, a.svc.DeleteQueue(c)
}

func topicName(q domain.Queue) string { return strings.TrimPrefix(q.Name, domain.TopicPrefix) }

func (a adapter) listTopics(c *middleware.Call, in request) (any, error) {
	start, err := in.PageStart()
	if err != nil {
		return nil, err
	}
	topics, err := a.svc.Topics(c, start, PageSize+1)
	var list TopicList
	for _, q := range topics {
		if len(list.Topics.Members) == PageSize {
			list.NextToken = NextToken(topicName(q))
			break
		}
		list.Topics.Add(TopicResult{TopicArn: a.svc.TopicARN(c, topicName(q)).String()})
	}
	return list, err
}

func (a adapter) getTopicAttributes(c *middleware.Call, in request) (any, error) {
	topic, err := a.svc.Topic(c)
	if err != nil {
		return nil, err
	}
	groups, err := a.svc.Subscriptions(c, c.Queue)
	pending := 0
	for _, g := range groups {
		if snstopic.SubscriptionOf(g.Routing).Pending() {
			pending++
		}
	}
	return newAttributesResult(topic.Describe(in.topic, len(groups)-pending, pending)), err
}

func (a adapter) setTopicAttributes(c *middleware.Call, in request) (any, error) {
	return nil, a.svc.UpdateTopic(c, func(snstopic.Topic) (map[string]string, error) { return in.Attribute(), nil })
}

func (a adapter) addTopicPermission(c *middleware.Call, in request) (any, error) {
	accounts, badAccounts := in.Strings("AWSAccountId")
	actions, badActions := in.Strings("ActionName")
	if err := cmp.Or(badAccounts, badActions); err != nil {
		return nil, err
	}
	added := sqsqueue.Permission{Label: in.Get("Label"), Accounts: accounts, Actions: actions}
	return nil, a.svc.EditPolicy(c, "", func(text string) (string, error) {
		return orDefaultPolicy(text, in.topic).AddPermission(in.topic.String(), added)
	})
}

func (a adapter) removeTopicPermission(c *middleware.Call, in request) (any, error) {
	return nil, a.svc.EditPolicy(c, "", func(text string) (string, error) {
		return orDefaultPolicy(text, in.topic).RemovePermission(in.Get("Label"))
	})
}

// orDefaultPolicy returns the policy that SNS clients see for a stored one.
func orDefaultPolicy(text string, topic snstopic.ARN) sqsqueue.Attributes {
	return sqsqueue.Attributes{sqsqueue.Policy: cmp.Or(text, snstopic.Topic{}.Policy(topic))}
}

// tagTopic returns an empty result element, which the SDKs require of both tag changes.
func (a adapter) tagTopic(c *middleware.Call, in request) (any, error) {
	tags, err := in.Tags()
	if err != nil {
		return nil, err
	}
	return struct{}{}, a.svc.PutSQSTags(c, tags)
}

func (a adapter) untagTopic(c *middleware.Call, in request) (any, error) {
	keys, err := in.Strings("TagKeys")
	if err == nil {
		err = a.svc.RemoveSQSTags(c, keys)
	}
	return struct{}{}, err
}

func (a adapter) listTopicTags(c *middleware.Call, _ request) (any, error) {
	tags, err := a.svc.Broker.QueueTags(c.Context(), c.Queue)
	var list TagList
	for _, t := range tags {
		list.Tags.Add(Tag(t))
	}
	return list, err
}
