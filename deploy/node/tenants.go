package node

import (
	"cmp"
	"context"
	"fmt"

	"dms/deploy/auth"
	"dms/deploy/config"
	"dms/deploy/maintenance"
	"dms/deploy/node/servers"
	"dms/deploy/node/task"
	"dms/facade/service/sqsqueue"
	"dms/monitor/leader"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/audit/trail"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/auth/keystore"
	"dms/tenancy/auth/session"
	"dms/tenancy/registry"
	"dms/tenancy/storage/kv"
	"dms/tenancy/storage/noderpc"

	"github.com/nats-io/nats.go"
)

// tenants holds the projects and their credentials. It implements store.Projects.
type tenants struct {
	*accounts.Accounts
	registry   *registry.Registry
	keystore   *keystore.Store
	sessions   *session.Store
	configured *maintenance.ConfiguredProjects
	remover    projectRemover
	defaults   tenancy.Limits // limits of a project that has none of its own
}

// openTenants opens the access keys, the console's sessions and the project registry. It then waits for this node's replicas, and
// creates the projects that the configured access keys name.
func openTenants(
	ctx context.Context, s *sequence, h *host, plane *controlPlane, configuredKeys []accesskey.Key, numbers sqsqueue.Accounts,
) (*tenants, error) {
	c := h.config

	s.begin("access keys")
	keys, err := task.RetryValue(ctx, h.log, "open access keys", func(ctx context.Context) (*keystore.Store, error) {
		return keystore.Open(ctx, keystore.Options{
			Conn: plane.conn, Sealing: h.keys.Sealing("access key"), Configured: configuredKeys, MaxTTL: c.Tenants.AccessKeyTTL,
			Memory: h.memory.ledger, Unreadable: h.unreadable, Log: h.log,
		})
	})
	if err != nil {
		return nil, err
	}
	s.onClose(keys.Close)

	s.begin("console sessions")
	sessions, err := task.RetryValue(ctx, h.log, "open sessions", func(ctx context.Context) (*session.Store, error) {
		return session.Open(ctx, session.Options{
			Conn: plane.conn, Sealing: h.keys.Sealing("console session"), Idle: c.Console.SessionIdle, TTL: c.Console.SessionTTL,
		})
	})
	if err != nil {
		return nil, err
	}

	s.begin("projects")
	defaults := newProjectLimits(c, plane.maxStore)
	remover := projectRemover{keys: keys, records: plane.records, members: h.members, accounts: plane.accounts}
	projects, err := task.RetryValue(ctx, h.log, "open the list of projects", func(ctx context.Context) (*registry.Registry, error) {
		return registry.Open(ctx, registry.Options{
			Conn: plane.conn, Provision: plane.accounts.Provision, Remove: remover.remove, Invalidate: plane.accounts.Disconnect,
			Defaults: defaults, AutoProvision: c.Tenants.AutoProvision,
			Overcommit: c.Tenants.Overcommit, BoundOnly: c.Tenants.BoundOnly, AccountOf: numbers.Of,
			TotalBytes: plane.maxStore - c.Monitoring.HistoryBytes(plane.maxStore), Unreadable: h.unreadable, Log: h.log,
		})
	})
	if err != nil {
		return nil, err
	}
	s.onClose(projects.Close)
	if err := task.Retry(ctx, h.log, "lock out version 0.1.0", projects.FenceOldNodes); err != nil { // it ignores the data format
		return nil, err
	}
	if err := h.restoreAccounts(ctx, projects); err != nil {
		return nil, err
	}
	h.background.Go(projects.Finish) // finish interrupted project changes in the background, because that can be slow
	configured := &maintenance.ConfiguredProjects{Projects: projects, Limits: defaults, BoundOnly: c.Tenants.BoundOnly, Log: h.log}
	if err := configured.Start(ctx, h.background, configuredKeys); err != nil {
		return nil, err
	}

	return &tenants{
		Accounts: plane.accounts, registry: projects, keystore: keys, sessions: sessions, configured: configured,
		remover: remover, defaults: defaults,
	}, nil
}

func (t *tenants) Project(_ context.Context, id tenancy.ProjectID) (tenancy.Project, error) {
	return t.registry.Project(id)
}

// name returns a project's name, or "" if the project is unknown or unavailable.
func (t *tenants) name(id tenancy.ProjectID) string {
	p, _ := t.registry.Project(id)
	return p.Name
}

// Suspended counts a project that is being restored as frozen.
func (t *tenants) Suspended(id tenancy.ProjectID) (frozen, held bool) {
	s := t.registry.Status(id)
	return s.Freeze != "" || s.Restoring, s.Held
}

