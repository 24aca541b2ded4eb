package aws

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/sns"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// configureSubscription changes attributes, and checks that the caller may route the topic c.Queue to the resulting queues.
func (a *Adapter) configureSubscription(c *middleware.Call, target *domain.GroupTarget, changes map[string]string) error {
	next, err := sns.Subscription(target.SNS).InAccount(a.account(c)).With(changes)
	if err != nil {
		return err
	}
	target.SNS = next
	if arn := next.DeadLetterARN(); arn == "" {
		target.DeadLetter = domain.Destination{}
	} else if changes[sns.RedrivePolicy] != "" {
		if target.DeadLetter, err = a.bindQueue(c, sns.RedrivePolicy, arn); err != nil {
			return err
		}
	}
	return c.CheckRouting(c.Queue.Queue, domain.Routing{Target: target})
}

// bindQueue resolves a queue's ARN. A project manager binds to the name, as in SNS. A restricted key binds to the ID, because
// it has no rights on a later queue of the same name.
func (a *Adapter) bindQueue(c *middleware.Call, parameter, arn string) (domain.Destination, error) {
	name, ok := a.queueOfARN(c, arn)
	if !ok || !sns.ValidQueueName(name) {
		return domain.Destination{}, sns.Invalid(parameter, "%q is not the ARN of an SQS queue in this account", arn)
	}
	if !c.QueueScoped {
		return domain.Destination{Name: name, ByName: true}, nil
	}
	ref, err := a.o.SQS.QueueNamed(c.Context(), c.Project.ID, name, true)
	if err == nil {
		_, err = c.ParseQueueID(string(ref.Queue))
	}
	if apierror.Is(err, errcode.QueueNotFound) {
		err = &errcode.Error{Code: errcode.AccessDenied}
	}
	return domain.Destination{ID: ref.Queue, Name: name}, err
}

// subscriptions returns the groups of a topic that are subscriptions and have not expired, sorted by name.
func (a *Adapter) subscriptions(c *middleware.Call, topic domain.QueueRef) ([]domain.Group, error) {
	groups, err := a.o.Targets.Routes(c.Context(), topic)
	groups = slices.DeleteFunc(groups, func(g domain.Group) bool { return !a.isSubscription(g.Routing) })
	slices.SortFunc(groups, func(x, y domain.Group) int { return cmp.Compare(x.Name, y.Name) })
	return groups, err
}

func (a *Adapter) isSubscription(r domain.Routing) bool {
	s := sns.SubscriptionOf(r)
	return s != nil && !s.Expired(a.o.Now())
}

// currentSubscription reads the subscription c.Group.
func (a *Adapter) currentSubscription(c *middleware.Call) (sns.Subscription, error) {
	groups, err := a.subscriptions(c, c.Queue)
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		if g.Ref == c.Group {
			return sns.SubscriptionOf(g.Routing), nil
		}
	}
	return nil, &errcode.Error{Code: errcode.GroupNotFound}
}

func (a *Adapter) unsubscribe(c *middleware.Call, _ snsRequest) (any, error) {
	s, err := a.currentSubscription(c)
	if err != nil {
		return nil, err
	}
	a.recordEndpoint(c, s)
	return nil, a.o.Groups.DeleteGroup(c.Context(), c.Group)
}

func (a *Adapter) getSubscriptionAttributes(c *middleware.Call, in snsRequest) (any, error) {
	s, err := a.currentSubscription(c)
	var topic sns.Topic
	if s.IsHTTP() {
		topic, err = a.currentTopic(c)
	}
	return a.maskSubscription(c, c.Queue.Queue, s.InAccount(in.topic.Account)).Describe(in.topic, topic, c.Group.Group), err
}

func (a *Adapter) setSubscriptionAttributes(c *middleware.Call, in snsRequest) (any, error) {
	var set map[string]string
	_, err := a.o.Targets.UpdateGroup(c.Context(), c.Group, func(r *domain.Routing) error {
		if !a.isSubscription(*r) {
			return &errcode.Error{Code: errcode.GroupNotFound}
		}
		err := a.configureSubscription(c, r.Target, in.Attribute())
		if err == nil {
			set = in.Attribute()
		}
		return err
	})
	a.recordSNSAttributes(c, set) // also after an error, which may have followed the write
	return nil, quotaAs(sns.FilterPolicyLimitExceeded, err)
}

func (a *Adapter) listSubscriptions(c *middleware.Call, in snsRequest) (any, error) {
	start, err := in.PageStart()
	if err != nil {
		return nil, err
	}
	firstTopic, _, _ := strings.Cut(start, " ")
	topics, err := a.visibleTopics(c, firstTopic, unlimited) // any of them may have no subscriptions
	if err != nil {
		return nil, err
	}
	return a.subscriptionPage(c, in, topics)
}

func (a *Adapter) listTopicSubscriptions(c *middleware.Call, in snsRequest) (any, error) {
	return a.subscriptionPage(c, in, map[string]domain.QueueRef{in.topic.Topic: c.Queue})
}

// subscriptionPage returns one page of the subscriptions of some topics, sorted by topic name and group name.
func (a *Adapter) subscriptionPage(c *middleware.Call, in snsRequest, topics map[string]domain.QueueRef) (list sns.SubscriptionList, err error) {
	start, err := in.PageStart()
	if err != nil {
		return list, err
	}
	firstTopic, firstGroup, _ := strings.Cut(start, " ")
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		if name < firstTopic {
			continue
		}
		groups, err := a.subscriptions(c, topics[name])
		if err != nil && !apierror.Is(err, errcode.QueueNotFound) {
			return list, err
		}
		arn := a.TopicARN(c, name)
		for _, g := range groups {
			if len(list.Subscriptions.Members) == sns.PageSize {
				list.NextToken = sns.NextToken(name + " " + g.Name)
				return list, nil
			}
			if name > firstTopic || g.Name >= firstGroup {
				list.Subscriptions.Add(a.listedSubscription(c, arn, g))
			}
		}
	}
	return list, nil
}

func (a *Adapter) listedSubscription(c *middleware.Call, topic sns.ARN, g domain.Group) sns.ListedSubscription {
	s := sns.SubscriptionOf(g.Routing).InAccount(topic.Account)
	listed := sns.ListedSubscription{
		SubscriptionArn: sns.SubscriptionARN(topic.String(), g.Ref.Group), TopicArn: topic.String(), Owner: topic.Account,
		Protocol: s.Protocol(), Endpoint: a.maskEndpoint(c, g.Ref.Queue, s),
	}
	if s.Pending() {
		listed.SubscriptionArn = "PendingConfirmation"
	}
	return listed
}
