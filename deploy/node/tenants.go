package node

import (
	"cmp"
	"context"
	"fmt"

	"dms/deploy/auth"
	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/freeze"
	"dms/deploy/maintenance"
	"dms/deploy/node/servers"
	"dms/deploy/node/task"
	"dms/deploy/space"
	"dms/deploy/upgrade"
	"dms/facade/service/sqsqueue"
	"dms/monitor/leader"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/audit/trail"
	"dms/tenancy/auth/keystore"
	"dms/tenancy/registry"
	"dms/tenancy/storage/control"
	"dms/tenancy/storage/noderpc"

	"github.com/nats-io/nats.go"
)

// tenants implements store.Projects.
type tenants struct {
	*accounts.Accounts
	registry *registry.Registry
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

// serveFreezes stops and resumes the work of projects on this node when they are frozen and unfrozen.
func (n *Node) serveFreezes() (func(), error) {
	n.freezer = &freeze.Service{Projects: n.tenants.registry, Broker: n.broker, Nodes: n.nodes, Tasks: n.background}
	return n.freezer.Start()
}

// serveStartState tells starting nodes whether this one has tenants.start_held.
func (n *Node) serveStartState() (func(), error) {
	n.startHold = &freeze.StartHold{Enabled: n.config.Tenants.StartHeld, Nodes: n.nodes, Connected: n.connectedPeers}
	return n.startHold.Serve()
}

func (n *Node) applyStartHold(ctx context.Context) (stop, error) {
	return nil, n.startHold.Apply(ctx, n.tenants.registry)
}

// connectSystem connects to the NATS system account, which administers accounts and servers.
func (n *Node) connectSystem(ctx context.Context) (stop, error) {
	err := task.Retry(ctx, n.log, "connect to the system account", func(context.Context) (err error) {
		n.system, err = n.storage.SystemConn()
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("connect to the cluster: %w", err)
	}
	return closing(n.system.Close), nil
}

func (n *Node) openAccounts(ctx context.Context) (stop, error) {
	all, err := accounts.New(accounts.Options{
		System: n.system, Dial: n.storage.Conn, Signing: n.keys.OperatorSigning(), Master: n.keys.Master(),
		Nodes: n.config.Members(), Members: n.members.Names, Node: n.config.Node, Log: n.log,
	})
	if err != nil {
		return nil, err
	}
	n.tenants.Accounts = all
	return closing(all.Close), task.Retry(ctx, n.log, "read the storage limit", func(context.Context) (err error) {
		n.maxStore, err = n.storage.MaxStore()
		return err
	})
}

// connectControlAccount connects to the account that holds the service's own data. Every embedded server starts with it.
func (n *Node) connectControlAccount(ctx context.Context) (stop, error) {
	return n.connectControl(ctx, "connect to the control account", &n.controlConn)
}

func (n *Node) connectControl(ctx context.Context, step string, conn **nats.Conn) (stop, error) {
	err := task.Retry(ctx, n.log, step, func(ctx context.Context) (err error) {
		*conn, err = n.tenants.Accounts.Connect(ctx, accounts.Control)
		return err
	})
	if err != nil {
		return nil, err
	}
	return closing((*conn).Close), nil
}

// provisionControlAccount applies the limits of this version and configuration.
func (n *Node) provisionControlAccount(ctx context.Context) (stop, error) {
	return nil, task.Retry(ctx, n.log, "provision the control account", func(ctx context.Context) error {
		return n.tenants.Accounts.Provision(ctx, servers.ControlProject(n.config, n.maxStore))
	})
}

func (n *Node) openControl(ctx context.Context) (stop, error) {
	err := task.Retry(ctx, n.log, "open control records", func(ctx context.Context) (err error) {
		n.control, err = control.Open(ctx, n.controlConn)
		return err
	})
	if err != nil {
		return nil, err
	}
	all := n.tenants.Accounts
	n.nodes = &noderpc.Endpoint{Conn: n.controlConn, Name: n.config.Node, Members: n.members, Log: n.log}
	if n.apiNodes == 1 {
		n.nodes.Members = noderpc.Fixed{n.config.Node}
	}
	n.usage = space.Usage{Servers: n.storage, Disks: n.disks, Accounts: all, Nodes: n.nodes, Limit: n.maxStore}
	n.hibernator = maintenance.Hibernator{
		After: n.config.Queues.SleepAfter,
		Nodes: n.nodes, Records: n.control, Servers: n.storage, Accounts: all, Tasks: n.background,
	}
	return nil, task.Retry(ctx, n.log, "check the data format", func(ctx context.Context) error {
		return control.CheckFormat(ctx, n.control, upgrade.Format, engine.Version)
	})
}

func (n *Node) openAccessKeys(ctx context.Context) (_ stop, err error) {
	sealing := n.keys.Sealing("access key")
	err = task.Retry(ctx, n.log, "open access keys", func(ctx context.Context) (err error) {
		n.keystore, err = keystore.Open(ctx, keystore.Options{
			Conn: n.controlConn, Sealing: sealing, Configured: n.accessKeys, MaxTTL: n.config.Tenants.AccessKeyTTL, Unreadable: n.unreadable, Log: n.log,
			Memory: n.ledger,
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	return closing(n.keystore.Close), nil
}

func (n *Node) clusterKeys() auth.ClusterKeys {
	return auth.ClusterKeys{Store: n.keystore, Nodes: n.nodes}
}

func (n *Node) serveKeyChanges() (func(), error) { return n.clusterKeys().Serve() }

// openProjects opens the project registry, and creates the projects that the configuration names.
func (n *Node) openProjects(ctx context.Context) (stop, error) {
	var all *registry.Registry
	err := task.Retry(ctx, n.log, "open the list of projects", func(ctx context.Context) (err error) {
		all, err = registry.Open(ctx, registry.Options{
			Conn: n.controlConn, Provision: n.tenants.Accounts.Provision, Remove: n.removeProject, Invalidate: n.tenants.Accounts.Disconnect,
			Defaults: n.projectLimits(), AutoProvision: n.config.Tenants.AutoProvision,
			Overcommit: n.config.Tenants.Overcommit, BoundOnly: n.config.Tenants.BoundOnly, AccountOf: sqsqueue.Accounts(n.accountNumbers).Of,
			TotalBytes: n.maxStore - n.config.Monitoring.HistoryBytes(n.maxStore), Unreadable: n.unreadable, Log: n.log,
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	n.tenants.registry = all
	if err := task.Retry(ctx, n.log, "lock out version 0.1.0", all.FenceOldNodes); err != nil { // it ignores the data format
		return closing(all.Close), err
	}
	if err := n.restoreAccounts(ctx, all); err != nil {
		return closing(all.Close), err
	}
	n.background.Go(all.Finish) // finish interrupted project changes in the background, because that can be slow
	n.configured = &maintenance.ConfiguredProjects{Projects: all, Limits: n.projectLimits(), BoundOnly: n.config.Tenants.BoundOnly, Log: n.log}
	n.rotation = &maintenance.KeyRotation{Keys: n.keys, Nodes: n.nodes, Projects: all, Tasks: n.background}
	return closing(all.Close), n.configured.Start(ctx, n.background, n.accessKeys)
}

// removeProject also deletes access keys and alarms, or a new project with the same ID would accept the keys and leak to the alarms.
func (n *Node) removeProject(ctx context.Context, id tenancy.ProjectID) error {
	if err := n.deleteSettings(ctx, id); err != nil {
		return err
	}
	if err := n.members.Refresh(ctx); err != nil { // every current server must confirm the deletion
		return err
	}
	return n.tenants.Accounts.Delete(ctx, id)
}

func (n *Node) deleteSettings(ctx context.Context, id tenancy.ProjectID) error {
	if err := n.keystore.DeleteAll(ctx, id); err != nil {
		return err
	}
	return leader.DeleteAlarms(ctx, n.control, id)
}

func (n *Node) projectLimits() tenancy.Limits { return newProjectLimits(n.config, n.maxStore) }

func newProjectLimits(c config.Config, maxStore int64) tenancy.Limits {
	stored := cmp.Or(int64(c.Tenants.Limits.Stored), min(tenancy.DefaultLimits().StoredBytes, maxStore/10))
	return tenancy.Limits{
		Queues:         c.Tenants.Limits.Queues,
		GroupsPerQueue: c.Tenants.Limits.GroupsPerQueue,
		StoredBytes:    stored,
	}.WithTopics(c.Tenants.Limits.Topics, c.Tenants.Limits.SubscriptionsPerTopic)
}

func (n *Node) openTrail(context.Context) (stop, error) {
	t, err := trail.New(trail.Options{
		Connect: n.tenants.Accounts.Connect, Nodes: n.peerConn, Secret: n.keys.Master(),
		Node: n.config.Node, Keep: n.config.Audit.Keep, Log: n.log,
	})
	if err != nil {
		return nil, err
	}
	n.trail = t
	return func(ctx context.Context) error { t.Close(ctx); return nil }, nil
}

// restoreAccounts restores the accounts that the local servers have lost, and waits for their replicas. On some file systems a power cut
// can lose an account file, and a server with streams of that account would never become ready.
func (n *Node) restoreAccounts(ctx context.Context, reg *registry.Registry) error {
	tokens := make(map[string]string)
	for _, p := range reg.Known() {
		public, token, err := accounts.Token(servers.AccountOptions(n.config, n.keys), p)
		if err != nil {
			return fmt.Errorf("restore account of project %s: %w", p.ID, err)
		}
		tokens[public] = token
	}
	err := task.Retry(ctx, n.log, "restore accounts", func(ctx context.Context) error { return n.storage.Restore(ctx, tokens) })
	if err != nil {
		return fmt.Errorf("restore accounts: %w", err)
	}
	if err := n.awaitReplicas(ctx); err != nil {
		return fmt.Errorf("wait for the cluster: %w", err)
	}
	return nil
}
