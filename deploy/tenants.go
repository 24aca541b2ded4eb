package deploy

import (
	"context"
	"fmt"

	"dms/deploy/engine"
	"dms/mapping/control"
	"dms/monitor/watch"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/audit/trail"
	"dms/tenancy/keystore"
	"dms/tenancy/registry"

	"github.com/nats-io/nats.go"
)

// tenants tells the broker about projects.
type tenants struct {
	accounts *accounts.Accounts
	registry *registry.Registry
}

// Connect implements mapping.Tenants.
func (t *tenants) Connect(ctx context.Context, id tenancy.ProjectID) (*nats.Conn, error) {
	return t.accounts.Connect(ctx, id)
}

// Settle implements mapping.Tenants.
func (t *tenants) Settle(ctx context.Context, id tenancy.ProjectID) error {
	return t.accounts.Settle(ctx, id)
}

// Project implements mapping.Tenants.
func (t *tenants) Project(_ context.Context, id tenancy.ProjectID) (tenancy.Project, error) {
	return t.registry.Project(id)
}

// name returns what a project is called, "" if it is not in use.
func (t *tenants) name(id tenancy.ProjectID) string {
	p, err := t.registry.Project(id)
	if err != nil {
		return ""
	}
	return p.Name
}

// connectSystem connects to the account in which accounts and members are administered.
func (n *Node) connectSystem(ctx context.Context) (stop, error) {
	var conn *nats.Conn
	err := retry(ctx, n.log, "connect to the system account", func(context.Context) (err error) {
		conn, err = n.storage.SystemConn()
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("connect to the cluster: %w", err)
	}
	n.system = conn
	return closing(conn.Close), nil
}

func (n *Node) openAccounts(ctx context.Context) (stop, error) {
	all, err := accounts.New(accounts.Options{
		System: n.system, Dial: n.storage.Conn, Signing: n.keys.OperatorSigning(), Master: n.keys.Master(),
		Nodes: n.config.Members(), Node: n.config.Node, Log: n.log,
	})
	if err != nil {
		return nil, err
	}
	n.tenants.accounts = all
	return closing(all.Close), retry(ctx, n.log, "read the storage limit", func(context.Context) (err error) {
		n.maxStore, err = n.storage.MaxStore()
		return err
	})
}

// connectOwnAccount makes the account for what the service stores for itself.
func (n *Node) connectOwnAccount(ctx context.Context) (stop, error) {
	err := retry(ctx, n.log, "provision the control account", func(ctx context.Context) error {
		return n.tenants.accounts.Provision(ctx, controlProject(n.config, n.maxStore))
	})
	if err != nil {
		return nil, err
	}
	err = retry(ctx, n.log, "connect to the control account", func(ctx context.Context) (err error) {
		n.own, err = n.tenants.accounts.Connect(ctx, accounts.Control)
		return err
	})
	if err != nil {
		return nil, err
	}
	return closing(n.own.Close), nil
}

func (n *Node) openControl(ctx context.Context) (stop, error) {
	err := retry(ctx, n.log, "open control records", func(ctx context.Context) (err error) {
		n.control, err = control.Open(ctx, n.own)
		return err
	})
	if err != nil {
		return nil, err
	}
	return nil, retry(ctx, n.log, "check the data format", func(ctx context.Context) error {
		if err := n.control.CheckFormat(ctx, engine.FormatDelivery, engine.Version); err != nil {
			return err
		}
		if err := n.beginWithHomes(ctx); err != nil {
			return err
		}
		return n.learnSleep(ctx, false)
	})
}

// openAccessKeys opens the access keys that were made over the API.
func (n *Node) openAccessKeys(ctx context.Context) (stop, error) {
	sealing, err := n.keys.Sealing("access key")
	if err != nil {
		return nil, err
	}
	err = retry(ctx, n.log, "open access keys", func(ctx context.Context) (err error) {
		n.keystore, err = keystore.Open(ctx, keystore.Options{
			Conn: n.own, Sealing: sealing, Configured: n.accessKeys, MaxLife: n.config.Tenants.AccessKeyLife, Unreadable: n.unreadable, Log: n.log,
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	return closing(n.keystore.Close), nil
}

// openProjects opens the list of projects, and makes those of the configuration.
func (n *Node) openProjects(ctx context.Context) (stop, error) {
	var all *registry.Registry
	err := retry(ctx, n.log, "open the list of projects", func(ctx context.Context) (err error) {
		all, err = registry.Open(ctx, registry.Options{
			Conn: n.own, Provision: n.tenants.accounts.Provision, Remove: n.removeProject, Invalidate: n.tenants.accounts.Disconnect,
			Defaults: n.projectLimits(), AutoProvision: n.config.Tenants.AutoProvision,
			Overcommit: n.config.Tenants.Overcommit, BoundOnly: n.config.Tenants.BoundOnly,
			TotalBytes: n.maxStore - n.config.Monitoring.HistoryBytes(n.maxStore), Unreadable: n.unreadable, Log: n.log,
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	n.tenants.registry = all
	if err := n.restoreAccounts(ctx, all); err != nil {
		return closing(all.Close), err
	}
	n.background.start(all.Finish) // to finish earlier changes may take long
	return closing(all.Close), n.applyConfiguredProjects(ctx)
}

// removeProject removes what belongs to a project. A new project with the same id must not be open
// to old keys, nor tell others of it by old alarms.
func (n *Node) removeProject(ctx context.Context, id tenancy.ProjectID) error {
	if err := n.keystore.DeleteAll(ctx, id); err != nil {
		return err
	}
	if err := watch.DeleteAlarms(ctx, records{n.control}, id); err != nil {
		return err
	}
	return n.tenants.accounts.Delete(ctx, id)
}

// projectLimits are the limits of a new project.
func (n *Node) projectLimits() tenancy.Limits { return newProjectLimits(n.config, n.maxStore) }

func newProjectLimits(c Config, maxStore int64) tenancy.Limits {
	stored := int64(c.Tenants.Limits.Stored)
	if stored == 0 {
		stored = min(tenancy.DefaultLimits().StoredBytes, maxStore/10)
	}
	return tenancy.Limits{
		Queues:         c.Tenants.Limits.Queues,
		GroupsPerQueue: c.Tenants.Limits.GroupsPerQueue,
		StoredBytes:    stored,
	}.WithTopics(c.Tenants.Limits.Topics, c.Tenants.Limits.SubscriptionsPerTopic)
}

// openTrail opens the audit trail.
func (n *Node) openTrail(context.Context) (stop, error) {
	t, err := trail.New(trail.Options{
		Connect: n.tenants.accounts.Connect, Nodes: n.between, Secret: n.keys.Master(),
		Node: n.config.Node, Keep: n.config.Audit.Keep, Log: n.log,
	})
	if err != nil {
		return nil, err
	}
	n.trail = t
	return func(ctx context.Context) error { t.Close(ctx); return nil }, nil
}
