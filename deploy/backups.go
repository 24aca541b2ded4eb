package deploy

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"dms/deploy/backup"
	"dms/mapping"
	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy"
	"dms/tenancy/registry"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// backups is what a node does for dms backup and dms restore.
type backups struct{ *Node }

var _ backup.Service = backups{}

// Kinds of settings in a backup.
const (
	settingKey   = "access key"
	settingAlarm = "alarm"
)

// answerBackups lets those who have the keys of the cluster take and restore backups.
func (n *Node) answerBackups(context.Context) (stop, error) {
	credential, err := backup.NewCredential(n.keys)
	if err != nil {
		return nil, err
	}
	n.backups = backup.NewHandler(backups{n}, credential, n.log)
	return nil, nil
}

func (b backups) BackedUpProjects() []backup.Project {
	all := []backup.Project{}
	for _, p := range b.tenants.registry.All() {
		all = append(all, backup.Project{
			ID: p.ID, Name: p.Name, BoundOnly: p.BoundOnly,
			Limits: backup.Limits{Queues: p.Limits.Queues, GroupsPerQueue: p.Limits.GroupsPerQueue, StoredBytes: p.Limits.StoredBytes},
		})
	}
	return all
}

func (b backups) Backup(ctx context.Context, id tenancy.ProjectID, have map[string]uint64, take mapping.TakeMessages) ([]mapping.BackedUp, error) {
	return b.broker.Backup(ctx, id, have, take)
}

func (b backups) Settings(ctx context.Context, id tenancy.ProjectID) (all []backup.Setting, err error) {
	keys, err := b.keystore.Records(ctx, id)
	if err != nil {
		return nil, err
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		all = append(all, backup.Setting{Kind: settingKey, Key: key, Value: keys[key]})
	}
	alarms, err := b.alarms.RuleRecords(ctx, id)
	for _, value := range alarms {
		all = append(all, backup.Setting{Kind: settingAlarm, Value: value})
	}
	return all, err
}

func (b backups) BeginRestore(ctx context.Context, p backup.Project) error {
	if _, err := b.tenants.registry.Project(p.ID); err == nil {
		queues, err := b.broker.Queues(ctx, p.ID)
		if err != nil {
			return err
		}
		if len(queues) > 0 {
			return dms.Errorf(dms.ProjectExists, "the project is there and has %d queues; a backup is restored into a project without queues, or under another id", len(queues))
		}
	}
	limits := tenancy.Limits{Queues: p.Limits.Queues, GroupsPerQueue: p.Limits.GroupsPerQueue, StoredBytes: p.Limits.StoredBytes}
	err := b.tenants.registry.BeginRestore(ctx, tenancy.Project{ID: p.ID, Name: p.Name, Limits: limits, BoundOnly: p.BoundOnly})
	if errors.Is(err, registry.ErrFull) {
		err = dms.Errorf(dms.QuotaExceeded, "%v", err)
	}
	return err
}

// account connects to the storage of a project. The caller calls done.
func (b backups) account(ctx context.Context, id tenancy.ProjectID) (a *streams.Account, done func(), err error) {
	conn, err := b.tenants.accounts.Connect(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	if a, err = streams.Open(conn, layout.StreamOf, layout.OwnSubject); err != nil {
		conn.Close()
		return nil, nil, err
	}
	return a, conn.Close, nil
}

func (b backups) RestoreStream(ctx context.Context, id tenancy.ProjectID, s backup.Stream, archive io.Reader) error {
	if !b.tenants.registry.Restoring(id) {
		return dms.Errorf(dms.ProjectNotFound, "the project is not being restored")
	}
	if err := b.tenants.accounts.Settle(ctx, id); err != nil {
		return err
	}
	a, done, err := b.account(ctx, id)
	if err != nil {
		return err
	}
	defer done()
	js, err := jetstream.New(a.Conn)
	if err != nil {
		return err
	}
	if err := js.DeleteStream(ctx, s.Config.Name); err != nil && !errors.Is(err, jetstream.ErrStreamNotFound) { // of an attempt before
		return err
	}
	return a.Restore(ctx, s.Config, s.State(), archive)
}

func (b backups) FinishRestore(ctx context.Context, id tenancy.ProjectID, settings []backup.Setting) (left int, err error) {
	if err := b.awaitReplicas(ctx, id); err != nil {
		return 0, err
	}
	for _, s := range settings {
		stored := false
		switch s.Kind {
		case settingKey:
			stored, err = b.keystore.Restore(ctx, id, s.Key, s.Value)
		case settingAlarm:
			stored, err = b.alarms.RestoreRule(ctx, id, s.Value)
		}
		if err != nil {
			return left, err
		}
		if !stored {
			left++
		}
	}
	return left, b.tenants.registry.EndRestore(ctx, id)
}

// replicasWithin is how long a restore waits for the third replica of a small stream, which may have no node at the moment.
const replicasWithin = 30 * time.Second

// awaitReplicas returns when all streams of a project are stored by a quorum, and by all if that does not take long.
func (b backups) awaitReplicas(ctx context.Context, id tenancy.ProjectID) error {
	for began, least := time.Now(), replicas; ; {
		if time.Since(began) > replicasWithin {
			least = replicas/2 + 1
		}
		err := b.tenants.accounts.Replicated(ctx, id, least)
		if err == nil || !streams.Sleep(ctx, streams.LongestPause) {
			return err
		}
	}
}
