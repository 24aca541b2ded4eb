package aws

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"dms/facade/internal/apierror"
	"dms/facade/internal/gate"
	"dms/facade/internal/sns"
	"dms/facade/sqs"
	"dms/mapping/dms"
)

func (a *Adapter) subscribe(c *gate.Call, in snsRequest) (any, error) {
	endpoint, badEndpoint := in.Endpoint()
	attributes, badAttributes := in.Attributes()
	if err := cmp.Or(badEndpoint, badAttributes); err != nil {
		return nil, err
	}
	topic, err := a.currentTopic(c)
	if err != nil {
		return nil, err
	}
	created := in.topic
	created.Region = topic.Region
	target := &dms.GroupTarget{SNS: sns.NewSubscription(created, endpoint, callerARN(c), a.baseURL(c.Request))}
	if target.Queue, err = a.bindQueue(c, sns.Endpoint, endpoint); err != nil {
		return nil, err
	}
	if err := a.configureSubscription(c, target, attributes); err != nil {
		return nil, err
	}
	a.noteSNSAttributes(c, map[string]string{sns.Endpoint: endpoint})
	a.noteSNSAttributes(c, attributes)
	group, err := a.ensureSubscription(c, target, attributes)
	if err != nil {
		return nil, quotaAs(sns.FilterPolicyLimitExceeded, err)
	}
	c.NoteObject(c.Queue.Queue, group.Ref.Group)
	return sns.SubscribeResult{SubscriptionArn: sns.SubscriptionARN(in.topic.String(), group.Ref.Group)}, nil
}

// ensureSubscription creates a subscription, or returns the existing one if it has the given attributes.
func (a *Adapter) ensureSubscription(c *gate.Call, target *dms.GroupTarget, attributes map[string]string) (dms.Group, error) {
	wanted := dms.NewGroup{Name: sns.GroupName(target.Queue.Name), Routing: dms.Routing{Target: target}}
	for attempt := 1; ; attempt++ {
		groups, err := a.o.Targets.Routes(c.Context(), c.Queue)
		if err != nil {
			return dms.Group{}, err
		}
		if i := slices.IndexFunc(groups, func(g dms.Group) bool { return g.Name == wanted.Name }); i >= 0 {
			return a.o.Targets.UpdateGroup(c.Context(), groups[i].Ref, func(r *dms.Routing) error { return resubscribe(c, r, target, attributes) })
		}
		if groups, err = a.o.Targets.CreateGroupsAt(c.Context(), c.Queue, []dms.NewGroup{wanted}); err == nil {
			return groups[0], nil
		}
		if attempt > 1 || !apierror.Is(err, dms.GroupExists) {
			return dms.Group{}, err
		}
	}
}

// resubscribe compares the attributes of a repeated Subscribe, and renews bindings by ID, whose queues may have been recreated.
func resubscribe(c *gate.Call, r *dms.Routing, wanted *dms.GroupTarget, attributes map[string]string) error {
	have := sns.SubscriptionOf(*r).InAccount(sqs.Account(string(c.Project.ID)))
	if have == nil {
		return sns.Invalid(sns.Endpoint, "the consumer group %s is not a subscription; delete it first", sns.GroupName(wanted.Queue.Name))
	}
	next, err := have.With(attributes)
	if err != nil || len(have.Differences(next)) > 0 {
		return sns.Invalid("Attributes", "Subscription already exists with different attributes")
	}
	if !r.Target.Queue.ByName {
		r.Target.Queue = wanted.Queue
	}
	if !r.Target.DeadLetter.ByName && attributes[sns.RedrivePolicy] != "" {
		r.Target.DeadLetter = wanted.DeadLetter
	}
	return nil
}

// configureSubscription changes attributes, and checks that the caller may route the topic c.Queue to the resulting queues.
func (a *Adapter) configureSubscription(c *gate.Call, target *dms.GroupTarget, changes map[string]string) error {
	next, err := sns.Subscription(target.SNS).InAccount(sqs.Account(string(c.Project.ID))).With(changes)
	if err != nil {
		return err
	}
	target.SNS = next
	if arn := next.DeadLetterARN(); arn == "" {
		target.DeadLetter = dms.Destination{}
	} else if changes[sns.RedrivePolicy] != "" {
		if target.DeadLetter, err = a.bindQueue(c, sns.RedrivePolicy, arn); err != nil {
			return err
		}
	}
	return c.CheckRouting(c.Queue.Queue, dms.Routing{Target: target})
}

