package aws

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// createTopic also serves callers that may only observe, because frameworks use it to look up a topic's ARN.
func (a *Adapter) createTopic(c *middleware.Call, in snsRequest) (any, error) {
	attributes, badAttributes := in.Attributes()
	tags, badTags := in.Tags()
	arn := a.TopicARN(c, in.Get("Name"))
	topic, badTopic := sns.NewTopic(arn.Topic, arn.Region, attributes)
	switch err := cmp.Or(badAttributes, badTags, badTopic); {
	case err != nil:
		return nil, err
	case in.Get("DataProtectionPolicy") != "":
		return nil, sns.Invalid("DataProtectionPolicy", "DMS does not support data protection policies")
	}
	result := sns.TopicResult{TopicArn: arn.String()}
	switch err := a.matchTopic(c, topic.Name, attributes, tags); {
	case !apierror.Is(err, errcode.QueueNotFound):
		return result, err
	case c.Route.Needs != tenancy.Manage:
		return nil, &errcode.Error{Code: errcode.AccessDenied}
	case topic.FIFO() && attributes[sns.FifoTopic] == "":
		return nil, sns.ErrFIFOName
	}
	if err := cmp.Or(a.o.Encryption.Check(c.Context(), nil, topic.Attributes), a.gate.CheckRoom(c)); err != nil {
		return nil, err
	}
	wanted := topic.Queue()
	if len(tags) > 0 {
		wanted.SQS[creationTags] = digestOf(tags)
	}
	q, err := a.o.Queues.CreateQueue(c.Context(), c.Project.ID, wanted)
	if apierror.Is(err, errcode.QueueExists) { // a concurrent request has created it
		return result, a.matchTopic(c, topic.Name, attributes, tags)
	}
	if err != nil {
		return nil, quotaAs(sns.TopicLimitExceeded, err)
	}
	c.RecordObject(q.Ref.Queue)
	a.recordSNSAttributes(c, attributes)
	if len(tags) == 0 {
		return result, nil
	}
	return result, a.putTags(c, q.Ref, tags)
}

// creationTags is the internal attribute with the digest of the tags in CreateTopic. The tags are stored in a second step, which a
// retry or a concurrent request with the same tags may have to complete.
const creationTags = "dms.creation-tags"

func digestOf(tags sqs.Tags) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", tags))) // fmt sorts the keys
}

// matchTopic returns an error unless the topic exists with the given attributes and tags.
func (a *Adapter) matchTopic(c *middleware.Call, name string, attributes map[string]string, tags sqs.Tags) error {
	if err := a.findQueue(c, domain.TopicPrefix+name, true); err != nil {
		return err
	}
	q, err := a.o.Queues.Queue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	have := sns.TopicOf(q.NewQueue)
	want, err := have.With(attributes)
	if err != nil {
		return err
	}
	if names := have.Differences(want); len(names) > 0 {
		return sns.Invalid("Attributes", "Topic already exists with different attributes: %s", strings.Join(names, ", "))
	}
	if c.Info.Object.Unchanged = true; len(tags) == 0 {
		return nil
	}
	stored, err := a.o.Tags.QueueTags(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	if len(stored) == 0 && c.Route.Needs == tenancy.Manage && q.SQS[creationTags] == digestOf(tags) {
		c.Info.Object.Unchanged = false
		return a.putTags(c, c.Queue, tags)
	}
	for key, value := range tags {
		if !slices.Contains(stored, domain.Tag{Key: key, Value: value}) {
			return sns.Invalid("Tags", "Topic already exists with different tags")
		}
	}
	return nil
}

// currentTopic reads the topic c.Queue without a cache.
func (a *Adapter) currentTopic(c *middleware.Call) (sns.Topic, error) {
	q, err := a.o.Queues.Queue(c.Context(), c.Queue)
	return sns.TopicOf(q.NewQueue), err
}

func (a *Adapter) deleteTopic(c *middleware.Call, _ snsRequest) (any, error) {
	return a.deleteQueue(c, sqs.OfQueue{})
}

// visibleTopics returns the topics that the caller may see, by name: at most limit of them, from the name first onwards.
func (a *Adapter) visibleTopics(c *middleware.Call, first string, limit int) (map[string]domain.QueueRef, error) {
	queues, err := a.selectQueues(c, limit, func(id domain.QueueID, name string) bool {
		return isTopicName(name) && name >= domain.TopicPrefix+first && c.MayObserve(id)
	})
	topics := make(map[string]domain.QueueRef)
	for _, q := range queues {
		topics[strings.TrimPrefix(q.Name, domain.TopicPrefix)] = q.Ref
	}
	return topics, err
}

func (a *Adapter) listTopics(c *middleware.Call, in snsRequest) (any, error) {
	start, err := in.PageStart()
	if err != nil {
		return nil, err
	}
	topics, err := a.visibleTopics(c, start, sns.PageSize+1)
	var list sns.TopicList
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		if len(list.Topics.Members) == sns.PageSize {
			list.NextToken = sns.NextToken(name)
			break
		}
		list.Topics.Add(sns.TopicResult{TopicArn: a.TopicARN(c, name).String()})
	}
	return list, err
}

