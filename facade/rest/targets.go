package rest

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"dms/facade/api"
	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/service/snstopic"
	"dms/mapping/domain"
	"dms/tenancy"
)

func newRoutingItem(c *middleware.Call, g domain.Group) api.Routing {
	r, t := g.Routing, g.Routing.Target
	item := api.Routing{Filter: r.Filter, Delivery: api.DeliveryPolicyOf(r.Delivery), DeliveryState: deliveryState(r.Delivery.Paused, g.Throttled)}
	if f := g.FilterFailure; f != nil {
		item.LastFilterError = &api.FilterFailure{Reason: f.Reason, OverLimit: f.OverLimit, At: timestamp(f.At)}
	}
	if t == nil {
		return item
	}
	subscription := snstopic.Subscription(t.SNS)
	item.Target = &api.GroupTarget{
		QueueID: string(t.Queue.ID), QueueName: t.Queue.Name, Subscription: subscription.WithFailure(nil), DeadLetterQueue: t.DeadLetter.Name,
	}
	if t.IsHTTP() {
		addHTTPTarget(c, item.Target, r)
	}
	if s := g.TargetStatus; s != nil {
		item.Target.Status = &api.TargetStatus{
			Delivered: s.Delivered, Filtered: s.Filtered, Discarded: s.Discarded, DeadLettered: s.DeadLettered, Failing: !s.FailingSince.IsZero(),
			LastSuccess: timestamp(s.LastSuccess), LastError: s.LastError, LastErrorAt: timestamp(s.LastErrorAt),
			LastStatus: s.LastStatus, Probing: s.Probing, NeedsSecret: s.NeedsSecret, NeedsAuthorization: s.NeedsAuthorization,
		}
		if f, status := subscription.Failure(), item.Target.Status; f != nil {
			status.Failing, status.LastStatus = true, f.Status
			status.LastError, status.LastErrorAt = "the confirmation request failed: "+f.Reason, timestamp(f.At)
		} else if mayReadResponses(c) {
			status.LastResponse, status.ResponseWithheld = s.LastResponse, s.ResponseWithheld
		}
	}
	return item
}

// addHTTPTarget shows the URL, which may contain a token, only to callers that manage the queue.
func addHTTPTarget(c *middleware.Call, item *api.GroupTarget, r domain.Routing) {
	t := r.EffectiveHTTP()
	item.Host, item.Timeout, item.MaxAttempts, item.HasAuthorization = t.Origin(), int(t.Timeout/time.Second), t.MaxAttempts, t.SealedAuthorization != ""
	item.Raw = t.Raw
	if s := snstopic.SubscriptionOf(r); s != nil {
		item.Protocol, item.PendingUntil = s.Protocol(), timestamp(s.PendingUntil())
	}
	if c.May(tenancy.Manage, c.Queue.Queue) {
		item.URL = t.URL
	}
}

// mayReadResponses reports whether the caller may read what an endpoint responds, which can quote both its URL and a message.
func mayReadResponses(c *middleware.Call) bool {
	return c.May(tenancy.Manage, c.Queue.Queue) && c.MayRead(c.Queue.Queue)
}

// deliveryState is empty unless the policy holds messages back.
func deliveryState(paused bool, throttled domain.Throttle) string {
	switch {
	case paused:
		return "paused"
	case throttled != "":
		return "throttled"
	}
	return ""
}

// newEffectiveItem returns the settings of an HTTP target that several fields control, each with the source that applies.
func newEffectiveItem(queue domain.Queue, r domain.Routing) *api.EffectiveSettings {
	t, policy := r.EffectiveHTTP(), r.Delivery
	backoff, _ := domain.NewBackoff(nil, nil) // the defaults are valid
	number := func(value float64, source string) api.EffectiveNumber {
		return api.EffectiveNumber{Value: value, Source: source}
	}
	e := &api.EffectiveSettings{
		Rate: number(0, "default"), MaxInFlight: number(float64(r.Concurrency()), "default"),
		Retry: api.EffectiveRetry{Retry: *api.RetryOf(backoff), Source: "default"}, MaxAttempts: number(float64(t.MaxAttempts), "default"),
	}
	if s := snstopic.SubscriptionOf(r); s != nil {
		p := s.EffectiveLimits(snstopic.TopicOf(queue.NewQueue))
		e.Rate, e.MaxAttempts = number(p.Rate, p.RateSource), number(float64(p.Attempts), p.RetrySource)
		e.Retry = api.EffectiveRetry{Retry: api.Retry{MinSeconds: &p.MinDelay, MaxSeconds: &p.MaxDelay}, Source: p.RetrySource}
	} else if r.Target.HTTP.MaxAttempts > 0 {
		e.MaxAttempts.Source = "target"
	}
	if policy.Rate > 0 {
		e.Rate = number(policy.Rate, "delivery")
	}
	if retry := api.RetryOf(policy.Retry); retry != nil {
		e.Retry = api.EffectiveRetry{Retry: *retry, Source: "delivery"}
	}
	if policy.MaxInFlight > 0 {
		e.MaxInFlight.Source = "delivery"
	}
	return e
}

// checkTarget checks that the caller may use the target queue, and the values that the broker would take as absent.
func checkTarget(c *middleware.Call, t api.TargetChange) error {
	if t.Secret != nil && *t.Secret == "" {
		return invalidf("target.secret must not be empty")
	}
	_, err := optional(t.QueueID, c.ParseQueueID)
	return cmp.Or(err, domain.CheckTargetNumbers(t.Timeout, t.MaxAttempts))
}

