package deploy

import (
	"context"
	"maps"
	"slices"

	"dms/deploy/backup"
	"dms/mapping"
	"dms/mapping/dms"
	"dms/tenancy"
)

// backups is what a node does for dms backup and dms restore.
type backups struct{ *Node }

var (
	_ backup.FullService     = backups{}
	_ backup.CachingService  = backups{}
	_ backup.DeliveryService = backups{}
)

// Kinds of settings in a backup.
const (
	settingKey        = "access key"
	settingAlarm      = "alarm"
	settingRevocation = "revoked token"
)

// answerBackups serves backups and restores to clients that hold the cluster's keys.
func (n *Node) answerBackups(context.Context) (stop, error) {
	credential, err := backup.NewCredential(n.keys)
	if err != nil {
		return nil, err
	}
	n.backups = backup.NewGuardedHandler(backups{n}, credential, n.log, backup.Guard{
		Audit: n.trail, Spend: n.keystore.Spend, Proxies: n.config.API.TrustedProxies, FailuresPerSecond: n.config.Limits.FailuresPerSecond,
	})
	return nil, nil
}

func (b backups) RefreshProjects(ctx context.Context) error {
	if err := b.tenants.registry.Refresh(ctx); err != nil {
		return dms.Wrap(dms.Unavailable, err)
	}
	return nil
}

func (b backups) BackedUpProjects() []backup.Project {
	all := []backup.Project{}
	for _, p := range b.tenants.registry.All() {
		all = append(all, backup.Project{ID: p.ID, Name: p.Name, BoundOnly: p.BoundOnly, PubSub: p.PubSub, Delivery: p.Delivery, Limits: backup.Limits(p.Limits)})
	}
	return all
}

func (b backups) Backup(ctx context.Context, id tenancy.ProjectID, have map[string]uint64, take mapping.TakeMessages) ([]mapping.BackedUp, error) {
	return b.broker.Backup(ctx, id, have, take)
}

func (b backups) Settings(ctx context.Context, id tenancy.ProjectID) ([]backup.Setting, error) {
	keys, err := b.keystore.Records(ctx, id)
	if err != nil {
		return nil, err
	}
	all := settingsOf(settingKey, keys)
	alarms, err := b.alarms.RuleRecords(ctx, id)
	for _, value := range alarms {
		all = append(all, backup.Setting{Kind: settingAlarm, Value: value})
	}
	return all, err
}

func (b backups) Revocations(ctx context.Context) ([]backup.Setting, error) {
	all, err := b.keystore.Revocations(ctx)
	return settingsOf(settingRevocation, all), err
}

func settingsOf(kind string, values map[string][]byte) (all []backup.Setting) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		all = append(all, backup.Setting{Kind: kind, Key: key, Value: values[key]})
	}
	return all
}
