package node

import (
	"context"
	"time"

	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/maintenance"
	"dms/deploy/node/servers"
	"dms/deploy/snskey"
	"dms/deploy/space"
	"dms/deploy/stats"
	"dms/facade"
	"dms/facade/service/sqsqueue"
	"dms/mapping"
	"dms/mapping/store"
	"dms/monitor/sample"
	"dms/monitor/webhook"
	"dms/tenancy"
	"dms/tenancy/base/ratelimit"
	"dms/tenancy/storage/noderpc"

	"github.com/nats-io/nats.go"
)

// queues holds the broker, and the components that it calls.
type queues struct {
	broker     *mapping.Broker
	stats      *stats.Queues
	traffic    *sample.Traffic
	usage      *space.Usage
	hibernator *maintenance.Hibernator
	pusher     *webhook.Pusher
	snsKeys    *snskey.Store
}

// startQueues starts the broker. peerConn is nil if this is the only node.
func startQueues(s *sequence, h *host, plane *controlPlane, t *tenants, peerConn *nats.Conn, dev devFeatures) (*queues, error) {
	s.begin("SNS signing key")
	snsKeys, err := snskey.New(plane.records, h.keys.Sealing("sns signing"))
	if err != nil {
		return nil, err
	}

	s.begin("broker")
	pusher, err := newPusher(h.config)
	if err != nil {
		return nil, err
	}
	denied, err := h.monitor.PolicyDenials()
	if err != nil {
		return nil, err
	}
	traffic := new(sample.Traffic)
	queueStats := &stats.Queues{
		Nodes: plane.nodes, Servers: h.storage, Accounts: plane.accounts, Projects: t.registry,
		Traffic: traffic, Quotas: new(ratelimit.Quotas), CatchingUp: h.status.catchingUp.Load,
	}
	usage := &space.Usage{Servers: h.storage, Disks: h.disks, Accounts: plane.accounts, Nodes: plane.nodes, Limit: plane.maxStore}
	hibernator := &maintenance.Hibernator{
		After: h.config.Queues.SleepAfter,
		Nodes: plane.nodes, Records: plane.records, Servers: h.storage, Accounts: plane.accounts, Tasks: h.background,
	}
	accountOf := sqsqueue.Accounts(dev.accountNumbers).Of
	if dev.anyCaller != nil { // callers have no identities
		accountOf = nil
	}
	subscriptions, endpoints := facade.NewCompilers(snsKeys, h.config.API.PublicURL, dev.accountNumbers)
	broker, err := mapping.New(mapping.Options{
		Environment: store.Environment{
			Node: h.config.Node, Projects: t,
			Cluster:  brokerCluster{Queues: queueStats, Hibernator: hibernator, host: h, nodes: plane.nodes},
			Capacity: brokerCapacity{Usage: usage, Hibernator: hibernator, host: h},
			Memory:   h.memory.ledger, Unreadable: h.unreadable, AccountOf: accountOf, Denied: denied,
		},
		SealingKeys: h.keys.Sealing("handle"), PeerConn: peerConn, Log: h.log,
		Pusher: pusher, TargetKeys: h.keys.Sealing("targets"), CompileSubscription: subscriptions, CompileEndpoint: endpoints,
	})
	if err != nil {
		return nil, err
	}
	// The broker and these two call each other, so they get it afterwards.
	queueStats.Broker = broker
	hibernator.Broker = broker
	for _, supervisor := range h.storage.Supervisors() {
		supervisor.BeforeWork(broker.Node.WriteThrough)
	}
	s.onStop(func(ctx context.Context) error {
		defer pusher.Close()
		return broker.Close(ctx)
	})

	s.begin("gathered writes") // the broker coalesces its writes to a stream while one of the stream's followers lags
	end, err := engine.OnCoalesce(plane.system, func(account, stream string, period time.Duration) {
		broker.CoalesceWrites(tenancy.ProjectID(account), stream, period)
	})
	s.onClose(end)
	if err != nil {
		return nil, err
	}

	return &queues{
		broker: broker, stats: queueStats, traffic: traffic, usage: usage, hibernator: hibernator, pusher: pusher, snsKeys: snsKeys,
	}, nil
}

// brokerCluster gives the broker its view of the other nodes.
type brokerCluster struct {
	*stats.Queues
	*maintenance.Hibernator
	host  *host
	nodes *noderpc.Endpoint
}

func (c brokerCluster) NodeCount() int      { return max(c.nodes.Count(), 1) }
func (c brokerCluster) ConnectedPeers() int { return len(c.host.connectedPeers()) }
func (c brokerCluster) SuspectCorruption()  { c.host.repair.Suspect() }

// brokerCapacity tells the broker how much disk space, memory and streams are left.
type brokerCapacity struct {
	*space.Usage
	*maintenance.Hibernator
	host *host
}

func (c brokerCapacity) Hibernates() bool     { return c.Hibernator.Enabled() }
func (c brokerCapacity) Overloaded() bool     { return servers.Load(c.host.storage).Overloaded }
func (c brokerCapacity) MemoryPressure() bool { return c.host.slowsAllTargets() }

func (c brokerCapacity) PlentyOfStreams() bool {
	return c.Hibernator.PlentyOfStreams() && !c.Overloaded() && !c.MemoryPressure()
}

// migrateProjects migrates each project's data in the background, so that no project delays the start.
func (c *core) migrateProjects() (wait func()) {
	var ids []tenancy.ProjectID
	for _, p := range c.tenants.registry.All() {
		ids = append(ids, p.ID)
	}
	return c.background.Go(func(ctx context.Context) { c.queues.broker.MigrateAll(ctx, ids) })
}

func newPusher(c config.Config) (*webhook.Pusher, error) {
	allowed, err := c.Targets.Allowed()
	if err != nil {
		return nil, err
	}
	return webhook.NewPusher(webhook.PushOptions{Allowed: allowed, ShowResponses: c.Targets.ShowResponses}), nil
}
