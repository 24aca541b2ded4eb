package node

import (
	"context"

	"dms/deploy/auth"
	"dms/deploy/freeze"
	"dms/deploy/maintenance"
	"dms/deploy/node/task"
	"dms/facade"
	"dms/tenancy/audit/trail"
)

// A node is built in layers. Each has a constructor that takes the layers below it, and returns it complete:
//
//	host          listeners and embedded servers (host.go); built by New
//	controlPlane  the service's own account, and requests between nodes (control.go)
//	tenants       projects and access keys (tenants.go)
//	queues        the broker (broker.go)
//	monitoring    alarms and the cluster's state (monitoring.go)
//	API           the facade, the console and backups (api.go)

// running holds the layers of a node that serves requests.
type running struct {
	*core
	facade *facade.API
}

// startComponents starts everything above the host, in order.
func (n *Node) startComponents(ctx context.Context) error {
	s := &n.steps
	defer s.end()

	c, err := startCore(ctx, s, n.host, n.logins, n.dev)
	if err != nil {
		return err
	}
	m, err := startMonitoring(ctx, s, c)
	if err != nil {
		return err
	}

	// Moves and scrubbing need complete replicas. A node that is still copying them starts both after it has caught up.
	catchingUp := c.status.catchingUp.Load()
	if !catchingUp {
		if err := startReplicaUpkeep(s, c, m.cluster, n.servingClients); err != nil {
			return err
		}
	}
	if err := watchKeyRotation(s, c, m.alarms); err != nil {
		return err
	}
	freezer, err := startServices(s, c)
	if err != nil {
		return err
	}
	api, handler, err := createAPI(s, c, m, freezer)
	if err != nil {
		return err
	}
	if err := exportMetrics(s, c, m.history, api); err != nil {
		return err
	}

	s.begin("requests")
	if n.dev.preload != nil {
		if err := n.dev.preload(ctx, c.tenants.registry, api); err != nil {
			return err
		}
	}
	r := &running{core: c, facade: api}
	n.running.Store(r)
	c.status.open(handler)
	s.onStop(r.drain)

	s.begin("catch-up")
	if catchingUp {
		if err := c.finishCatchUp(ctx); err != nil {
			return err
		}
		if err := startReplicaUpkeep(s, c, m.cluster, n.servingClients); err != nil {
			return err
		}
	}

	s.begin("project migration")
	s.onClose(c.migrateProjects())
	return nil
}

// core holds the layers that store and deliver messages, and that identify callers. Monitoring and the API are built on it.
type core struct {
	*host
	control     *controlPlane
	tenants     *tenants
	trail       *trail.Trail
	queues      *queues
	credentials *auth.Credentials
	rotation    *maintenance.KeyRotation
	logins      logins
	dev         devFeatures
}

// startCore waits for a quorum, migrates older data, and starts the broker.
func startCore(ctx context.Context, s *sequence, h *host, logins logins, dev devFeatures) (*core, error) {
	if err := h.joinCluster(ctx, s); err != nil {
		return nil, err
	}
	plane, err := openControlPlane(ctx, s, h)
	if err != nil {
		return nil, err
	}

	// Starting nodes wait for each other's tenants.start_held, so this node reports its own long before it applies the setting.
	hold := &freeze.StartHold{Enabled: h.config.Tenants.StartHeld, Nodes: plane.nodes, Connected: h.connectedPeers}
	if err := s.serve("start state", hold.Serve); err != nil {
		return nil, err
	}

	s.begin("removed node")
	if err := checkNotRemoved(ctx, h, plane.records); err != nil {
		return nil, err
	}
	migration, err := startMigration(ctx, s, h, plane) // must precede every change to the cluster's data
	if err != nil {
		return nil, err
	}
	tenants, err := openTenants(ctx, s, h, plane, logins.accessKeys, dev.accountNumbers)
	if err != nil {
		return nil, err
	}

	s.begin("hold") // must precede every component that calls an endpoint
	if err := hold.Apply(ctx, tenants.registry); err != nil {
		return nil, err
	}
	peerConn, err := connectPeers(ctx, s, h, plane.accounts)
	if err != nil {
		return nil, err
	}
	audit, err := openTrail(s, h.environment, plane.accounts, peerConn)
	if err != nil {
		return nil, err
	}

	s.begin("migration") // must finish before the node serves any consumer group
	if err := task.Retry(ctx, h.log, "complete the migration", migration.Finish); err != nil {
		return nil, err
	}
	queues, err := startQueues(s, h, plane, tenants, peerConn, dev)
	if err != nil {
		return nil, err
	}
	if err := compareClocks(s, h, plane.nodes, queues.broker); err != nil { // must precede the start of any queue coordinator
		return nil, err
	}
	credentials, err := openCredentials(s, h.environment, logins.providers, tenants)
	if err != nil {
		return nil, err
	}

	return &core{
		host: h, control: plane, tenants: tenants, trail: audit, queues: queues, credentials: credentials, logins: logins, dev: dev,
		rotation: &maintenance.KeyRotation{Keys: h.keys, Nodes: plane.nodes, Projects: tenants.registry, Tasks: h.background},
	}, nil
}

// startServices starts the components that serve requests from other nodes, and the periodic work on queues. It returns the
// service that freezes projects, which the API also uses.
func startServices(s *sequence, c *core) (*freeze.Service, error) {
	q, projects := c.queues, c.tenants.registry
	freezer := &freeze.Service{Projects: projects, Broker: q.broker, Nodes: c.control.nodes, Tasks: c.background}
	services := []struct {
		name  string
		start func() (stop func(), err error)
	}{
		{"live figures", q.stats.ServeLive},
		{"first messages", q.stats.ServeFirstMessages},
		{"rest", q.hibernator.Serve},
		{"freezes", freezer.Start},
		{"key changes", c.clusterKeys().Serve},
		{"quota usage", q.usage.Serve},
		{"consumers", q.stats.ServeConsumers},
		{"settled messages", q.stats.ServeSettled},
	}
	for _, service := range services {
		if err := s.serve(service.name, service.start); err != nil {
			return nil, err
		}
	}

	s.begin("sleeping queues")
	s.onClose(q.hibernator.StartIdleScan())

	s.begin("delivery to targets")
	scan := &maintenance.DeliveryScan{Servers: c.storage, Projects: projects, Broker: q.broker, Log: c.log}
	s.onClose(scan.Start(c.background))

	s.begin("early hibernation")
	s.onClose(q.hibernator.StartEviction())
	return freezer, nil
}
