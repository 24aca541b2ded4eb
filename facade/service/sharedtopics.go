package service

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"dms/facade/apierror"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy/base/errcode"

	"golang.org/x/sync/errgroup"
)

// A subscription across projects is a group of the topic. This file has its rules, and shows it from the side of the queue.

// SharedQueue returns the destination for a queue in another project than its topic. It does not look the queue up: the topic's
// project may learn that it exists only from a grant.
func (s *Service) SharedQueue(ctx context.Context, parameter, account, name string) (domain.Destination, error) {
	projects, err := s.projectsOf(ctx, account)
	if err == nil && projects[account] == "" {
		err = awserr.Invalid(parameter, "no project has the account %.32q", account)
	}
	return domain.SharedDestination(projects[account], account, name), err
}

// CheckDeadLetterProject rejects a subscription whose copies would go to two projects.
func CheckDeadLetterProject(t *domain.GroupTarget) error {
	if t.DeadLetter.Name != "" && t.DeadLetter.Project != t.Queue.Project {
		return awserr.Invalid(snstopic.RedrivePolicy, "the dead-letter queue must be in the account of the subscribed queue, or for a URL in that of the topic")
	}
	return nil
}

// subscriberOf returns the domain.GroupTarget.Subscriber of a call that subscribes a queue.
func (s *Service) subscriberOf(c *middleware.Call, endpoint string) string {
	r := c.SharedRequest(policy.Receive)
	r.SetEndpoint(endpoint)
	text, _ := json.Marshal(r) // its types cannot fail
	return string(text)
}

// noteSharedTopic records the topic in the subscribed queue, if that exists yet. Otherwise its first delivery does.
func (s *Service) noteSharedTopic(c *middleware.Call, target *domain.GroupTarget) error {
	_, name := target.Queue.Shared()
	queue, err := s.Broker.QueueNamed(c.Context(), c.Project.ID, name, true)
	if err == nil {
		arn, _, _ := snstopic.ParseARN("TopicArn", snstopic.Subscription(target.SNS).TopicARN()) // newTarget has written it
		err = s.Broker.NoteSharedTopic(c.Context(), queue, policy.ARN(arn.Account, domain.TopicPrefix+arn.Topic))
	}
	if apierror.Is(err, errcode.QueueNotFound) {
		return nil
	}
	return err
}

// A SharedTopic is the subscription of a queue to a topic of another project.
type SharedTopic struct {
	ARN snstopic.ARN
	// Group is zero if Unavailable is set, for example because the topic's project is frozen.
	Group       domain.Group
	Unavailable bool
	Revoked     bool // the topic's policy no longer allows the subscription
}

// sharedTopicReads is how many topics of other projects one request reads at a time.
const sharedTopicReads = 8

// SharedTopics returns the subscriptions of a queue of the caller's project to the topics of others, with their counters.
func (s *Service) SharedTopics(c *middleware.Call, queue domain.QueueRef, name string) ([]SharedTopic, error) {
	arns, err := s.Broker.SharedTopics(c.Context(), queue)
	if err != nil {
		return nil, err
	}
	all := make([]SharedTopic, len(arns))
	var reads errgroup.Group
	reads.SetLimit(sharedTopicReads)
	for i, text := range arns {
		t := &all[i]
		t.ARN, _, _ = snstopic.ParseARN("TopicArn", text) // the broker stores only valid ones
		t.ARN.Region = s.region(c)
		r := c.SharedRequest(policy.Receive)
		reads.Go(func() error {
			var groups []domain.Group
			topic, err := s.Broker.FindShared(c.Context(), s.Tenants.OfAccount(t.ARN.Account), domain.TopicPrefix+t.ARN.Topic, r, true, true)
			if err == nil {
				_, groups, err = s.Broker.Groups(c.Context(), topic, domain.GroupView{Counters: true, Outcomes: true})
			}
			if i := s.indexOfQueue(c, groups, name); i >= 0 {
				t.Group = groups[i]
				t.Revoked, err = s.revoked(c.Context(), t.Group)
			}
			t.Unavailable = err != nil && !apierror.Is(err, errcode.QueueNotFound)
			return nil
		})
	}
	_ = reads.Wait() // no read returns an error
	return slices.DeleteFunc(all, func(t SharedTopic) bool { return t.Group.Name == "" && !t.Unavailable }), nil
}

