package node

import (
	"context"
	"fmt"

	"dms/deploy"
	"dms/deploy/membership"
	"dms/deploy/node/servers"
	"dms/deploy/repair"
	"dms/deploy/space"
	"dms/monitor"
	"dms/tenancy/storage/noderpc"
)

// host holds the components that start without the other nodes.
type host struct {
	*environment
	monitor    *monitor.Telemetry
	memory     *memoryControl
	disks      space.Disks
	status     *status
	admin, api *listener
	storage    servers.Set
	members    noderpc.Members    // all embedded servers of the cluster
	roster     *membership.Roster // tracks joining and leaving servers; nil if all servers run in this process
	repair     *repair.Repairer
}

// startHost locks the data directory, opens the listeners and starts the embedded servers. The API then responds 503.
func startHost(ctx context.Context, s *sequence, env *environment) (*host, error) {
	defer s.end()

	s.begin("dev directory")
	s.onStop(env.unlock)

	s.begin("data directory")
	unlock, err := lockDir(env.config.DataDir)
	if err != nil {
		return nil, err
	}
	s.onStop(unlock)

	s.begin("departed node")
	if err := membership.CheckNotLeft(env.config.DataDir); err != nil {
		return nil, err
	}

	s.begin("monitor")
	telemetry, err := monitor.Start(monitor.Options{
		Node: env.config.Node, Version: deploy.Build().Version, Series: env.config.Monitoring.SeriesLimit, Log: env.parentLog,
	})
	if err != nil {
		return nil, err
	}
	s.onStop(telemetry.Stop)

	s.begin("memory")
	memory, err := startMemoryControl(env, telemetry)
	if err != nil {
		return nil, err
	}

	s.begin("disk") // allocates the emergency reserve of disk space before any data is written
	disks, err := space.WatchDisks(env.config, env.log)
	s.onClose(disks.Close)
	if err != nil {
		return nil, err
	}

	// The listeners start before storage, whose recovery reads all files, so that clients get a 503 and can try another node.
	status := &status{state: env.state, disks: disks, node: env.config.Node, peers: env.config.Cluster.Peers}

	s.begin("admin listener")
	admin, err := listenAdmin(ctx, env, status, telemetry)
	if err != nil {
		return nil, err
	}
	s.onStop(admin.close)

	s.begin("api listener")
	api, err := listenAPI(ctx, env, status)
	if err != nil {
		return nil, err
	}
	s.onStop(api.close)

	s.begin("storage")
	storage, err := startStorage(env, &status.progress)
	if err != nil {
		return nil, err
	}
	s.onStop(func(ctx context.Context) error { return stopStorage(ctx, storage) })
	members, roster := newMembers(env.config, storage)

	s.begin("stalled streams")
	repairer := newRepairer(env, storage, members, disks)
	if err := telemetry.GapSkipped(repairer.LastGapSkipped); err != nil {
		return nil, err
	}
	endWatch, err := repairer.WatchStalls()
	s.onClose(endWatch)
	if err != nil {
		return nil, err
	}

	return &host{
		environment: env, monitor: telemetry, memory: memory, disks: disks, status: status, admin: admin, api: api,
		storage: storage, members: members, roster: roster, repair: repairer,
	}, nil
}

// joinCluster starts the background checks of the host, and waits for a quorum.
func (h *host) joinCluster(ctx context.Context, s *sequence) error {
	s.begin("storage watcher")
	h.background.Go(h.watchStorage)

	err := s.serve("catch-up memory", func() (func(), error) { return h.repair.BoundCatchUps(h.memory.guard) })
	if err != nil {
		return err
	}

	s.begin("certificate")
	if h.api.tls != nil {
		h.background.Go(h.api.tls.watch)
	}

	s.begin("damaged records")
	if err := h.yieldCorruptRecords(ctx); err != nil {
		return err
	}

	s.begin("cluster")
	if err := h.awaitQuorum(ctx); err != nil {
		return err
	}

	s.begin("health")
	h.status.watch(h.background, h.storage)
	return nil
}

func (h *host) awaitQuorum(ctx context.Context) error {
	h.status.joining.Store(servers.Sole(h.storage))
	defer h.status.joining.Store(nil)
	if err := h.storage.Joined(ctx); err != nil {
		return fmt.Errorf("wait for the cluster: %w", err)
	}
	if h.roster != nil {
		h.roster.Poll(ctx) // load the member list now, because later startup steps need it to count a majority
		h.background.Every(membership.RosterEvery, h.roster.Poll)
	}
	return nil
}

// connectedPeers returns the names of the embedded servers that have a route to this node.
func (h *host) connectedPeers() (names []string) {
	for _, m := range h.storage.Servers() {
		peers, _ := m.Neighbours()
		names = append(names, peers...)
	}
	return names
}
