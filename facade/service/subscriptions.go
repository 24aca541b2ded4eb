package service

import (
	"cmp"
	"context"
	"slices"

	"dms/facade/apierror"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// NewSubscription describes the subscription of a queue or a URL.
type NewSubscription struct {
	Endpoint   string // the ARN of a queue, or an http or https URL
	Attributes map[string]string
	// Exclusive rejects an endpoint that is already subscribed, even with the same attributes.
	Exclusive bool
	Owner     string // of a new subscription; see domain.NewGroup
}

// Subscribe subscribes an endpoint to the call's topic, or returns its existing subscription if that has the same attributes. A URL
// gets a confirmation request, unless it has confirmed the subscription before.
func (s *Service) Subscribe(c *middleware.Call, in NewSubscription) (g domain.Group, err error) {
	name, target, err := s.newTarget(c, in)
	if err != nil {
		return g, err
	}
	s.recordEndpoint(c, target.SNS)
	s.recordTopicAttributes(c, in.Attributes)
	if c.Shared() { // first, so that the queue's project finds every subscription
		if err := s.noteSharedTopic(c, target); err != nil {
			return g, err
		}
	}
	for attempt := 1; ; attempt++ {
		groups, err := s.deleteExpired(c)
		if err != nil {
			return g, err
		}
		switch i := slices.IndexFunc(groups, func(g domain.Group) bool { return g.Name == name }); {
		case i < 0:
			g, err = s.AddSubscription(c.Context(), c.Queue, domain.NewGroup{Name: name, Owner: in.Owner, Routing: domain.Routing{Target: target}})
		case in.Exclusive:
			return g, errcode.Errorf(errcode.GroupExists, "%s is already subscribed", snstopic.Subscription(target.SNS).PublicEndpoint())
		default:
			g, err = s.RenewSubscription(c.Context(), groups[i], s.baseURL(c.Request), func(r *domain.Routing) error {
				return s.resubscribe(c, name, r, target, in.Attributes)
			})
		}
		if err == nil {
			c.RecordObject(c.Queue.Queue, g.Ref.Group)
		}
		if attempt > 1 || !apierror.Is(err, errcode.GroupExists) { // otherwise a concurrent request has created it
			return g, err
		}
	}
}

func (s *Service) newTarget(c *middleware.Call, in NewSubscription) (name string, target *domain.GroupTarget, _ error) {
	topic, err := s.storedTopic(c)
	if err := cmp.Or(snstopic.CheckEndpoint(in.Endpoint), err); err != nil {
		return "", nil, err
	}
	arn, base := snstopic.ARN{Region: topic.Region, Account: s.Owner(c), Topic: topic.Name}, s.baseURL(c.Request)
	if snstopic.IsURL(in.Endpoint) && !c.Shared() {
		name = snstopic.HTTPGroupName(in.Endpoint)
		target, err = snstopic.NewHTTPTarget(arn, in.Endpoint, s.CallerARN(c), base, s.Now())
	} else {
		target = &domain.GroupTarget{SNS: snstopic.NewSubscription(arn, in.Endpoint, s.CallerARN(c), base)}
		target.Queue, err = s.bindQueue(c, snstopic.Endpoint, in.Endpoint)
		if name = snstopic.GroupName(target.Queue.Name); target.Queue.Project != "" {
			target.SNS[snstopic.Principal] = policy.RootARN(s.Account(c)) // both projects read it
		}
		if c.Shared() {
			target.SNS[snstopic.Owner], target.Subscriber = s.Account(c), s.subscriberOf(c, in.Endpoint)
		}
	}
	if err == nil {
		err = s.configure(c, target, in.Attributes)
	}
	if err == nil && target.IsHTTP() {
		if err := s.Pusher.CheckURL(in.Endpoint); err != nil {
			_, reason := apierror.Lookup(err)
			return "", nil, awserr.Errorf(awserr.AuthorizationError, "Not authorized to subscribe this endpoint: %s", reason)
		}
	}
	return name, target, err
}

// configure changes the attributes of a subscription, and checks that the caller may route the call's topic to the resulting queues.
func (s *Service) configure(c *middleware.Call, target *domain.GroupTarget, changes map[string]string) error {
	target.SNS = snstopic.Subscription(target.SNS).InAccount(s.Owner(c))
	err := snstopic.Configure(target, changes, func(arn string) (domain.Destination, error) { return s.bindQueue(c, snstopic.RedrivePolicy, arn) })
	if err == nil {
		err = CheckDeadLetterProject(target)
	}
	if err != nil {
		return err
	}
	return c.CheckRouting(c.Queue.Queue, domain.Routing{Target: target})
}

// bindQueue resolves a queue's ARN. A project manager binds to the name, as in SNS. A restricted key binds to the ID, because
// it has no rights on a later queue of the same name.
func (s *Service) bindQueue(c *middleware.Call, parameter, arn string) (domain.Destination, error) {
	account := sqsqueue.AccountOfARN(arn)
	name, ok := sqsqueue.QueueOfARN(account, arn)
	switch own := s.OwnsAccount(c, account); {
	case !ok || account == "" || !snstopic.ValidQueueName(name) || !own && (c.Shared() || c.QueueScoped):
		return domain.Destination{}, awserr.Invalid(parameter, "%q is not the ARN of an SQS queue in this account", arn)
	case !own || c.Shared():
		return s.SharedQueue(c.Context(), parameter, account, name)
	case !c.QueueScoped:
		return domain.Destination{Name: name, ByName: true}, nil
	}
	ref, err := s.resolve(c, name, true)
	if apierror.Is(err, errcode.QueueNotFound) {
		err = &errcode.Error{Code: errcode.AccessDenied}
	}
	return domain.Destination{ID: ref.Queue, Name: name}, err
}

// deleteExpired deletes c.Queue's expired pending subscriptions, and returns the remaining groups. Another project sees only its own.
func (s *Service) deleteExpired(c *middleware.Call) (remaining []domain.Group, err error) {
	groups, err := s.Broker.Routes(c.Context(), c.Queue)
	for _, g := range groups {
		if c.Shared() && !g.Routing.Target.DeliversTo(c.Project.ID) {
			continue
		}
		if !snstopic.SubscriptionOf(g.Routing).Expired(s.Now()) {
			remaining = append(remaining, g)
		} else if err := s.Broker.DeleteGroup(c.Context(), g.Ref); err != nil && !apierror.Is(err, errcode.GroupNotFound) {
			return nil, err
		}
	}
	return remaining, err
}

// resubscribe compares the attributes of a repeated Subscribe. It renews bindings by ID, whose queues may have been recreated.
func (s *Service) resubscribe(c *middleware.Call, name string, r *domain.Routing, wanted *domain.GroupTarget, attributes map[string]string) error {
	have := snstopic.SubscriptionOf(*r).InAccount(s.Owner(c))
	if have == nil {
		return awserr.Invalid(snstopic.Endpoint, "the consumer group %s is not a subscription; delete it first", name)
	}
	old := snstopic.Subscription(s.inOwnAccount(c, have))
	next, err := old.With(s.inOwnAccount(c, attributes))
	if err != nil || len(old.Differences(next)) > 0 {
		return awserr.Invalid("Attributes", "Subscription already exists with different attributes")
	}
	if r.Target.Subscriber != "" && wanted.Subscriber != "" {
		r.Target.Subscriber = wanted.Subscriber
	}
	if !r.Target.Queue.ByName {
		r.Target.Queue = wanted.Queue
	}
	if !r.Target.DeadLetter.ByName && attributes[snstopic.RedrivePolicy] != "" {
		r.Target.DeadLetter = wanted.DeadLetter
	}
	return nil
}

// AddSubscription stores a validated subscription, and sends the confirmation request of a URL. It checks no permissions.
func (s *Service) AddSubscription(ctx context.Context, topic domain.QueueRef, g domain.NewGroup) (domain.Group, error) {
	return s.storeSubscription(topic.Project, g.Routing, func() (domain.Group, error) {
		groups, err := s.Broker.CreateGroupsAt(ctx, topic, []domain.NewGroup{g})
		if err != nil {
			return domain.Group{}, err
		}
		return groups[0], nil
	})
}

// RenewSubscription applies change to a subscription. If it is pending, it gets the full time again and a new confirmation request,
// whose links start with baseURL. It checks no permissions.
func (s *Service) RenewSubscription(ctx context.Context, g domain.Group, baseURL string, change func(*domain.Routing) error) (domain.Group, error) {
	return s.storeSubscription(g.Ref.Project, g.Routing, func() (domain.Group, error) {
		return s.Broker.UpdateGroup(ctx, g.Ref, func(r *domain.Routing) error {
			if sub := snstopic.SubscriptionOf(*r); sub.Pending() {
				r.Target.SNS = sub.InAccount(s.Accounts.Of(g.Ref.Project)).Renewed(baseURL, s.Now())
			}
			return change(r)
		})
	})
}

func (s *Service) storeSubscription(project tenancy.ProjectID, r domain.Routing, store func() (domain.Group, error)) (domain.Group, error) {
	if !r.Target.IsHTTP() {
		return store()
	}
	return s.Confirmations.Subscribe(project, store)
}

// Subscriptions returns the groups of a topic that are subscriptions and have not expired, sorted by name. They are not masked.
// Of another project's topic, it returns only those of the caller's queues.
func (s *Service) Subscriptions(c *middleware.Call, topic domain.QueueRef) ([]domain.Group, error) {
	groups, err := s.Broker.Routes(c.Context(), topic)
	groups = slices.DeleteFunc(groups, func(g domain.Group) bool {
		return !s.isSubscription(g.Routing) || topic.Project != c.Project.ID && !g.Routing.Target.DeliversTo(c.Project.ID)
	})
	slices.SortFunc(groups, func(x, y domain.Group) int { return cmp.Compare(x.Name, y.Name) })
	return groups, err
}

func (s *Service) isSubscription(r domain.Routing) bool {
	sub := snstopic.SubscriptionOf(r)
	return sub != nil && !sub.Expired(s.Now())
}

// Subscription returns the call's subscription. It is not masked.
func (s *Service) Subscription(c *middleware.Call) (domain.Group, error) {
	groups, err := s.Subscriptions(c, c.Queue)
	if i := slices.IndexFunc(groups, func(g domain.Group) bool { return g.Ref == c.Group }); i >= 0 {
		return groups[i], err
	}
	return domain.Group{}, cmp.Or[error](err, &errcode.Error{Code: errcode.GroupNotFound})
}

// UpdateSubscription changes attributes of the call's subscription.
func (s *Service) UpdateSubscription(c *middleware.Call, attributes map[string]string) (domain.Group, error) {
	var set map[string]string
	g, err := s.Broker.UpdateGroup(c.Context(), c.Group, func(r *domain.Routing) error {
		switch {
		case !s.isSubscription(*r), c.Shared() && !r.Target.DeliversTo(c.Project.ID):
			return &errcode.Error{Code: errcode.GroupNotFound}
		case c.Shared() && r.Target.Subscriber == "":
			return errcode.Errorf(errcode.AccessDenied, "the topic's project has created this subscription, and only it can change it")
		}
		err := s.configure(c, r.Target, attributes)
		if err == nil {
			set = attributes
		}
		return err
	})
	s.recordTopicAttributes(c, set) // also after an error, which may have followed the write
	return g, err
}

// ConfirmSubscription starts the call's subscription of a URL, which first skips the messages that were published while it was
// pending. The caller must have checked the confirmation token.
func (s *Service) ConfirmSubscription(c *middleware.Call, authenticated bool) error {
	c.RecordObject(c.Queue.Queue, c.Group.Group)
	g, err := s.Broker.UpdateGroup(c.Context(), c.Group, func(r *domain.Routing) error {
		sub := snstopic.SubscriptionOf(*r)
		if !sub.IsHTTP() || sub.Expired(s.Now()) {
			return &errcode.Error{Code: errcode.GroupNotFound}
		}
		r.Target.SNS = sub.Confirmed(authenticated)
		return nil
	})
	if err == nil {
		s.recordEndpoint(c, snstopic.SubscriptionOf(g.Routing))
	}
	return err
}

// Unsubscribe deletes the call's subscription.
func (s *Service) Unsubscribe(c *middleware.Call) error {
	g, err := s.Subscription(c)
	if err != nil {
		return err
	}
	s.recordEndpoint(c, snstopic.SubscriptionOf(g.Routing))
	return s.Broker.DeleteGroup(c.Context(), c.Group)
}

// recordEndpoint adds a subscription's endpoint to the audit record, without the path and query of a URL.
func (s *Service) recordEndpoint(c *middleware.Call, sub snstopic.Subscription) {
	s.recordTopicAttributes(c, map[string]string{snstopic.Endpoint: sub.PublicEndpoint()})
	if c.Shared() {
		s.recordTopicAttributes(c, map[string]string{"TopicArn": sub.InAccount(s.Owner(c)).TopicARN()})
	}
	if object := &c.Info.Object; sub.IsHTTP() {
		object.Endpoints = append(object.Endpoints, sub.PublicEndpoint())
	}
}