// changeTarget applies a change that checkTarget has accepted. It rejects fields that belong to the other kind of target.
func changeTarget(target *domain.GroupTarget, change api.TargetChange) error {
	switch t := target.HTTP; {
	case t != nil && change.QueueID != nil:
		return invalidf("a target with a url cannot have a queue_id; create another group to deliver to a queue")
	case t == nil && change != api.TargetChange{QueueID: change.QueueID}:
		return invalidf("a target with a queue_id cannot have url, secret, authorization, timeout, max_attempts or raw; create another group to deliver to a URL")
	case change.Raw != nil && target.IsSubscription():
		return invalidf("a subscription has the attribute RawMessageDelivery instead of target.raw")
	case t != nil:
		t.URL, t.MaxAttempts = api.ValueOr(change.URL, t.URL), api.ValueOr(change.MaxAttempts, t.MaxAttempts)
		t.Raw = api.ValueOr(change.Raw, t.Raw)
		t.Secret, t.Authorization = domain.TargetSecret(api.Value(change.Secret)), (*domain.TargetSecret)(change.Authorization)
		t.Timeout = cmp.Or(time.Duration(api.Value(change.Timeout))*time.Second, t.Timeout)
	case change.QueueID != nil && domain.QueueID(*change.QueueID) != target.Queue.ID:
		target.Queue = domain.Destination{ID: domain.QueueID(*change.QueueID)}
	}
	return nil
}

// changeDelivery returns the policy after a change. Its error does not depend on the old policy.
func changeDelivery(p domain.DeliveryPolicy, given api.Nullable[api.DeliveryChange]) (_ domain.DeliveryPolicy, err error) {
	if given.Given && given.Value == nil {
		return domain.DeliveryPolicy{}, nil
	}
	change := given.OrZero()
	p.Paused, p.Rate, p.MaxInFlight = change.Paused.Over(p.Paused), change.Rate.Over(p.Rate), change.MaxInFlight.Over(p.MaxInFlight)
	if change.Retry.Given {
		p.Retry, err = change.Retry.Value.Backoff()
	}
	return p, cmp.Or(err, p.Validate())
}

func parseNewRouting(c *middleware.Call, in api.GroupChange) (r domain.Routing, err error) {
	r.Filter = api.Value(in.Filter)
	if r.Delivery, err = changeDelivery(r.Delivery, in.Delivery); err != nil || in.Target == nil {
		return r, err
	}
	r.Target = new(domain.GroupTarget)
	switch err := checkTarget(c, *in.Target); {
	case err != nil:
		return r, err
	case in.Target.QueueID != nil:
	case in.Target.URL == nil:
		return r, invalidf("target.url or target.queue_id is required")
	case in.Target.Secret == nil:
		return r, invalidf("target.secret is required with target.url")
	default:
		r.Target.HTTP = new(domain.HTTPTarget)
	}
	return r, changeTarget(r.Target, *in.Target)
}

// checkNewRouting is CheckRouting for the groups of a create request.
func (a *Adapter) checkNewRouting(c *middleware.Call, wanted []domain.NewGroup) error {
	for _, g := range wanted {
		if g.Routing.Delivery != (domain.DeliveryPolicy{}) {
			auditDelivery(c, g.Routing.Delivery)
		}
		if g.Routing.Filter == "" && g.Routing.Target == nil {
			continue
		}
		if err := c.CheckRouting(c.Queue.Queue, g.Routing); err != nil {
			return err
		}
		auditTarget(c, g.Routing.Target)
	}
	return nil
}

func auditTarget(c *middleware.Call, t *domain.GroupTarget) {
	if o := &c.Info.Object; t.IsHTTP() {
		o.Endpoints = append(o.Endpoints, t.HTTP.Origin())
		auditAuthorization(c, t.HTTP.Authorization)
	} else if t != nil && t.Queue.ID != "" {
		o.Targets = append(o.Targets, string(t.Queue.ID))
	}
}

// auditAuthorization records that a request has set or removed the Authorization value of a target.
func auditAuthorization(c *middleware.Call, value *domain.TargetSecret) {
	if value == nil {
		return
	}
	change := "authorization=set"
	if *value == "" {
		change = "authorization=none"
	}
	c.Info.Object.Attributes = append(c.Info.Object.Attributes, change)
}

// auditDelivery records the policy that a request has set.
func auditDelivery(c *middleware.Call, p domain.DeliveryPolicy) {
	retry := "off"
	if p.Retry != (domain.Backoff{}) {
		retry = fmt.Sprintf("%d-%ds", p.Retry.Min/time.Second, p.Retry.Max/time.Second)
	}
	c.Info.Object.Attributes = append(c.Info.Object.Attributes,
		fmt.Sprintf("delivery=paused:%t rate:%s max_in_flight:%d retry:%s", p.Paused, strconv.FormatFloat(p.Rate, 'f', -1, 64), p.MaxInFlight, retry))
}

// groupToCheck returns the zero value if the call's queue has no such group, or if the caller's roles make the checks unnecessary.
func groupToCheck(c *middleware.Call, targets ports.Groups, id domain.GroupID) (domain.Group, error) {
	if c.ManagesProject() && c.May(tenancy.Consume, middleware.AllQueues) && c.MayRead(c.Queue.Queue) {
		return domain.Group{}, nil
	}
	groups, err := targets.Routes(c.Context(), c.Queue)
	if i := slices.IndexFunc(groups, func(g domain.Group) bool { return g.Ref.Group == id }); i >= 0 {
		return groups[i], err
	}
	return domain.Group{}, err
}
