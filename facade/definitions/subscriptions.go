package definitions

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
)

// Subscription describes the subscription of a queue or a URL to a topic.
type Subscription struct {
	position
	Name            string              `json:"queue,omitempty"`
	URL             string              `json:"url,omitempty"`
	DeadLetterQueue string              `json:"dead_letter_queue,omitempty"`
	Attributes      sqsqueue.Attributes `json:"attributes,omitempty"`
	Delivery        *Delivery           `json:"delivery,omitempty"`

	project tenancy.ProjectID // of both queues if it is not the topic's; their names are then ACCOUNT:NAME
	group   string            // of the stored subscription that a blind plan takes it for
}

func (f *File) subscriptionsOf(topic *queueState) (all []Subscription) {
	for _, g := range topic.groups {
		stored, target := snstopic.SubscriptionOf(g.Routing), g.Routing.Target
		if stored == nil || target.Subscriber != "" { // the other project's export has it
			continue
		}
		d := Subscription{Name: target.Queue.Name, DeadLetterQueue: target.DeadLetter.Name, Attributes: settable(stored), Delivery: describeDelivery(g.Routing.Delivery)}
		if target.IsHTTP() {
			d.URL = target.HTTP.URL
		} else if target.Queue.Project != "" {
			d.Name, d.DeadLetterQueue = stored[snstopic.Endpoint], stored.DeadLetterARN()
		}
		all = append(all, d)
	}
	slices.SortFunc(all, func(a, b Subscription) int { return cmp.Or(cmp.Compare(a.URL, b.URL), cmp.Compare(a.Name, b.Name)) })
	return all
}

// settable returns the attributes of a subscription that a file can set, and that do not have their default.
func settable(stored snstopic.Subscription) sqsqueue.Attributes {
	all := sqsqueue.Attributes{}
	for _, name := range stored.Differences(nil) {
		all[name] = stored[name]
	}
	delete(all, snstopic.RedrivePolicy)
	return all
}

// putSubscriptions plans the subscriptions of a topic. They are written after all queues exist.
func (it *item) putSubscriptions(all []Subscription) {
	q, seen := it.queue, make(map[string]bool)
	var added []domain.NewGroup
	topicLine := it.line
	limit := max(q.targets(), it.plan.Limits.SubscriptionLimit())
	for _, d := range all[:min(len(all), limit+1)] {
		it.line = cmp.Or(d.line, topicLine)
		name := d.groupName()
		d = it.normalizeSubscription(d)
		switch g := q.group(name); {
		case d.URL != "" && d.Name != "":
			it.reject("subscription %.80q: set either queue or url", d.Name)
		case seen[name]:
			it.reject("subscription %.80q is given twice", d.label())
		case d.project == "" && (d.URL == "" && !it.checkSubscriber(d.Name) || d.DeadLetterQueue != "" && !it.checkSubscriber(d.DeadLetterQueue)):
		case g == nil && d.URL != "":
			it.addHTTPSubscription(d)
		case g == nil:
			added = append(added, domain.NewGroup{Name: name, Owner: it.plan.owner, Routing: it.addSubscription(d, it.queueSubscriber(d)).Routing})
		case snstopic.SubscriptionOf(g.Routing) == nil:
			it.reject("subscription %s: another consumer group has its name %s", d.label(), name)
		default:
			it.updateSubscription(g, d)
			it.followConfirmation(g, d)
		}
		seen[name] = true
	}
	it.line = topicLine
	if q.targets() > limit {
		it.reject("too many subscriptions: the limit is %d; ask the operator to raise it", it.plan.Limits.SubscriptionLimit())
	}
	if len(added) > 0 {
		it.do(addRoutes, func(ctx context.Context) error { return it.createGroups(ctx, added...) })
	}
}