func (s *Service) revoked(ctx context.Context, g domain.Group) (bool, error) {
	if g.Routing.Target.Subscriber == "" {
		return false, nil
	}
	p, err := s.Broker.Policy(ctx, g.Ref.QueueRef, policy.LastKnown)
	return p.Suspends(g.Routing.Target, s.Now()), err
}

// indexOfQueue finds the subscription of the caller's queue among the groups of another project's topic.
func (s *Service) indexOfQueue(c *middleware.Call, groups []domain.Group, name string) int {
	wanted := domain.SharedDestination(c.Project.ID, s.Account(c), name)
	return slices.IndexFunc(groups, func(g domain.Group) bool { return g.Routing.Target != nil && g.Routing.Target.Queue == wanted })
}

var errSharedTopicDenied = errcode.Errorf(errcode.AccessDenied, `a subscription to another project's topic requires the "manage" permission on the project`)

// onSharedTopic returns a copy of the call for another project's topic, with the named queue's subscription, if any, as its group.
func (s *Service) onSharedTopic(c *middleware.Call, operation string, topic snstopic.ARN, queue string) (*middleware.Call, error) {
	shared := *c
	shared.Info, shared.Queue, shared.Group = new(*c.Info), domain.QueueRef{}, domain.GroupRef{}
	switch {
	case !c.ManagesProject():
		return nil, errSharedTopicDenied
	case s.OwnsAccount(c, topic.Account):
		return nil, errcode.Errorf(errcode.BadManageBody, "topic %q belongs to this project: subscribe through the topic", topic.Topic)
	}
	var endpoint string
	if operation == "Subscribe" {
		endpoint = s.QueueARN(&shared, queue)
	}
	err := s.findShared(&shared, operation, topic.Account, domain.TopicPrefix+topic.Topic, endpoint, true)
	if apierror.Is(err, errcode.QueueNotFound) {
		return nil, errcode.Errorf(errcode.QueueNotFound, "topic %s does not exist, or its policy does not allow account %s to subscribe", topic, s.Account(c))
	}
	if err != nil {
		return nil, err
	}
	groups, err := s.Subscriptions(&shared, shared.Queue)
	if i := s.indexOfQueue(c, groups, queue); i >= 0 {
		shared.Group = groups[i].Ref
	}
	return &shared, err
}

// CheckSharedTopic returns an error unless the caller may subscribe the named queue to another project's topic.
func (s *Service) CheckSharedTopic(c *middleware.Call, topic snstopic.ARN, queue string) error {
	_, err := s.onSharedTopic(c, "Subscribe", topic, queue)
	return err
}

// SubscribeQueue subscribes the named queue to another project's topic, or changes the given attributes of its subscription.
func (s *Service) SubscribeQueue(c *middleware.Call, topic snstopic.ARN, queue string, attributes map[string]string, owner string) error {
	shared, err := s.onSharedTopic(c, "Subscribe", topic, queue)
	if err != nil {
		return err
	}
	if shared.Group.Group != "" && len(attributes) > 0 {
		if _, err := s.UpdateSubscription(shared, attributes); err != nil {
			return err
		}
		attributes = nil
	}
	attributes = maps.Clone(attributes)
	maps.DeleteFunc(attributes, func(_, value string) bool { return value == "" })
	_, err = s.Subscribe(shared, NewSubscription{Endpoint: sqsqueue.ARN(s.region(c), s.Account(c), queue), Attributes: attributes, Owner: owner})
	return err
}

// UnsubscribeQueue deletes the subscription of a queue to another project's topic, if it exists.
func (s *Service) UnsubscribeQueue(c *middleware.Call, topic snstopic.ARN, queue domain.QueueRef, name string) error {
	shared, err := s.onSharedTopic(c, "Unsubscribe", topic, name)
	if err == nil && shared.Group.Group != "" {
		err = s.Unsubscribe(shared)
	}
	if err != nil && !apierror.Is(err, errcode.QueueNotFound) {
		return err
	}
	return s.Broker.ForgetSharedTopic(c.Context(), queue, policy.ARN(topic.Account, domain.TopicPrefix+topic.Topic))
}
