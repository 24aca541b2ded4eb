package deploy

import (
	"context"
	"errors"

	"dms/monitor/webhook"
	"dms/tenancy"
)

// newPusher returns the HTTP client of targets and SNS subscriptions.
func (n *Node) newPusher() (*webhook.Pusher, error) {
	allowed, err := n.config.Targets.Allowed()
	if err != nil {
		return nil, err
	}
	return webhook.NewPusher(webhook.PushOptions{Allowed: allowed}), nil
}

// mayPush reports whether a project can have HTTP targets or subscriptions. Bulk sends alone set only Delivery.
func mayPush(p tenancy.Project) bool { return p.PubSub && p.Delivery }

// resealTargets seals the secrets of all HTTP targets with the newest key.
func (n *Node) resealTargets(ctx context.Context) (err error) {
	for _, p := range n.tenants.registry.All() {
		if mayPush(p) {
			err = errors.Join(err, n.broker.ResealTargets(ctx, p.ID))
		}
	}
	return err
}
