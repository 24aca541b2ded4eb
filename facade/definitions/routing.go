package definitions

import (
	"context"
	"errors"

	"dms/facade/api"
	"dms/mapping/domain"
)

// Target describes the queue or URL to which a consumer group delivers its messages.
type Target struct {
	Name string `json:"queue,omitempty"`

	URL         string              `json:"url,omitempty"`
	Secret      domain.TargetSecret `json:"secret,omitempty"`
	Timeout     *int                `json:"timeout,omitempty"`
	MaxAttempts *int                `json:"max_attempts,omitempty"`
	Raw         *bool               `json:"raw,omitempty"`

	// An empty Authorization is an error, because an unset variable of a template must not remove the value.
	Authorization       *domain.TargetSecret `json:"authorization,omitempty"`
	RemoveAuthorization bool                 `json:"remove_authorization,omitempty"`
}

// targets counts the groups that have a target, including subscriptions.
func (q *queueState) targets() (n int) {
	for _, g := range q.groups {
		if g.Routing.Target != nil {
			n++
		}
	}
	return n
}

func describeGroup(g *domain.Group) Group {
	d := Group{Name: g.Name, Filter: api.UnlessZero(g.Routing.Filter), Delivery: describeDelivery(g.Routing.Delivery)}
	if t := g.Routing.Target; t != nil {
		if d.Target = (&Target{Name: t.Queue.Name}); t.IsHTTP() {
			d.Target = describeHTTP(t.HTTP)
		}
	}
	return d
}

// routeGroup plans a group's filter, target and policy. A new group gets them at creation, so it never delivers without them.
func (it *item) routeGroup(d Group) {
	p, q := it.plan, it.queue
	g := q.group(d.Name)
	if g == nil {
		if g = it.newGroup(d.Name); d.Target != nil {
			g.Routing.Target = &domain.GroupTarget{}
		}
	} else if d.Target != nil && g.Routing.Target == nil {
		it.keeps("group "+d.Name, "without a target", immutable)
		return
	} else if g.Routing.Target.IsSubscription() {
		it.reject("group %s is a subscription: define it under subscriptions", d.Name)
		return
	} else if t := g.Routing.Target; d.Target != nil && (t.IsHTTP() && d.Target.Name != "" || !t.IsHTTP() && d.Target.URL != "") {
		it.keeps("group "+d.Name, "with another kind of target", immutable)
		return
	}
	p.references = append(p.references, func() {
		if !it.checkRouting(d, g) {
			return
		}
		it.routes[d.Name] = p.mergeRouting(d, g.Routing)
		if g.Ref.Group != "" || g == q.sqsGroup { // an earlier phase creates the latter
			it.do(linkQueues, func(ctx context.Context) error {
				_, err := p.Broker.UpdateGroup(ctx, domain.GroupRef{QueueRef: q.Ref, Group: g.Ref.Group}, func(r *domain.Routing) error {
					*r = p.mergeRouting(d, *r)
					return nil
				})
				return err
			})
			return
		}
		it.do(addRoutes, func(ctx context.Context) error {
			return it.createGroups(ctx, domain.NewGroup{Name: d.Name, Owner: p.owner, Routing: p.mergeRouting(d, g.Routing)})
		})
	})
}

