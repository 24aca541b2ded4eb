package migrate

import (
	"cmp"
	"context"
	"fmt"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/audit/trail"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

const streamsAtOnce = 8

// updateStreams gives each stream the settings that later releases have changed. An unavailable stream does not hold up the others.
func updateStreams(ctx context.Context, p *store.Project) error {
	names, err := p.Account.Names(ctx, ">")
	if err != nil {
		return err
	}
	var all panics.Group
	all.SetLimit(streamsAtOnce)
	for _, name := range names {
		all.Go(func() error {
			err := updateStream(ctx, p, name)
			if err == nil || jsclient.NoStream(err) || store.Has(err, errcode.QueueNotFound) {
				return nil
			}
			return fmt.Errorf("update stream %s: %w", name, err)
		})
	}
	return all.Wait()
}

func updateStream(ctx context.Context, p *store.Project, name string) error {
	info, err := p.Account.Info(ctx, name, nil)
	if err != nil {
		return err
	}
	outdated := modernize(&info.Config)
	if outdated {
		if err := p.Streams.UpdateStream(ctx, info.Config); err != nil {
			return err
		}
	}
	if name == schema.DeadStream && info.State.Msgs > 0 && info.Config.MaxAge < domain.MaxRetention {
		return retainDeadLetters(ctx, p)
	}
	id, isQueue := schema.ParseStreamName(name)
	if !isQueue || !outdated {
		return nil
	}
	// The update may have overwritten a concurrent change of the retention.
	q, err := p.Queue(ctx, id)
	if err != nil {
		return err
	}
	return p.Streams.ApplyRetention(ctx, q)
}

// retainDeadLetters keeps the dead letters that releases up to 0.7.0 have stored for as long as their queues require.
func retainDeadLetters(ctx context.Context, p *store.Project) error {
	all, err := p.Catalog.ListUncached(ctx)
	for _, q := range all {
		if q.Record != nil {
			q.Record.Attributes.Apply(&q.Queue)
		}
		err = cmp.Or(err, p.RetainExistingDeadLetters(ctx, q.Ref.Queue, q.Retention))
	}
	return err
}

// modernize reports whether it has changed the configuration.
func modernize(c *jetstream.StreamConfig) (changed bool) {
	switch c.Name {
	case schema.AuditStream:
		return trail.Modernize(c)
	case schema.CtlStream:
		changed, c.AllowAtomicPublish = !c.AllowAtomicPublish, true
	default:
		changed, c.MaxMsgSize = c.MaxMsgSize < schema.MaxStored, max(c.MaxMsgSize, schema.MaxStored)
	}
	return changed
}
