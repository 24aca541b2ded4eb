package mapping

import (
	"context"

	"dms/mapping/backup"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/storage/jsclient"
)

// The types that describe a backup.
type (
	BackedUp      = backup.Stream
	CopiedStream  = backup.End
	ExactCopy     = backup.Exact
	BackupChanges = backup.Changes
)

// TakeMessages receives a stream's messages in order. With restart, it must first discard those that it has of that stream.
type TakeMessages func(stream string, restart bool, all []jsclient.Message) error

// BackupBase describes the copy of a project that the caller of BackupChanges already has.
type BackupBase struct {
	Streams map[string]CopiedStream `json:"streams,omitempty"`
	// Fingerprint is that of the call that completed the copy. It is empty if the copy has changed since.
	Fingerprint string `json:"fingerprint,omitempty"`
}

// Backup passes a project's data to take, and describes each stream. have is the caller's last sequence of each queue stream. The backup
// contains every message accepted before the call, unless it has been consumed, purged or expired.
func (b *Broker) Backup(ctx context.Context, id tenancy.ProjectID, have map[string]uint64, take TakeMessages) (all []BackedUp, err error) {
	err = b.withBackupRun(ctx, id, take, func(run *backup.Run) (err error) {
		all, err = run.Full(ctx, have)
		return err
	})
	return all, err
}

// BackupChanges is Backup for a caller that has an earlier copy. It continues each stream of the base that is still the same
// stream, and restarts the others. The caller discards the messages before each stream's First.
func (b *Broker) BackupChanges(ctx context.Context, id tenancy.ProjectID, base BackupBase, take TakeMessages) (changes BackupChanges, err error) {
	err = b.withBackupRun(ctx, id, take, func(run *backup.Run) (err error) {
		changes, err = run.Changes(ctx, base.Streams, base.Fingerprint)
		return err
	})
	return changes, err
}

func (b *Broker) withBackupRun(ctx context.Context, id tenancy.ProjectID, take TakeMessages, f func(*backup.Run) error) error {
	s, release, err := b.readingSession(ctx, id)
	if err != nil {
		return err
	}
	defer release()
	return store.ToError(f(backup.NewRun(s.store, s.readJobs, take)))
}