// checkRouting validates a filter, a target and a policy, and reports whether the group must be written.
func (it *item) checkRouting(d Group, g *domain.Group) (changed bool) {
	p, q, field := it.plan, it.queue, "group "+d.Name
	changed = it.checkDelivery(field, d.Delivery, g.Routing.Delivery) || g.Ref.Group == ""
	if d.Filter != nil && changes(it, field+": filter", g.Routing.Filter, *d.Filter) {
		err, known := p.filters[*d.Filter]
		if !known {
			if err = p.Broker.CheckRouting(g.Ref, q.Mode, domain.Routing{Filter: *d.Filter}); err != nil {
				err = errors.New(reason(err)) // which holds less memory
			}
			p.filters[*d.Filter] = err
		}
		changed = it.check(field, err)
	}
	if d.Target == nil {
		return changed
	}
	if d.Target.hasHTTPFields() || g.Routing.Target.IsHTTP() {
		return it.checkHTTPTarget(field, d.Target, g) || changed
	}
	old, to := g.Routing.Target, p.queues[d.Target.Name]
	switch {
	case to == nil:
		it.reject("%s: target queue %q is neither in the file nor in the project", field, d.Target.Name)
		return false
	case to.Ref.Queue != "" && to.Ref.Queue == old.Queue.ID:
	case to == q || to.IsTopic():
		it.reject("%s: the target must be another queue", field)
	default:
		it.checkHop(field, func(h domain.Hops) error {
			if err := h.CheckDestination(to.Name); err != nil || g.Ref.Group != "" {
				return err
			}
			return h.CheckSource(q.Name)
		})
		if old.Queue.Name == "" || !changes(it, field+": target", old.Queue.Name, to.Name) { // the queue may have been recreated
			it.note("forward %s to %s", d.Name, to.Name)
		}
		changed = true
	}
	return changed
}

// checkRoutingSize rejects a queue whose filters and targets would exceed their total size limit.
func (it *item) checkRoutingSize() {
	if len(it.routes) == 0 {
		return
	}
	groups := make([]domain.NewGroup, len(it.queue.groups))
	for i, g := range it.queue.groups {
		groups[i] = domain.NewGroup{Name: g.Name, Routing: plannedRouting(g, it.routes)}
	}
	if err := it.plan.Broker.CheckRoutingSize(groups); err != nil {
		it.reject("%s", reason(err))
	}
}

// mergeRouting applies a definition. The target has no ID until its queue has been created.
func (p *plan) mergeRouting(d Group, r domain.Routing) domain.Routing {
	d.Delivery.applyTo(&r)
	if r.Filter = api.ValueOr(d.Filter, r.Filter); d.Target != nil {
		t := *r.Target
		if to := p.queues[d.Target.Name]; to != nil {
			t.Queue = domain.Destination{ID: to.Ref.Queue, Name: d.Target.Name}
		} else {
			t.HTTP = d.Target.mergeHTTP(t.HTTP)
		}
		r.Target = &t
	}
	return r
}

// nameOf returns the name of the queue that a destination means, or "" if that queue was deleted.
func (s state) nameOf(d domain.Destination) string {
	if q := s.queues[d.Name]; d.ByName || q != nil && q.Ref.Queue == d.ID {
		return d.Name
	}
	return ""
}

// flowOf describes a queue whose groups have been read. planned overrides the routing of groups by their name.
func (s state) flowOf(q *queueState, planned map[string]domain.Routing) domain.Flow {
	flow := domain.Flow{DeadLetterQueue: q.deadLetterQueue}
	for _, g := range q.groups {
		flow.AddRouting(plannedRouting(g, planned), s.nameOf)
	}
	return flow
}

func plannedRouting(g *domain.Group, planned map[string]domain.Routing) domain.Routing {
	if routing, ok := planned[g.Name]; ok {
		return routing
	}
	return g.Routing
}

// checkHop checks a new link once all links are planned, so that the order in the file does not matter.
func (it *item) checkHop(field string, check func(domain.Hops) error) {
	line := it.line
	it.plan.hopChecks = append(it.plan.hopChecks, func(hops domain.Hops) {
		if err := check(hops); err != nil {
			it.plan.add(line, "%s: %s: %s", it, field, reason(err))
		}
	})
}

// checkHops runs those checks against the project as the file would leave it.
func (p *plan) checkHops(ctx context.Context) error {
	if len(p.hopChecks) == 0 {
		return nil
	}
	flows, err := p.Broker.Flows(ctx, p.ID)
	if err != nil {
		return err
	}
	for _, it := range p.items {
		if it.queue != nil {
			flows[it.queue.Name] = p.flowOf(it.queue, it.routes)
		}
	}
	hops := flows.Hops()
	for _, check := range p.hopChecks {
		check(hops)
	}
	p.hopChecks = nil
	return nil
}