// bindQueue resolves a queue's ARN. A project manager binds to the name, as in SNS. A restricted key binds to the ID, because
// it has no rights on a later queue of the same name.
func (a *Adapter) bindQueue(c *gate.Call, parameter, arn string) (dms.Destination, error) {
	name, ok := a.queueOfARN(c, arn)
	if !ok || !sns.ValidQueueName(name) {
		return dms.Destination{}, sns.Invalid(parameter, "%q is not the ARN of an SQS queue in this account", arn)
	}
	if !c.QueueScoped {
		return dms.Destination{Name: name, ByName: true}, nil
	}
	ref, err := a.o.SQS.QueueNamed(c.Context(), c.Project.ID, name, true)
	if err == nil {
		_, err = c.ParseQueueID(string(ref.Queue))
	}
	if apierror.Is(err, dms.QueueNotFound) {
		err = &dms.Error{Code: dms.AccessDenied}
	}
	return dms.Destination{ID: ref.Queue, Name: name}, err
}

// confirmSubscription always fails. As in SNS, a missing topic is an invalid parameter.
func confirmSubscription(a *Adapter, c *gate.Call, request sqs.Request) (any, error) {
	_, err := withTopic(func(*Adapter, *gate.Call, snsRequest) (any, error) { return nil, nil })(a, c, request)
	switch {
	case apierror.Is(err, dms.QueueNotFound):
		return nil, sns.Invalid("TopicArn", "Topic does not exist")
	case err != nil:
		return nil, err
	}
	return nil, sns.Invalid("Token", "no subscription is pending: queue subscriptions need no confirmation")
}

// subscriptions returns the groups of a topic that are subscriptions, sorted by name.
func (a *Adapter) subscriptions(c *gate.Call, topic dms.QueueRef) ([]dms.Group, error) {
	groups, err := a.o.Targets.Routes(c.Context(), topic)
	groups = slices.DeleteFunc(groups, func(g dms.Group) bool { return sns.SubscriptionOf(g.Routing) == nil })
	slices.SortFunc(groups, func(x, y dms.Group) int { return cmp.Compare(x.Name, y.Name) })
	return groups, err
}

// currentSubscription reads the subscription c.Group.
func (a *Adapter) currentSubscription(c *gate.Call) (sns.Subscription, error) {
	groups, err := a.subscriptions(c, c.Queue)
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		if g.Ref == c.Group {
			return sns.SubscriptionOf(g.Routing), nil
		}
	}
	return nil, &dms.Error{Code: dms.GroupNotFound}
}

func (a *Adapter) unsubscribe(c *gate.Call, _ snsRequest) (any, error) {
	s, err := a.currentSubscription(c)
	if err != nil {
		return nil, err
	}
	a.noteSNSAttributes(c, map[string]string{sns.Endpoint: s[sns.Endpoint]})
	return nil, a.o.Groups.DeleteGroup(c.Context(), c.Group)
}

func (a *Adapter) getSubscriptionAttributes(c *gate.Call, in snsRequest) (any, error) {
	s, err := a.currentSubscription(c)
	return a.maskSubscription(c, s.InAccount(in.topic.Account)).Describe(in.topic, c.Group.Group), err
}

func (a *Adapter) setSubscriptionAttributes(c *gate.Call, in snsRequest) (any, error) {
	var set map[string]string
	_, err := a.o.Targets.UpdateGroup(c.Context(), c.Group, func(r *dms.Routing) error {
		if sns.SubscriptionOf(*r) == nil {
			return &dms.Error{Code: dms.GroupNotFound}
		}
		err := a.configureSubscription(c, r.Target, in.Attribute())
		if err == nil {
			set = in.Attribute()
		}
		return err
	})
	a.noteSNSAttributes(c, set) // also after an error, which may have followed the write
	return nil, quotaAs(sns.FilterPolicyLimitExceeded, err)
}

func (a *Adapter) listSubscriptions(c *gate.Call, in snsRequest) (any, error) {
	topics, err := a.visibleTopics(c)
	if err != nil {
		return nil, err
	}
	return a.subscriptionPage(c, in, topics)
}

func (a *Adapter) listTopicSubscriptions(c *gate.Call, in snsRequest) (any, error) {
	return a.subscriptionPage(c, in, map[string]dms.QueueRef{in.topic.Topic: c.Queue})
}

// subscriptionPage returns one page of the subscriptions of some topics, sorted by topic name and group name.
func (a *Adapter) subscriptionPage(c *gate.Call, in snsRequest, topics map[string]dms.QueueRef) (list sns.SubscriptionList, err error) {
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
		if err != nil && !apierror.Is(err, dms.QueueNotFound) {
			return list, err
		}
		arn := a.TopicARN(c, name)
		for _, g := range groups {
			if len(list.Subscriptions.Members) == sns.PageSize {
				list.NextToken = sns.NextToken(name + " " + g.Name)
				return list, nil
			}
			if name > firstTopic || g.Name >= firstGroup {
				list.Subscriptions.Add(sns.ListedSubscription{
					SubscriptionArn: sns.SubscriptionARN(arn.String(), g.Ref.Group), TopicArn: arn.String(), Owner: arn.Account,
					Protocol: sns.Protocol, Endpoint: a.maskARNs(c, sns.SubscriptionOf(g.Routing).InAccount(arn.Account)[sns.Endpoint]),
				})
			}
		}
	}
	return list, nil
}
