package aws

import (
	"cmp"
	"slices"
	"strings"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

func (a *Adapter) subscribe(c *middleware.Call, in snsRequest) (any, error) {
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
	subscribe := a.subscribeQueue
	if sns.IsHTTPProtocol(in.Get("Protocol")) {
		subscribe = a.subscribeURL
	}
	group, err := subscribe(c, created, endpoint, attributes)
	if err != nil {
		return nil, quotaAs(sns.FilterPolicyLimitExceeded, err)
	}
	c.RecordObject(c.Queue.Queue, group.Ref.Group)
	if sns.SubscriptionOf(group.Routing).Pending() && !strings.EqualFold(in.Get("ReturnSubscriptionArn"), "true") {
		return sns.SubscribeResult{SubscriptionArn: "pending confirmation"}, nil
	}
	return sns.SubscribeResult{SubscriptionArn: sns.SubscriptionARN(in.topic.String(), group.Ref.Group)}, nil
}

func (a *Adapter) subscribeQueue(c *middleware.Call, topic sns.ARN, endpoint string, attributes map[string]string) (g domain.Group, err error) {
	target := &domain.GroupTarget{SNS: sns.NewSubscription(topic, endpoint, a.callerARN(c), a.baseURL(c.Request))}
	if target.Queue, err = a.bindQueue(c, sns.Endpoint, endpoint); err != nil {
		return g, err
	}
	if err := a.configureSubscription(c, target, attributes); err != nil {
		return g, err
	}
	return a.ensureSubscription(c, sns.GroupName(target.Queue.Name), target, attributes)
}

// subscribeURL also sends a confirmation request, unless the endpoint has confirmed the subscription before.
func (a *Adapter) subscribeURL(c *middleware.Call, topic sns.ARN, endpoint string, attributes map[string]string) (g domain.Group, err error) {
	if a.o.Confirmations == nil {
		return g, sns.Invalid("Protocol", "subscriptions over HTTP are not enabled on this service")
	}
	target, err := sns.NewHTTPTarget(topic, endpoint, a.callerARN(c), a.baseURL(c.Request), a.o.Now())
	if err != nil {
		return g, err
	}
	if err := a.configureSubscription(c, target, attributes); err != nil {
		return g, err
	}
	if err := a.o.Confirmations.CheckURL(endpoint); err != nil {
		_, reason := apierror.Lookup(err)
		return g, sqs.Errorf(sns.AuthorizationError, "Not authorized to subscribe this endpoint: %s", reason)
	}
	return a.o.Confirmations.Subscribe(c.Project.ID, func() (domain.Group, error) {
		return a.ensureSubscription(c, sns.HTTPGroupName(endpoint), target, attributes)
	})
}

// ensureSubscription creates a subscription, or returns the existing one if it has the given attributes.
func (a *Adapter) ensureSubscription(c *middleware.Call, name string, target *domain.GroupTarget, attributes map[string]string) (domain.Group, error) {
	a.recordEndpoint(c, target.SNS)
	a.recordSNSAttributes(c, attributes)
	for attempt := 1; ; attempt++ {
		groups, err := a.deleteExpired(c)
		if err != nil {
			return domain.Group{}, err
		}
		if i := slices.IndexFunc(groups, func(g domain.Group) bool { return g.Name == name }); i >= 0 {
			return a.o.Targets.UpdateGroup(c.Context(), groups[i].Ref, func(r *domain.Routing) error { return a.resubscribe(c, name, r, target, attributes) })
		}
		if groups, err = a.o.Targets.CreateGroupsAt(c.Context(), c.Queue, []domain.NewGroup{{Name: name, Routing: domain.Routing{Target: target}}}); err == nil {
			return groups[0], nil
		}
		if attempt > 1 || !apierror.Is(err, errcode.GroupExists) {
			return domain.Group{}, err
		}
	}
}

// deleteExpired deletes the subscriptions of c.Queue that were not confirmed in time, and returns the remaining groups.
func (a *Adapter) deleteExpired(c *middleware.Call) (remaining []domain.Group, err error) {
	groups, err := a.o.Targets.Routes(c.Context(), c.Queue)
	for _, g := range groups {
		if !sns.SubscriptionOf(g.Routing).Expired(a.o.Now()) {
			remaining = append(remaining, g)
		} else if err := a.o.Groups.DeleteGroup(c.Context(), g.Ref); err != nil && !apierror.Is(err, errcode.GroupNotFound) {
			return nil, err
		}
	}
	return remaining, err
}

// resubscribe compares the attributes of a repeated Subscribe. It renews a pending subscription, and bindings by ID, whose queues may
// have been recreated.
func (a *Adapter) resubscribe(c *middleware.Call, name string, r *domain.Routing, wanted *domain.GroupTarget, attributes map[string]string) error {
	have := sns.SubscriptionOf(*r).InAccount(a.account(c))
	if have == nil {
		return sns.Invalid(sns.Endpoint, "the consumer group %s is not a subscription; delete it first", name)
	}
	old := sns.Subscription(a.inOwnAccount(c, have))
	next, err := old.With(a.inOwnAccount(c, attributes))
	if err != nil || len(old.Differences(next)) > 0 {
		return sns.Invalid("Attributes", "Subscription already exists with different attributes")
	}
	if have.Pending() {
		r.Target.SNS = have.Renewed(a.baseURL(c.Request), a.o.Now())
	}
	if !r.Target.Queue.ByName {
		r.Target.Queue = wanted.Queue
	}
	if !r.Target.DeadLetter.ByName && attributes[sns.RedrivePolicy] != "" {
		r.Target.DeadLetter = wanted.DeadLetter
	}
	return nil
}

// recordEndpoint adds a subscription's endpoint to the audit record, without the path and query of a URL.
func (a *Adapter) recordEndpoint(c *middleware.Call, s sns.Subscription) {
	a.recordSNSAttributes(c, map[string]string{sns.Endpoint: s.PublicEndpoint()})
	if object := &c.Info.Object; s.IsHTTP() {
		object.Endpoints = append(object.Endpoints, s.PublicEndpoint())
	}
}
