package definitions

import (
	"context"

	"dms/mapping/domain"
)

// The broker names the group of SQS clients sqsGroupName, or sqsGroupFallback if that is taken.
const (
	sqsGroupName     = "sqs"
	sqsGroupFallback = "sqs-clients"
)

// addGroups plans the consumer groups that a queue lacks.
func (it *item) addGroups(w wantedQueue) {
	p, q := it.plan, it.queue
	limit := max(len(q.groups)-q.targets(), p.Limits.GroupsPerQueue)
	targetLimit := max(q.targets(), p.Limits.SubscriptionLimit())
	var names []string
	var routed []Group
	seen := make(map[string]bool)
	for _, d := range w.Groups {
		switch {
		case len(names) > limit, len(routed) > limit+targetLimit: // rejected below
		case !it.check("group "+d.Name, domain.ValidateGroupName(d.Name)):
		case seen[d.Name]:
			it.reject("group %s is given twice", d.Name)
		case d.Filter != nil || d.Target != nil || d.Delivery != nil:
			routed = append(routed, d)
		case d.Name == w.SQSGroupName, d.Name == sqsGroupName && w.isSQS() && w.SQSGroup == nil && w.SQSGroupName == "": // the group of SQS clients
		case q.group(d.Name) == nil:
			names = append(names, it.newGroup(d.Name).Name)
		}
		seen[d.Name] = true
	}
	if len(names) > 0 {
		it.do(putQueues, func(ctx context.Context) error {
			created, err := p.Broker.CreateGroups(ctx, q.Ref, names)
			for _, g := range created {
				q.group(g.Name).Ref = g.Ref
			}
			return err
		})
	}
	if q.sqsGroup == nil && valueOr(w.SQSGroup, w.isSQS() || w.SQSGroupName != "") {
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
