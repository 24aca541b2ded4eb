package node

import (
	"context"
	"errors"
	"time"

	"dms/deploy/engine"
	"dms/deploy/maintenance"
	"dms/deploy/node/servers"
	"dms/deploy/space"
	"dms/deploy/stats"
	"dms/facade"
	"dms/facade/service/sqsqueue"
	"dms/mapping"
	"dms/mapping/store"
	"dms/monitor/webhook"
	"dms/tenancy"
	"dms/tenancy/base/panics"
)

// connectNodes opens the NATS connection for messages between nodes, unless this is the only node.
func (n *Node) connectNodes(ctx context.Context) (stop, error) {
	if n.apiNodes == 1 {
		return nil, nil
	}
	return n.connectControl(ctx, "connect to the other nodes", &n.peerConn)
}

func (n *Node) startBroker(context.Context) (_ stop, err error) {
	sealing := n.keys.Sealing("handle")
	targetKeys := n.keys.Sealing("targets")
	if n.pusher, err = n.newPusher(); err != nil {
		return nil, err
	}
	n.stats = stats.Queues{
		Nodes: n.nodes, Servers: n.storage, Accounts: n.tenants.Accounts, Projects: n.tenants.registry,
		Traffic: &n.traffic, CatchingUp: n.catchingUp.Load,
	}
	denied, err := n.monitor.PolicyDenials()
	if err != nil {
		return nil, err
	}
	accountOf := sqsqueue.Accounts(n.accountNumbers).Of
	if n.anyCaller != nil { // callers have no identities
		accountOf = nil
	}
	subscriptions, endpoints := facade.NewCompilers(n.snsKeys, n.config.API.PublicURL, n.accountNumbers)
	n.broker, err = mapping.New(mapping.Options{
		Environment: store.Environment{
			Node: n.config.Node, Projects: &n.tenants,
			Cluster: brokerCluster{&n.stats, &n.hibernator, n}, Capacity: brokerCapacity{&n.usage, &n.hibernator, n},
			Memory: n.ledger, Unreadable: n.unreadable, AccountOf: accountOf, Denied: denied,
			CheckVersions: func(ctx context.Context) error { return n.cluster.CheckVersions(ctx) },
		},
		SealingKeys: sealing, PeerConn: n.peerConn, Log: n.log,
		Pusher: n.pusher, TargetKeys: targetKeys, CompileSubscription: subscriptions, CompileEndpoint: endpoints,
	})
	if err != nil {
		return nil, err
	}
	n.stats.Broker, n.hibernator.Broker = n.broker, n.broker
	for _, s := range n.storage.Supervisors() {
		s.BeforeWork(n.broker.Node.WriteThrough)
	}
	return func(ctx context.Context) error {
		defer n.pusher.Close()
		return n.broker.Close(ctx)
	}, nil
}

type brokerCluster struct {
	*stats.Queues
	*maintenance.Hibernator
	n *Node
}

func (c brokerCluster) NodeCount() int      { return max(c.n.nodes.Count(), 1) }
func (c brokerCluster) ConnectedPeers() int { return len(c.n.connectedPeers()) }
func (c brokerCluster) SuspectCorruption()  { c.n.repair.Suspect() }

type brokerCapacity struct {
	*space.Usage
	*maintenance.Hibernator
	n *Node
}

func (c brokerCapacity) Hibernates() bool     { return c.n.hibernator.Enabled() }
func (c brokerCapacity) Overloaded() bool     { return servers.Load(c.n.storage).Overloaded }
func (c brokerCapacity) MemoryPressure() bool { return c.n.slowsAllTargets() }

func (c brokerCapacity) PlentyOfStreams() bool {
	return c.n.hibernator.PlentyOfStreams() && !c.Overloaded() && !c.MemoryPressure()
}

// migrateProjects migrates each project's data in the background, so that no project delays the start.
func (n *Node) migrateProjects() (wait func()) {
	var ids []tenancy.ProjectID
	for _, p := range n.tenants.registry.All() {
		ids = append(ids, p.ID)
	}
	return n.background.Go(func(ctx context.Context) { n.broker.MigrateAll(ctx, ids) })
}

// coalesceWrites makes the broker coalesce its writes to a stream while one of the stream's followers lags.
func (n *Node) coalesceWrites() (func(), error) {
	return engine.OnCoalesce(n.system, func(account, stream string, period time.Duration) {
		n.broker.CoalesceWrites(tenancy.ProjectID(account), stream, period)
	})
}

func (n *Node) watchKeyRotation() (func(), error) { return n.rotation.Start(n.config, n.reseal) }

func (n *Node) scanDeliveries() (wait func()) {
	scan := &maintenance.DeliveryScan{Servers: n.storage, Projects: n.tenants.registry, Broker: n.broker, Log: n.log}
	return scan.Start(n.background)
}

func (n *Node) newPusher() (*webhook.Pusher, error) {
	allowed, err := n.config.Targets.Allowed()
	if err != nil {
		return nil, err
	}
	return webhook.NewPusher(webhook.PushOptions{Allowed: allowed, ShowResponses: n.config.Targets.ShowResponses}), nil
}

// reseal re-encrypts all stored secrets with the newest key.
func (n *Node) reseal(ctx context.Context) error {
	err := errors.Join(n.keystore.Reseal(ctx), n.alarms.Reseal(ctx))
	for _, p := range n.tenants.registry.All() {
		if p.PubSub {
			err = errors.Join(err, n.resealTargets(ctx, p.ID))
		}
	}
	return errors.Join(err, n.snsKeys.Rotate(ctx))
}

func (n *Node) resealTargets(ctx context.Context, id tenancy.ProjectID) (err error) {
	defer panics.Recover(n.log.With("project", string(id)), "key rotation", &err)
	return n.broker.ResealTargets(ctx, id)
}
