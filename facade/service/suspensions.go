package service

import (
	"context"
	"slices"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy/base/errcode"
)

// PreviewPolicy is SubscriptionChanges for setting the policy of the call's queue or topic. It returns nothing for a policy that
// would be rejected.
func (s *Service) PreviewPolicy(c *middleware.Call, text string) ([]api.Suspension, error) {
	q, _, err := s.Broker.CurrentSQSQueue(c.Context(), c.Queue)
	if err != nil || len(text) > snstopic.MaxPolicy {
		return nil, err
	}
	next := policy.WithText(q.SQS, q.Name, text)
	if s.AcceptPolicy(c.Context(), q.Ref, q.Name, q.SQS, next) != nil {
		return nil, nil //nolint:nilerr // the change itself reports it
	}
	return s.SubscriptionChanges(c.Context(), c, q, q.SQS, next)
}

// SubscriptionChanges returns the subscriptions and targets that replacing the policy of a queue or topic suspends or resumes. old and
// next are its stored attributes. Without a call, it omits the queue's subscriptions to the topics of other projects.
func (s *Service) SubscriptionChanges(ctx context.Context, c *middleware.Call, q domain.Queue, old, next map[string]string) ([]api.Suspension, error) {
	before, after := s.PolicyOf(q.Ref.Project, q.Name, old), s.PolicyOf(q.Ref.Project, q.Name, next)
	outgoing, err := s.changedTargets(ctx, c, q, before, after)
	if err != nil || c == nil || q.IsTopic() {
		return outgoing, err
	}
	incoming, err := s.changedSharedTopics(c, q, before, after)
	return append(outgoing, incoming...), err
}

func (s *Service) changedTargets(ctx context.Context, c *middleware.Call, q domain.Queue, before, after *policy.Policy) (all []api.Suspension, _ error) {
	now := s.Now()
	changes := func(g domain.Group) bool {
		return before.Suspends(g.Routing.Target, now) != after.Suspends(g.Routing.Target, now)
	}
	groups, err := s.Broker.Routes(ctx, q.Ref)
	if err != nil || !slices.ContainsFunc(groups, changes) { // counting would resume a hibernating queue
		return nil, err
	}
	_, groups, err = s.Broker.Groups(ctx, q.Ref, domain.GroupView{Counters: true})
	for _, g := range groups {
		if !changes(g) {
			continue
		}
		suspended := after.Suspends(g.Routing.Target, now)
		awaitsQueue := !suspended && s.queueRejects(ctx, q, after, g.Routing.Target)
		if c != nil {
			g = s.MaskGroup(c, g)
		}
		all = append(all, api.Suspension{Subscription: g.Label(), Suspended: suspended, AwaitsQueue: awaitsQueue, Backlog: g.Available})
	}
	return all, err
}

// queueRejects reports whether a subscription's queue in another project is known not to admit the topic. Like a delivery, it cannot
// tell a missing queue from a missing grant.
func (s *Service) queueRejects(ctx context.Context, topic domain.Queue, p *policy.Policy, t *domain.GroupTarget) bool {
	if p == nil || t.Queue.Project == "" {
		return false
	}
	r := policy.Delivery(p.Account, topic.Name, s.Now())
	r.From = topic.Ref.Project
	_, name := t.Queue.Shared()
	_, err := s.Broker.FindShared(ctx, t.Queue.Project, name, r, false, true)
	return apierror.Is(err, errcode.QueueNotFound)
}

func (s *Service) changedSharedTopics(c *middleware.Call, q domain.Queue, before, after *policy.Policy) (all []api.Suspension, _ error) {
	topics, err := s.SharedTopics(c, q.Ref, q.Name)
	for _, t := range topics {
		admitted := after.AdmitsTopic(t.ARN.Account, t.ARN.Topic, s.Now())
		if t.Unavailable || t.Revoked || admitted == before.AdmitsTopic(t.ARN.Account, t.ARN.Topic, s.Now()) {
			continue
		}
		change := api.Suspension{Subscription: t.ARN.Account + ":" + t.ARN.Topic, Suspended: !admitted, Backlog: t.Group.Available}
		change.Redirected = change.Suspended && t.Group.Routing.Target.DeadLetter.Name != ""
		all = append(all, change)
	}
	return all, err
}