func (a *Adapter) getTopicAttributes(c *middleware.Call, in snsRequest) (any, error) {
	topic, err := a.currentTopic(c)
	if err != nil {
		return nil, err
	}
	groups, err := a.subscriptions(c, c.Queue)
	topic.Attributes = a.MaskAttributes(c, a.o.Encryption.Effective(topic.Attributes))
	pending := 0
	for _, g := range groups {
		if sns.SubscriptionOf(g.Routing).Pending() {
			pending++
		}
	}
	return topic.Describe(in.topic, len(groups)-pending, pending), err
}

func (a *Adapter) setTopicAttributes(c *middleware.Call, in snsRequest) (any, error) {
	return nil, a.changeTopic(c, in, func(sns.Topic) (map[string]string, error) { return in.Attribute(), nil })
}

// changeTopic sets the attributes that f returns. f may be called several times.
func (a *Adapter) changeTopic(c *middleware.Call, in snsRequest, f func(sns.Topic) (map[string]string, error)) error {
	var set map[string]string
	err := a.o.SQS.ChangeSQS(c.Context(), c.Queue, func(stored map[string]string) (domain.SQSChange, error) {
		topic := sns.TopicOf(domain.NewQueue{Name: in.topic.Topic, SQS: stored})
		changes, err := f(topic)
		if err != nil {
			return domain.SQSChange{}, err
		}
		next, err := topic.With(changes)
		if err == nil {
			err = cmp.Or(a.checkInherited(c, topic.InheritedDifferences(next)), a.o.Encryption.Check(c.Context(), topic.Attributes, changes))
		}
		if err != nil {
			return domain.SQSChange{}, err
		}
		set = changes
		return domain.SQSChange{Attributes: next.Stored(stored)}, nil
	})
	a.recordSNSAttributes(c, set) // also after an error, which may have followed the write
	return err
}

// checkInherited checks that the caller could change every subscription that inherits one of the topic's attributes. Later
// subscriptions inherit them too, so a topic without any also needs the "consume" permission.
func (a *Adapter) checkInherited(c *middleware.Call, attributes []string) error {
	if len(attributes) == 0 {
		return nil
	}
	operation := "changing the topic's " + attributes[0]
	if err := c.CheckData(middleware.MovesMessages, c.Queue.Queue, operation); err != nil || c.ManagesProject() {
		return err
	}
	groups, err := a.subscriptions(c, c.Queue)
	for _, g := range groups {
		if slices.ContainsFunc(attributes, sns.SubscriptionOf(g.Routing).Inherits) && c.CheckRouting(c.Queue.Queue, g.Routing) != nil {
			return errcode.Errorf(errcode.AccessDenied, "%s requires the permission to change every subscription that inherits it", operation)
		}
	}
	return err
}

func (a *Adapter) addTopicPermission(c *middleware.Call, in snsRequest) (any, error) {
	accounts, badAccounts := in.Strings("AWSAccountId")
	actions, badActions := in.Strings("ActionName")
	if err := cmp.Or(badAccounts, badActions); err != nil {
		return nil, err
	}
	added := sqs.PermissionInput{Label: in.Get("Label"), Accounts: accounts, Actions: actions}
	return nil, a.changeTopic(c, in, func(t sns.Topic) (map[string]string, error) {
		policy, err := sqs.Attributes{sqs.Policy: t.Policy(in.topic)}.AddPermission(in.topic.String(), added)
		return map[string]string{sqs.Policy: policy}, err
	})
}

func (a *Adapter) removeTopicPermission(c *middleware.Call, in snsRequest) (any, error) {
	return nil, a.changeTopic(c, in, func(t sns.Topic) (map[string]string, error) {
		policy, err := sqs.Attributes{sqs.Policy: t.Policy(in.topic)}.RemovePermission(in.Get("Label"))
		return map[string]string{sqs.Policy: policy}, err
	})
}

// tagTopic returns an empty result element, which the SDKs require of both tag changes.
func (a *Adapter) tagTopic(c *middleware.Call, in snsRequest) (any, error) {
	tags, err := in.Tags()
	if err != nil {
		return nil, err
	}
	return struct{}{}, a.putTags(c, c.Queue, tags)
}

func (a *Adapter) untagTopic(c *middleware.Call, in snsRequest) (any, error) {
	keys, err := in.Strings("TagKeys")
	if err == nil {
		_, err = a.untagQueue(c, sqs.QueueInput{TagKeys: keys})
	}
	return struct{}{}, err
}

func (a *Adapter) listTopicTags(c *middleware.Call, _ snsRequest) (any, error) {
	tags, err := a.o.Tags.QueueTags(c.Context(), c.Queue)
	var list sns.TagList
	for _, t := range tags {
		list.Tags.Add(sns.Tag(t))
	}
	return list, err
}
