package backupservice

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"

	"dms/deploy/backup"
	"dms/deploy/freeze"
	"dms/deploy/keyring"
	"dms/mapping"
	"dms/monitor/leader"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/audit/trail"
	"dms/tenancy/auth/keystore"
	"dms/tenancy/base/errcode"
	"dms/tenancy/registry"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
)

type Service struct {
	*freeze.Service // performs the steps of a move
	*mapping.Broker // reads the streams for backups
	*Ages

	Projects  *registry.Registry
	Accounts  *accounts.Accounts
	Keys      *keystore.Store
	Alarms    *leader.Rules
	Trail     *trail.Trail
	Control   *kv.Bucket
	Defaults  tenancy.Limits
	CheckFits func(tenancy.ProjectID, int64) error
	// CheckVersions fails while the nodes run different versions.
	CheckVersions func(context.Context) error
	// DeleteSettings deletes a project's access keys and alarms.
	DeleteSettings func(context.Context, tenancy.ProjectID) error

	ClusterKeys        *keyring.Set
	ClientCertificates bool // the API asks clients for a certificate
}

// Kinds of settings in a backup.
const (
	settingKey        = "access key"
	settingAlarm      = "alarm"
	settingRevocation = "revoked token"
)

func (b Service) RefreshProjects(ctx context.Context) error {
	if err := b.Projects.Refresh(ctx); err != nil {
		return errcode.Wrap(errcode.Unavailable, err)
	}
	return nil
}

func (b Service) BackedUpProjects(ctx context.Context) ([]backup.Project, error) {
	if err := b.RefreshProjects(ctx); err != nil {
		return nil, err
	}
	all := []backup.Project{}
	for _, p := range b.Projects.All() {
		moved := p.Move == tenancy.MoveDone || p.Move == tenancy.MoveIncoming
		all = append(all, backup.Project{
			ID: p.ID, Name: p.Name, BoundOnly: p.BoundOnly, Limits: backup.Limits(p.Limits),
			PubSub: p.PubSub, Frozen: p.Frozen, Held: p.Held || moved, Moved: moved,
		})
	}
	return all, nil
}

func (b Service) Settings(ctx context.Context, id tenancy.ProjectID) ([]backup.Setting, error) {
	records, err := b.Keys.Records(ctx, id)
	if err != nil {
		return nil, err
	}
	all := settingsOf(settingKey, records)
	alarms, err := b.Alarms.RuleRecords(ctx, id)
	for _, value := range alarms {
		all = append(all, backup.Setting{Kind: settingAlarm, Value: value})
	}
	return all, err
}

func (b Service) Revocations(ctx context.Context) ([]backup.Setting, error) {
	all, err := b.Keys.Revocations(ctx)
	return settingsOf(settingRevocation, all), err
}

func settingsOf(kind string, values map[string][]byte) (all []backup.Setting) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		all = append(all, backup.Setting{Kind: kind, Key: key, Value: values[key]})
	}
	return all
}

func (b Service) KnownProjects() (all []tenancy.ProjectID) {
	for _, p := range b.Projects.Known() {
		all = append(all, p.ID)
	}
	return all
}

// instanceKey is the control record with the cluster's random ID. Backups do not contain it.
const instanceKey = "instance"

// Instance returns this cluster's ID, which it creates on first use. The keys cannot serve: a second or recreated site shares them.
func (b Service) Instance(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	for {
		r, err := b.Control.Get(ctx, instanceKey)
		if err != nil || r.Revision > 0 {
			return string(r.Value), err
		}
		if _, err := b.Control.Put(ctx, instanceKey, []byte(rand.Text()), 0); err != nil && !errors.Is(err, kv.ErrConflict) {
			return "", err
		}
	}
}
