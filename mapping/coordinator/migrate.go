package coordinator

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"dms/mapping/domain"
	"dms/mapping/migrate/legacy"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

// The migration of consumer groups from version 0.1.0. It begins when no node of that version is running any more.

// migrateQueues starts a coordinator for each queue, which migrates its groups.
func (s *Manager) migrateQueues(ctx context.Context) error {
	names, err := s.Names(ctx, schema.QueuePrefixSubject)
	if err != nil {
		return err
	}
	migrated, err := legacy.IsMigrated(ctx, s.Project)
	if err != nil {
		return err
	}
	if migrated || len(names) == 0 { // queues that are created from now on need no migration
		s.migrated.Store(true)
		return nil
	}
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] }) // spreads them over the nodes
	for _, name := range names {
		id, ok := schema.ParseStreamName(name)
		if !ok {
			continue
		}
		q, err := s.Queue(ctx, id)
		if err == nil {
			_, err = Call(ctx, s, q, methodConfirmDelivery, nil) // a no-op that returns once the coordinator is open
		}
		if err != nil && !store.Has(err, errcode.QueueNotFound) && !store.Unreadable(err) {
			return err
		}
	}
	if err := legacy.DeleteDelayConsumer(ctx, s.Project); err != nil {
		return err
	}
	return s.RecordMigrated(ctx)
}

// RecordMigrated records that all groups of the project have been migrated.
func (s *Manager) RecordMigrated(ctx context.Context) error {
	err := legacy.MarkMigrated(ctx, s.Project)
	s.migrated.Store(err == nil)
	return err
}

// migrateGroups imports the queue's groups that are not in the journal, and deletes their old state once the journal has them. It
// runs while the coordinator opens, before requests can reach it.
func (h *Coordinator) migrateGroups(ctx context.Context, r *schema.Record) error {
	for _, g := range r.Groups {
		for _, kind := range []domain.Kind{domain.Live, domain.Dead, domain.Redriven} {
			v := h.group(g.ID).buffer(kind)
			if v.Started() {
				continue
			}
			state, found, err := legacy.ReadState(ctx, h.s.Project, h.Q, g, kind)
			if err != nil {
				return fmt.Errorf("take over group %s: %w", g.ID, err)
			}
			if found {
				v.Migrate(time.Now().UnixMilli(), state)
				h.changed[v.name] = v.State
			}
		}
	}
	written := make(chan error, 1)
	h.locked(func() { h.whenJournaled(func(err error) { written <- err }) })
	if err := <-written; err != nil {
		return err
	}
	if err := legacy.DeleteState(ctx, h.s.Project, h.Q.Ref.Queue); err != nil { // the state is never read again, and is deleted with the queue
		h.s.Log.LogAttrs(ctx, slog.LevelWarn, "failed to delete legacy consumer-group state after migration", slog.String("queue", string(h.Q.Ref.Queue)), store.ErrAttr(err))
	}
	return nil
}