// normalizeSubscription turns a RedrivePolicy into a dead_letter_queue. Its ARN may come from another project.
func (it *item) normalizeSubscription(d Subscription) Subscription {
	switch arn := snstopic.Subscription(d.Attributes).DeadLetterARN(); {
	case d.Attributes[snstopic.RedrivePolicy] == "":
	case d.DeadLetterQueue != "":
		it.reject("subscription %.80q: set either RedrivePolicy or dead_letter_queue", d.label())
	case nameInARN(arn) == "":
		it.reject("subscription %.80q: RedrivePolicy: deadLetterTargetArn must be the ARN of a queue", d.label())
	default:
		d.DeadLetterQueue = nameInARN(arn)
	}
	return d
}

// checkSubscriber reports whether the topic can deliver to a queue. As in SNS, the queue need not exist.
func (it *item) checkSubscriber(name string) bool {
	switch q := it.plan.queues[name]; {
	case !snstopic.ValidQueueName(name):
		it.reject("%.80q is not a valid queue name", name)
		return false
	case q == nil:
		it.warn("queue %q is neither in the file nor in the project, and gets no messages until it exists", name)
	case !canSubscribe(q, it.queue):
		it.reject("a standard topic cannot deliver to the FIFO queue %q", name)
		return false
	}
	return true
}

func canSubscribe(q, topic *queueState) bool {
	return q.Mode != domain.FIFO || topic.Mode == domain.FIFO
}

func (it *item) topicARN() snstopic.ARN {
	return snstopic.ARN{Region: snstopic.TopicOf(it.queue.NewQueue).Region, Account: it.plan.Accounts.Of(it.plan.ID), Topic: it.Name}
}

func (it *item) queueSubscriber(d Subscription) *domain.GroupTarget {
	arn := it.topicARN()
	return &domain.GroupTarget{Queue: d.destination(d.Name), SNS: snstopic.NewSubscription(arn, d.arnOf(d.Name, arn), policy.RootARN(arn.Account), it.baseURL())}
}

func (d Subscription) destination(queue string) domain.Destination {
	return domain.Destination{Name: queue, ByName: true, Project: d.project}
}

func (d Subscription) arnOf(queue string, topic snstopic.ARN) string {
	if d.project != "" {
		topic.Account, queue = d.destination(queue).Shared()
	}
	return sqsqueue.ARN(topic.Region, topic.Account, queue)
}

// addSubscription applies a definition to a new target, and adds its group to the planned topic.
func (it *item) addSubscription(d Subscription, target *domain.GroupTarget) *domain.Group {
	field, g := "subscription "+d.label(), &domain.Group{Name: d.groupName(), Routing: domain.Routing{Target: target}}
	it.check(field, d.applyTo(target, it.topicARN()))
	it.checkSubscriptionHop(d, d.Name, d.DeadLetterQueue)
	it.note("subscribe %s", d.endpoint())
	for _, name := range snstopic.Subscription(target.SNS).Differences(nil) {
		changes(it, "subscription "+d.endpoint()+": "+name, "", target.SNS[name])
	}
	it.checkDelivery(field, d.Delivery, g.Routing.Delivery)
	d.Delivery.applyTo(&g.Routing)
	it.routes[g.Name], it.queue.groups = g.Routing, append(it.queue.groups, g)
	return g
}

// checkSubscriptionHop checks the queues to which a subscription starts to deliver.
func (it *item) checkSubscriptionHop(d Subscription, queues ...string) {
	for _, name := range queues {
		if it.plan.queues[name] != nil {
			it.checkHop("subscription "+d.label(), func(h domain.Hops) error { return h.CheckDestination(name) })
		}
	}
}

