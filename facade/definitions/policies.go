package definitions

import (
	"slices"

	"dms/mapping/domain"
	"dms/mapping/policy"
)

// acceptPolicy validates the access policy that the file sets. next holds the planned stored attributes. Unless the policy changes, it
// is not set again, and its grants stay as they are.
func (it *item) acceptPolicy(field string, next map[string]string, changes bool) {
	p, q := it.plan, it.queue
	old := q.SQS
	if it.Action == Create {
		old = nil
	}
	if it.check(field, p.Service.AcceptPolicy(p.ctx, domain.QueueRef{Project: p.ID}, q.Name, old, next)) {
		if !changes && old != nil {
			next = old
		}
		for _, warning := range p.Service.PolicyWarnings(p.ID, q.Name, next) {
			it.warn("%s", warning)
		}
		if changes && it.Action != Create {
			it.noteSuspensions(next)
		}
	}
}

// noteSuspensions lists the subscriptions that the policy among the planned stored attributes suspends or resumes.
func (it *item) noteSuspensions(next map[string]string) {
	p, q := it.plan, it.queue
	all, err := p.Service.SubscriptionChanges(p.ctx, p.Call, q.Queue, q.SQS, next)
	if err != nil {
		it.warn("the subscriptions that its policy affects cannot be listed: %s", reason(err))
	}
	for _, change := range all {
		it.note("%s", change)
	}
}

// exempt plans steps that do not count as changing the attributes of the queue or topic.
func (it *item) exempt(plan func()) {
	updates := it.updates
	plan()
	it.updates = updates
}

// changeAttributes plans the change of the named attributes. A manager may always replace the access policy.
func (it *item) changeAttributes(names []string, plan func()) {
	if slices.Equal(names, []string{"Policy"}) {
		it.exempt(plan)
	} else {
		plan()
	}
}

// enforcePolicies rejects the file if the present policy of a queue or topic denies one of its changes.
func (p *plan) enforcePolicies() error {
	for _, it := range p.items {
		if p.Call == nil || p.forViewer() || it.queue == nil || it.Action == Create {
			continue
		}
		actions := it.needs
		if it.updates {
			actions = append(actions, policy.Update)
		}
		for name := range it.routes {
			if g := it.queue.group(name); g != nil && g.Ref.Group != "" { // it exists already
				actions = append(actions, policy.Action{Topic: "SetSubscriptionAttributes"})
				break
			}
		}
		if err := p.Call.Enforce(it.queue.Ref.Queue, actions...); err != nil {
			return err
		}
		for _, r := range it.routes {
			if r.Filter == "" && r.Target == nil {
				continue
			}
			if err := p.Call.EnforceRouting(it.queue.Ref.Queue, r.Target); err != nil {
				return err
			}
		}
	}
	return nil
}
