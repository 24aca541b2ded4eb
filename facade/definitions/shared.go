package definitions

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dms/facade/service"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
)

// This file plans subscriptions across projects: from a topic to a queue's ARN, and from a queue to a topic's ARN.

// resolveSubscribers replaces the ARNs of queues with the names that their destinations have.
func (it *item) resolveSubscribers(ctx context.Context, all []Subscription) []Subscription {
	all = slices.Clone(all) // aliases can share a list
	for i := range all {
		d := &all[i]
		account := sqsqueue.AccountOfARN(d.Name)
		name, isARN := sqsqueue.QueueOfARN(account, d.Name)
		if !isARN || !snstopic.ValidQueueName(name) {
			continue
		}
		dead, deadIsARN := sqsqueue.QueueOfARN(account, d.DeadLetterQueue)
		if account == it.plan.Accounts.Of(it.plan.ID) {
			if d.Name = name; deadIsARN {
				d.DeadLetterQueue = dead
			}
			continue
		}
		to, err := it.plan.Service.SharedQueue(ctx, "queue", account, name)
		it.check("subscription "+name, err)
		switch d.Name, d.project = to.Name, to.Project; {
		case deadIsARN && snstopic.ValidQueueName(dead):
			d.DeadLetterQueue = domain.SharedDestination(to.Project, account, dead).Name
		case d.DeadLetterQueue != "" || d.Attributes[snstopic.RedrivePolicy] != "":
			it.reject("subscription %s: dead_letter_queue must be the ARN of a queue in account %s", name, account)
		}
	}
	return all
}

// SharedTopic describes the subscription of a queue to a topic of another project.
type SharedTopic struct {
	position
	Name            string              `json:"topic"` // an ARN
	DeadLetterQueue string              `json:"dead_letter_queue,omitempty"`
	Attributes      sqsqueue.Attributes `json:"attributes,omitempty"`
}

func (f *File) sharedTopicsOf(q *queueState) (all []SharedTopic) {
	for _, t := range q.shared {
		if target := t.Group.Routing.Target; t.Unavailable {
			f.omit("queue %q: its subscription to %s, which is unavailable", q.Name, t.ARN)
		} else if target.Subscriber != "" { // otherwise the topic's export has it
			_, dead := target.DeadLetter.Shared()
			all = append(all, SharedTopic{Name: t.ARN.String(), DeadLetterQueue: dead, Attributes: settable(target.SNS)})
		}
	}
	return all
}

// sharedOwner returns the owner of a subscription in another project's topic. No file of that project can have such a name.
func (p *plan) sharedOwner() (prefix, owner string) {
	if prefix = p.Accounts.Of(p.ID) + ":"; p.owner != "" {
		owner = prefix + p.owner
	}
	return prefix, owner
}

// subscribeTo plans the subscriptions of a queue to other projects' topics.
func (it *item) subscribeTo(all []SharedTopic) {
	p, q, seen := it.plan, it.queue, make(map[string]bool)
	if len(all) > 0 && p.Call == nil || len(all) > domain.MaxSharedTopics {
		it.reject(`subscribes_to needs the credentials of "dms apply", and can have at most %d topics`, domain.MaxSharedTopics)
		return
	}
	for _, d := range all {
		arn, _, err := snstopic.ParseARN("topic", d.Name)
		if !it.check("subscribes_to", err) {
			continue
		}
		label, have := arn.Account+":"+arn.Topic, service.SharedTopic{}
		if i := slices.IndexFunc(q.shared, func(t service.SharedTopic) bool { return t.ARN.Account+":"+t.ARN.Topic == label }); i >= 0 {
			have = q.shared[i]
			q.shared = slices.Delete(q.shared, i, i+1)
		}
		switch {
		case seen[label]:
			it.reject("subscribes_to: topic %s is given twice", label)
		case have.Unavailable:
			it.reject("subscribes_to: topic %s is unavailable; try again later", label)
		default:
			it.subscribeToTopic(d, arn, "subscription to "+label, have)
		}
		seen[label] = true
	}
}

func (it *item) subscribeToTopic(d SharedTopic, arn snstopic.ARN, label string, have service.SharedTopic) {
	p, q, g := it.plan, it.queue, have.Group
	set, old := make(map[string]string), snstopic.SubscriptionOf(g.Routing)
	if maps.Copy(set, d.Attributes); d.DeadLetterQueue != "" {
		set[snstopic.RedrivePolicy] = snstopic.RedrivePolicyTo(sqsqueue.ARN(arn.Region, p.Accounts.Of(p.ID), d.DeadLetterQueue))
	}
	prefix, owner := p.sharedOwner()
	if old == nil {
		old = snstopic.NewSubscription(arn, sqsqueue.ARN(arn.Region, p.Accounts.Of(p.ID), q.Name), "", "")
		it.note("create the %s", label)
	} else if g.Routing.Target.Subscriber != "" {
		f := fields{it, string(g.Ref.Group), strings.TrimPrefix(g.Owner, prefix), label + ": "}
		if it.claim(label, &f.owner) {
			it.setOwner(g.Ref, owner)
		}
		maps.Copy(set, f.resetAttributes(old.Differences(nil), old, set))
	}
	next, err := old.With(set)
	if !it.check(label, err) {
		return
	}
	p.needed[nameInARN(next.DeadLetterARN())] = fmt.Sprintf("the %s of %q delivers to it", label, q.Name)
	changed := old.Differences(next)
	for _, name := range changed {
		changes(it, label+": "+name, old[name], next[name])
	}
	if g.Name != "" && len(changed) == 0 && !have.Revoked {
		return
	}
	if !p.forViewer() && !it.check(label, p.Service.CheckSharedTopic(p.Call, arn, q.Name)) {
		return
	}
	if have.Revoked {
		it.note("renew the %s", label)
	}
	it.do(addRoutes, func(context.Context) error { return p.Service.SubscribeQueue(p.Call, arn, q.Name, set, owner) })
}

// planUnsubscribes lists a queue's subscriptions to other projects' topics that the file does not name. One that stays keeps its queues.
func (p *plan) planUnsubscribes(q *queueState) {
	prefix, _ := p.sharedOwner()
	for _, t := range q.shared {
		g, target := t.Group, t.Group.Routing.Target
		e := &Extra{Kind: "subscription", Name: t.ARN.Account + ":" + t.ARN.Topic + "/" + q.Name, Action: Keep, id: string(g.Ref.Group), holder: g.Ref, pushes: true}
		if owner := strings.TrimPrefix(g.Owner, prefix); !t.Unavailable && target.Subscriber != "" && (q.named || p.owns(owner) || p.owns(q.Owner)) {
			e.Action, e.Drift = Delete, true
			e = p.addExtra(*e, owner)
			p.delete(e, q, deleteGroups, policy.Update, func(context.Context) error { return p.Service.UnsubscribeQueue(p.Call, t.ARN, q.Ref, q.Name) })
		}
		if e.Action == Keep {
			p.needed[q.Name] = fmt.Sprintf("its subscription to %s stays", t.ARN)
			if target != nil && target.DeadLetter.Name != "" {
				_, dead := target.DeadLetter.Shared()
				p.needed[dead] = fmt.Sprintf("subscription %q delivers to it", e.Name)
			}
		}
	}
}