func (t *tenants) alarmQuota(id tenancy.ProjectID) int {
	p, _ := t.registry.Project(id) // the default applies to an unknown project
	return p.Limits.Alarms
}

// EnablePubSub gives the account room for topics, and enables the delivery scan.
func (t *tenants) EnablePubSub(ctx context.Context, id tenancy.ProjectID) error {
	if p, err := t.registry.Project(id); err == nil && p.PubSub {
		return nil
	}
	_, err := t.registry.Change(ctx, id, func(p tenancy.Project) (tenancy.Project, error) {
		p.PubSub = true
		return p, nil
	})
	return err
}

// keyIdentity returns the identity of an access key without verifying a secret, or the zero value if the key is unknown.
func (t *tenants) keyIdentity(id string) tenancy.Identity {
	if key, ok := t.keystore.AccessKey(id); ok {
		return key.Identity()
	}
	return tenancy.Identity{}
}

// applyAccessKeys replaces the configured access keys with those of c, and creates the projects that they name.
func (t *tenants) applyAccessKeys(ctx context.Context, c config.Config) error {
	keys, err := c.ReadAccessKeys()
	if err != nil {
		return err
	}
	if err := t.keystore.Configure(keys); err != nil {
		return err
	}
	t.configured.Want(keys)
	return t.configured.CreatePending(ctx)
}

func (c *core) clusterKeys() auth.ClusterKeys {
	return auth.ClusterKeys{Store: c.tenants.keystore, Nodes: c.control.nodes}
}

// projectRemover deletes what a project has outside the registry.
type projectRemover struct {
	keys     *keystore.Store
	records  *kv.Bucket // the control records, which hold the alarms
	members  noderpc.Members
	accounts *accounts.Accounts
}

// remove deletes a project's account. It deletes the access keys and alarms first, or a new project with the same ID would accept
// the keys and leak to the alarms.
func (r projectRemover) remove(ctx context.Context, id tenancy.ProjectID) error {
	if err := r.deleteSettings(ctx, id); err != nil {
		return err
	}
	if err := r.members.Refresh(ctx); err != nil { // every current server must confirm the deletion
		return err
	}
	return r.accounts.Delete(ctx, id)
}

// deleteSettings deletes a project's access keys and alarms.
func (r projectRemover) deleteSettings(ctx context.Context, id tenancy.ProjectID) error {
	if err := r.keys.DeleteAll(ctx, id); err != nil {
		return err
	}
	return leader.DeleteAlarms(ctx, r.records, id)
}

func newProjectLimits(c config.Config, maxStore int64) tenancy.Limits {
	stored := cmp.Or(int64(c.Tenants.Limits.Stored), min(tenancy.DefaultLimits().StoredBytes, maxStore/10))
	return tenancy.Limits{
		Queues:         c.Tenants.Limits.Queues,
		GroupsPerQueue: c.Tenants.Limits.GroupsPerQueue,
		StoredBytes:    stored,
	}.WithTopics(c.Tenants.Limits.Topics, c.Tenants.Limits.SubscriptionsPerTopic)
}

func openTrail(s *sequence, env *environment, all *accounts.Accounts, peerConn *nats.Conn) (*trail.Trail, error) {
	s.begin("audit trail")
	t, err := trail.New(trail.Options{
		Connect: all.Connect, Nodes: peerConn, Secret: env.keys.Master(), Node: env.config.Node, Keep: env.config.Audit.Keep, Log: env.log,
	})
	if err != nil {
		return nil, err
	}
	s.onStop(func(ctx context.Context) error {
		t.Close(ctx)
		return nil
	})
	return t, nil
}

// restoreAccounts restores the accounts that the local servers have lost, and waits for their replicas. On some file systems a power cut
// can lose an account file, and a server with streams of that account would never become ready.
func (h *host) restoreAccounts(ctx context.Context, reg *registry.Registry) error {
	tokens := make(map[string]string)
	for _, p := range reg.Known() {
		public, token, err := accounts.Token(servers.AccountOptions(h.config, h.keys), p)
		if err != nil {
			return fmt.Errorf("restore account of project %s: %w", p.ID, err)
		}
		tokens[public] = token
	}
	err := task.Retry(ctx, h.log, "restore accounts", func(ctx context.Context) error { return h.storage.Restore(ctx, tokens) })
	if err != nil {
		return fmt.Errorf("restore accounts: %w", err)
	}
	if err := h.awaitReplicas(ctx); err != nil {
		return fmt.Errorf("wait for the cluster: %w", err)
	}
	return nil
}
