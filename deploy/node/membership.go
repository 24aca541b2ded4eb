package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"dms/deploy"
	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/membership"
	"dms/deploy/node/servers"
	"dms/deploy/stats"
	"dms/mapping"
	"dms/monitor/cluster"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/kv"
	"dms/tenancy/storage/noderpc"
)

// newMembers returns the list of the cluster's embedded servers. If that list can change, it also returns the roster that tracks it.
func newMembers(c config.Config, storage servers.Set) (noderpc.Members, *membership.Roster) {
	var names []string
	for _, p := range c.Cluster.Peers {
		names = append(names, p.Name)
	}
	if len(names) == 0 { // without configured peers, all servers run in this process
		for _, p := range storage.States() {
			names = append(names, p.Name)
		}
	}
	server := servers.Sole(storage)
	if server == nil {
		return noderpc.Fixed(names), nil
	}
	roster := membership.NewRoster(server, names)
	return roster, roster
}

// checkNotRemoved fails if this node was removed while it was down. Otherwise it drops departed nodes from the member list.
func checkNotRemoved(ctx context.Context, h *host, records *kv.Bucket) error {
	if h.apiNodes == 1 {
		return nil
	}
	departed, err := membership.Departed(ctx, records)
	if slices.Contains(departed, h.config.Node) {
		return errors.Join(membership.ErrLeft, membership.MarkLeft(h.config.DataDir, h.config.Node))
	}
	h.roster.UseStore(records)
	h.roster.Poll(ctx)
	return err
}

// compareClocks checks this node's clock against its peers. The first check is synchronous, so a wrong clock never serves.
func compareClocks(s *sequence, h *host, nodes *noderpc.Endpoint, broker *mapping.Broker) error {
	s.begin("clock")
	if h.apiNodes == 1 {
		return nil
	}
	end, err := membership.ServeClock(nodes)
	if err != nil {
		return err
	}
	s.onClose(end)
	clock := &h.status.clock
	compare := func(ctx context.Context) {
		clock.Compare(ctx, nodes)
		broker.Node.SetClockWrong(clock.Wrong() != "")
	}
	compare(h.background.Context)
	h.background.Go(func(ctx context.Context) {
		for tick.Sleep(ctx, membership.ClockEvery) {
			compare(ctx)
		}
	})
	return nil
}

// trackCluster exchanges reports with the other nodes.
func trackCluster(s *sequence, c *core) (*membership.Tracker, error) {
	s.begin("cluster state")
	tracker := membership.NewTracker(membership.TrackerOptions{
		Nodes: c.control.nodes, Records: c.control.records, Servers: c.members, System: c.control.system,
		Describe: c.describe, DiskFull: c.queues.usage.Full, Encrypted: c.config.Disk.Encrypted || c.config.Disk.EncryptedVolume,
		Memory: c.memoryReport, OnMemory: c.memory.governor.OnReport, OnVersion: c.state.checkPeerVersion, Log: c.log,
	})
	end, err := tracker.Serve()
	if err != nil {
		return nil, err
	}
	wait := c.background.Every(membership.PollEvery, tracker.Poll)
	s.onClose(func() {
		wait()
		end()
	})
	return tracker, nil
}

// newMover returns the component that moves replicas when nodes join or retire. It stops the node once that has retired.
func newMover(env *environment, plane *controlPlane, server *engine.Supervisor, tracker *membership.Tracker) *membership.Mover {
	return membership.NewMover(membership.MoverOptions{
		Store: plane.records, Supervisor: server, Accounts: plane.accounts, Tracker: tracker, Node: env.config.Node, Log: env.log,
		Left: func() {
			if err := membership.MarkLeft(env.config.DataDir, env.config.Node); err != nil {
				env.log.Error("failed to mark the data directory as retired", "err", err)
			}
			env.state.fail(membership.ErrLeft)
		},
	})
}

// describe returns this node's entry in the cluster status. brief omits findings, key conflicts and per-server details.
func (c *core) describe(brief bool) cluster.Node {
	out := cluster.Node{
		Name: c.config.Node, Version: deploy.Build().Version, Why: c.status.notReady(),
		Uptime: int64(time.Since(c.startedAt) / time.Second), Scrub: c.repair.State(),
		Disk: c.queues.usage.Describe(),
	}
	out.Ready = out.Why == ""
	if brief {
		return out
	}
	out.Findings, out.KeysDiffer = c.repair.Findings(), c.rotation.Conflicts()
	for _, p := range c.storage.States() {
		m := cluster.Member{Name: p.Name, Restarts: p.Restarts, Zone: memberZones(c.config)[p.Name]}
		if err := stats.DescribeServer(p, &m); err != nil {
			m.Why = err.Error()
		} else if err := c.disks.Of(p.Name).Broken(); err != nil && out.Ready {
			m.Why = err.Error() // this server's disk has failed, but the node's other disks work
		} else if c.status.catchingUp.Load() {
			m.Why = c.status.progress.Describe(catchingUp) // a server that is catching up adds no redundancy yet
		}
		m.Up = m.Why == ""
		out.Members = append(out.Members, m)
	}
	return out
}

func memberZones(c config.Config) map[string]string {
	zones := make(map[string]string)
	for _, p := range c.Cluster.Peers {
		zones[p.Name] = p.Zone
	}
	return zones
}