func (it *item) updateSubscription(g *domain.Group, d Subscription) {
	arn, old, next := it.topicARN(), snstopic.SubscriptionOf(g.Routing), *g.Routing.Target
	if !it.check("subscription "+d.label(), d.applyTo(&next, arn)) {
		return
	}
	changed := old.Differences(next.SNS)
	for _, name := range changed {
		changes(it, "subscription "+d.endpoint()+": "+name, old[name], next.SNS[name])
	}
	newPolicy := it.checkDelivery("subscription "+d.label(), d.Delivery, g.Routing.Delivery)
	q := it.plan.queues[d.Name]
	rebind := !next.Queue.ByName && q != nil && q.Ref.Queue != next.Queue.ID
	if rebind {
		it.note("subscribe the recreated queue %s", d.Name)
		it.checkSubscriptionHop(d, d.Name)
		next.Queue = domain.Destination{Name: d.Name, ByName: true}
	} else if len(changed) == 0 && !newPolicy {
		return
	}
	if next.DeadLetter != g.Routing.Target.DeadLetter {
		it.checkSubscriptionHop(d, d.DeadLetterQueue)
	}
	planned := domain.Routing{Filter: g.Routing.Filter, Target: &next, Delivery: g.Routing.Delivery}
	d.Delivery.applyTo(&planned)
	it.routes[g.Name] = planned
	it.do(linkQueues, func(ctx context.Context) error {
		_, err := it.plan.Broker.UpdateGroup(ctx, g.Ref, func(r *domain.Routing) error {
			if rebind {
				r.Target.Queue = domain.Destination{Name: d.Name, ByName: true}
			}
			d.Delivery.applyTo(r)
			return d.applyTo(r.Target, arn)
		})
		return err
	})
}

// applyTo sets the attributes and the dead-letter queue of a subscription's target.
func (d Subscription) applyTo(target *domain.GroupTarget, topic snstopic.ARN) error {
	set := make(map[string]string)
	maps.Copy(set, d.Attributes)
	delete(set, snstopic.RedrivePolicy)
	if d.DeadLetterQueue != "" && d.DeadLetterQueue != target.DeadLetter.Name {
		set[snstopic.RedrivePolicy] = snstopic.RedrivePolicyTo(d.arnOf(d.DeadLetterQueue, topic))
	}
	return snstopic.Configure(target, set, func(string) (domain.Destination, error) {
		return d.destination(d.DeadLetterQueue), nil
	})
}

// label names a subscription in errors and warnings. Of a URL it has only the host, because the rest may be secret.
func (d Subscription) label() string {
	if d.URL == "" {
		return d.Name
	}
	return cmp.Or((&domain.HTTPTarget{URL: d.URL}).Origin(), "with an invalid url")
}

// endpoint names a subscription in a plan.
func (d Subscription) endpoint() string {
	if d.URL == "" {
		return d.Name
	}
	return visibleURL(d.URL, "")
}

func (d Subscription) groupName() string {
	if d.URL == "" {
		return snstopic.GroupName(d.Name)
	}
	return cmp.Or(d.group, snstopic.HTTPGroupName(d.URL))
}

func (it *item) baseURL() string { return cmp.Or(it.plan.PublicURL, it.plan.BaseURL, it.plan.LocalURL) }

// addHTTPSubscription plans a new subscription of a URL. It starts pending, and its endpoint gets a confirmation request.
func (it *item) addHTTPSubscription(d Subscription) {
	p, q, field, arn := it.plan, it.queue, "subscription "+d.label(), it.topicARN()
	target, err := snstopic.NewHTTPTarget(arn, d.URL, policy.RootARN(arn.Account), it.baseURL(), time.Now())
	if !it.check(field, err) || !it.check(field, p.Broker.CheckHTTPTarget(nil, target)) {
		return
	}
	g := it.addSubscription(d, target)
	wanted := domain.NewGroup{Name: g.Name, Owner: p.owner, Routing: g.Routing}
	it.do(addRoutes, func(ctx context.Context) error {
		created, err := p.Service.AddSubscription(ctx, q.Ref, wanted)
		g.Ref = created.Ref
		return err
	})
}

// followConfirmation warns about a pending subscription, and plans a new confirmation request for one that has expired.
func (it *item) followConfirmation(g *domain.Group, d Subscription) {
	p, stored := it.plan, snstopic.SubscriptionOf(g.Routing)
	if !stored.Pending() {
		return
	}
	if !stored.Expired(time.Now()) {
		it.warn("subscription %s is pending confirmation; to send another request, delete its group %s and apply again", d.label(), g.Name)
		return
	}
	it.note("ask %s again to confirm its expired subscription", d.label())
	it.do(addRoutes, func(ctx context.Context) error {
		_, err := p.Service.RenewSubscription(ctx, *g, it.baseURL(), func(*domain.Routing) error { return nil })
		return err
	})
}
