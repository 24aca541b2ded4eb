package definitions

import (
	"context"
	"fmt"
	"time"

	"dms/facade/api"
	"dms/mapping/domain"
)

// The broker names the group of SQS clients sqsGroupName, or sqsGroupFallback if that is taken.
const (
	sqsGroupName     = "sqs"
	sqsGroupFallback = "sqs-clients"
)

func (it *item) addGroups(w wantedQueue) {
	p, q := it.plan, it.queue
	limit := max(len(q.groups)-q.targets(), p.Limits.GroupsPerQueue)
	targetLimit := max(q.targets(), p.Limits.SubscriptionLimit())
	var plain []domain.NewGroup
	var routed []Group
	seen := make(map[string]bool)
	for _, d := range w.Groups {
		switch {
		case len(plain) > limit, len(routed) > limit+targetLimit: // rejected below
		case !it.check("group "+d.Name, domain.ValidateGroupName(d.Name)):
		case seen[d.Name]:
			it.reject("group %s is given twice", d.Name)
		case d.Filter != nil || d.Target != nil || d.Delivery != nil:
			routed = append(routed, d)
		case d.Name == w.SQSGroupName, d.Name == sqsGroupName && w.isSQS() && w.SQSGroup == nil && w.SQSGroupName == "": // the group of SQS clients
		case q.group(d.Name) == nil:
			plain = append(plain, domain.NewGroup{Name: it.newGroup(d.Name).Name, Owner: p.owner})
		}
		seen[d.Name] = true
	}
	if len(plain) > 0 {
		it.do(putQueues, func(ctx context.Context) error { return it.createGroups(ctx, plain...) })
	}
	if q.sqsGroup == nil && api.ValueOr(w.SQSGroup, w.isSQS() || w.SQSGroupName != "") {
		it.addSQSGroup(w.SQSGroupName)
	}
	for _, d := range routed {
		it.routeGroup(d)
	}
	if q.targets() > targetLimit {
		it.reject("too many groups with a target: the limit is %d; ask the operator to raise it", p.Limits.SubscriptionLimit())
	}
	if len(q.groups)-q.targets() > limit {
		it.reject("too many consumer groups: the limit is %d, including the group of SQS clients; ask the operator to raise it", p.Limits.GroupsPerQueue)
	}
}

// createGroups gives planned groups their IDs.
func (it *item) createGroups(ctx context.Context, all ...domain.NewGroup) error {
	created, err := it.plan.Broker.CreateGroupsAt(ctx, it.queue.Ref, all)
	for _, g := range created {
		it.queue.group(g.Name).Ref = g.Ref
	}
	return err
}

func (it *item) newGroup(name string) *domain.Group {
	g := &domain.Group{Name: name}
	it.queue.groups = append(it.queue.groups, g)
	it.note("add group %s", name)
	return g
}

func (it *item) addSQSGroup(wanted string) {
	q, names := it.queue, []string{sqsGroupName, sqsGroupFallback}
	if wanted != "" {
		names = []string{wanted}
	}
	for _, name := range names {
		if q.group(name) == nil {
			q.sqsGroup = it.newGroup(name)
			it.do(putQueues, func(ctx context.Context) (err error) {
				q.sqsGroup.Ref.Group, err = it.plan.Broker.CreateSQSGroupNamed(ctx, q.Ref, names...)
				return err
			})
			return
		}
	}
	it.reject("SQS clients need one of the group names %q, which other groups have", names)
}

// Delivery describes a delivery policy. It replaces the whole policy, but an omitted Paused keeps its value, so that a routine
// deployment does not resume a group that an operator has paused.
type Delivery api.DeliveryPolicy

// describeDelivery returns nil for a group without a policy.
func describeDelivery(p domain.DeliveryPolicy) *Delivery {
	d := (*Delivery)(api.DeliveryPolicyOf(p))
	if d != nil && !p.Paused {
		d.Paused = nil
	}
	return d
}

// replace returns the policy that results from d, which can be nil.
func (d *Delivery) replace(old domain.DeliveryPolicy) (p domain.DeliveryPolicy, err error) {
	if d == nil {
		return old, nil
	}
	p = domain.DeliveryPolicy{Paused: api.ValueOr(d.Paused, old.Paused), Rate: d.Rate, MaxInFlight: d.MaxInFlight}
	if p.Retry, err = d.Retry.Backoff(); err != nil {
		return old, err
	}
	return p, p.Validate()
}

// applyTo is replace for a definition that checkDelivery has accepted.
func (d *Delivery) applyTo(r *domain.Routing) { r.Delivery, _ = d.replace(r.Delivery) }

// checkDelivery validates a policy, and reports whether it changes the group.
func (it *item) checkDelivery(field string, d *Delivery, old domain.DeliveryPolicy) bool {
	next, err := d.replace(old)
	if !it.check(field, err) {
		return false
	}
	changes(it, field+": delivery.paused", old.Paused, next.Paused)
	changes(it, field+": delivery.rate", limitText(old.Rate), limitText(next.Rate))
	changes(it, field+": delivery.max_in_flight", limitText(old.MaxInFlight), limitText(next.MaxInFlight))
	changes(it, field+": delivery.retry", retryText(old.Retry), retryText(next.Retry))
	return old != next
}

func limitText[T int | float64](limit T) string {
	if limit == 0 {
		return "unlimited"
	}
	return fmt.Sprint(limit)
}

func retryText(b domain.Backoff) string {
	if b == (domain.Backoff{}) {
		return "off"
	}
	return fmt.Sprintf("%d to %d s", b.Min/time.Second, b.Max/time.Second)
}
