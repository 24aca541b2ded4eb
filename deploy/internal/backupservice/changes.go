package backupservice

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"dms/mapping"
	"dms/mapping/control"
	"dms/tenancy"
	"dms/tenancy/streams"
)

func (b Service) BackupChanges(ctx context.Context, id tenancy.ProjectID, base mapping.BackupBase, take mapping.TakeMessages) (mapping.BackupChanges, error) {
	return b.Broker.BackupChanges(ctx, id, base, take)
}

func (b Service) KnownProjects() (all []tenancy.ProjectID) {
	for _, p := range b.Projects.Known() {
		all = append(all, p.ID)
	}
	return all
}

func (b Service) NoteBackups(ctx context.Context, asOf map[tenancy.ProjectID]time.Time) error {
	return b.Ages.note(ctx, asOf)
}

// instanceKey is the control record with the cluster's random ID. Backups do not contain it.
const instanceKey = "instance"

// Instance returns the ID of this cluster, and creates it on first use. The ID in the keys directory cannot serve: a second site and
// a recreated cluster have the same keys.
func (b Service) Instance(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, streams.HoldFor)
	defer cancel()
	for {
		r, err := b.Control.Get(ctx, instanceKey)
		if err != nil || r.Revision > 0 {
			return string(r.Value), err
		}
		if _, err := b.Control.Put(ctx, instanceKey, []byte(rand.Text()), 0); err != nil && !errors.Is(err, control.ErrConflict) {
			return "", err
		}
	}
}
