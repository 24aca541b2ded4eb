package definitions

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"dms/facade/sns"
	"dms/mapping/domain"
)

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

func (d Subscription) subscriber() string {
	if d.URL == "" {
		return fmt.Sprintf("queue %q", d.Name)
	}
	return d.label()
}

func (d Subscription) groupName() string {
	if d.URL == "" {
		return sns.GroupName(d.Name)
	}
	return sns.HTTPGroupName(d.URL)
}

func (it *item) baseURL() string { return cmp.Or(it.plan.PublicURL, it.plan.BaseURL) }

// addHTTPSubscription plans a new subscription of a URL. It starts pending, and its endpoint gets a confirmation request.
func (it *item) addHTTPSubscription(d Subscription) {
	p, q, field, arn := it.plan, it.queue, "subscription "+d.label(), it.topicARN()
	if p.Confirmations == nil {
		it.reject("%s: subscriptions over HTTP are not enabled on this service", field)
		return
	}
	target, err := sns.NewHTTPTarget(arn, d.URL, rootPrincipal(arn), it.baseURL(), time.Now())
	if !it.check(field, err) || !it.check(field, p.Broker.CheckHTTPTarget(nil, target)) {
		return
	}
	g := it.addSubscription(d, target)
	wanted := []domain.NewGroup{{Name: g.Name, Routing: g.Routing}}
	it.do(addRoutes, func(ctx context.Context) error {
		created, err := p.Confirmations.Subscribe(p.ID, func() (domain.Group, error) {
			groups, err := p.Broker.CreateGroupsAt(ctx, q.Ref, wanted)
			if err != nil {
				return domain.Group{}, err
			}
			return groups[0], nil
		})
		g.Ref = created.Ref
		return err
	})
}

// followConfirmation warns about a pending subscription, and plans a new confirmation request for one that has expired.
func (it *item) followConfirmation(g *domain.Group, d Subscription) {
	p, stored := it.plan, sns.SubscriptionOf(g.Routing)
	if !stored.Pending() || p.Confirmations == nil {
		return
	}
	if !stored.Expired(time.Now()) {
		it.warn("subscription %s is pending confirmation; to send another request, delete its group %s and apply again", d.label(), g.Name)
		return
	}
	it.note("ask %s again to confirm its expired subscription", d.label())
	it.do(addRoutes, func(ctx context.Context) error {
		_, err := p.Confirmations.Subscribe(p.ID, func() (domain.Group, error) {
			return p.Broker.UpdateGroup(ctx, g.Ref, func(r *domain.Routing) error {
				if s := sns.SubscriptionOf(*r); s.Pending() {
					r.Target.SNS = s.Renewed(it.baseURL(), time.Now())
				}
				return nil
			})
		})
		return err
	})
}
