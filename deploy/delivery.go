package deploy

import (
	"context"

	"dms/deploy/engine"
	"dms/mapping/dms"
	"dms/tenancy"
)

// deliveryTopic is answered only by versions that read engine.FormatDelivery.
const deliveryTopic = "delivery"

func (n *Node) answerDelivery(context.Context) (stop, error) {
	return answerNodes(n, deliveryTopic, func(context.Context, struct{}) (struct{}, error) { return struct{}{}, nil })
}

// allowDelivery shuts out the versions that would ignore a delivery policy, and take an HTTP target for a missing queue.
func (n *Node) allowDelivery(ctx context.Context) error {
	if err := n.raiseFormat(ctx, engine.FormatDelivery, deliveryTopic); err != nil {
		return dms.Errorf(dms.Unavailable, "delivery policies and HTTP targets are not available yet: %v", err)
	}
	return nil
}

// allowDeliveryIn also marks the project, which gives its backups a format that those versions reject.
func (n *Node) allowDeliveryIn(ctx context.Context, id tenancy.ProjectID) error {
	if p, err := n.tenants.registry.Project(id); err == nil && p.PubSub && p.Delivery {
		return nil
	}
	if err := n.allowDelivery(ctx); err != nil {
		return err
	}
	_, err := n.tenants.registry.Change(ctx, id, func(p tenancy.Project) (tenancy.Project, error) {
		p.PubSub, p.Delivery = true, true
		return p, nil
	})
	return err
}
