package node

import (
	"context"
	"errors"
	"log/slog"

	"dms/mapping"
	"dms/monitor/leader"
	"dms/tenancy"
	"dms/tenancy/base/panics"
)

// watchKeyRotation re-encrypts all stored secrets once the nodes agree on a new key.
func watchKeyRotation(s *sequence, c *core, alarms *leader.Rules) error {
	reseal := func(ctx context.Context) error {
		err := errors.Join(c.tenants.keystore.Reseal(ctx), alarms.Reseal(ctx))
		for _, p := range c.tenants.registry.All() {
			if p.PubSub {
				err = errors.Join(err, resealTargets(ctx, c.log, c.queues.broker, p.ID))
			}
		}
		return errors.Join(err, c.queues.snsKeys.Rotate(ctx))
	}
	return s.serve("sealing keys", func() (func(), error) { return c.rotation.Start(c.config, reseal) })
}

// resealTargets turns a panic into an error, so that one project's data cannot stop the node.
func resealTargets(ctx context.Context, log *slog.Logger, broker *mapping.Broker, id tenancy.ProjectID) (err error) {
	defer panics.Recover(log.With("project", string(id)), "key rotation", &err)
	return broker.ResealTargets(ctx, id)
}
