package node

import (
	"context"
	"errors"
	"slices"

	"dms/deploy/membership"
	"dms/deploy/node/servers"
	"dms/tenancy/base/tick"
)

func (n *Node) checkNotRetired(context.Context) (stop, error) {
	return nil, membership.CheckNotLeft(n.config.DataDir)
}

// checkNotRemoved fails if this node was removed while it was down. Otherwise it drops departed nodes from the member list.
func (n *Node) checkNotRemoved(ctx context.Context) (stop, error) {
	if n.apiNodes == 1 {
		return nil, nil
	}
	departed, err := membership.Departed(ctx, n.control)
	if slices.Contains(departed, n.config.Node) {
		return nil, errors.Join(membership.ErrLeft, membership.MarkLeft(n.config.DataDir, n.config.Node))
	}
	n.roster.UseStore(n.control)
	n.roster.Poll(ctx)
	return nil, err
}

// compareClocks checks this node's clock against its peers. The first check is synchronous, so a wrong clock never serves.
func (n *Node) compareClocks(context.Context) (stop, error) {
	if n.apiNodes == 1 {
		return nil, nil
	}
	end, err := membership.ServeClock(n.nodes)
	if err != nil {
		return nil, err
	}
	compare := func(ctx context.Context) {
		n.clock.Compare(ctx, n.nodes)
		n.broker.Node.SetClockWrong(n.clock.Wrong() != "")
	}
	compare(n.background.Context)
	n.background.Go(func(ctx context.Context) {
		for tick.Sleep(ctx, membership.ClockEvery) {
			compare(ctx)
		}
	})
	return closing(end), nil
}

func (n *Node) startClusterState(context.Context) (stop, error) {
	n.cluster = membership.NewTracker(membership.TrackerOptions{
		Nodes: n.nodes, Records: n.control, Servers: n.members, System: n.system,
		Describe: n.describe, DiskFull: n.usage.Full, Encrypted: n.config.Disk.Encrypted || n.config.Disk.EncryptedVolume, Log: n.log,
		Memory: n.memoryReport, OnMemory: n.governor.OnReport, OnVersion: n.checkPeerVersion,
	})
	end, err := n.cluster.Serve()
	if err != nil {
		return nil, err
	}
	wait := n.background.Every(membership.PollEvery, n.cluster.Poll)
	return closing(func() { wait(); end() }), nil
}

// startMoves moves replicas when nodes join or retire, unless all servers run in this process.
func (n *Node) startMoves(context.Context) (stop, error) {
	one := servers.Sole(n.storage)
	if one == nil {
		return nil, nil
	}
	m := membership.NewMover(membership.MoverOptions{
		Store: n.control, Supervisor: one, Accounts: n.tenants.Accounts, Tracker: n.cluster, Node: n.config.Node, Log: n.log,
		Left: func() {
			if err := membership.MarkLeft(n.config.DataDir, n.config.Node); err != nil {
				n.log.Error("failed to mark the data directory as retired", "err", err)
			}
			n.fail(membership.ErrLeft)
		},
	})
	return closing(n.background.Every(membership.MoveEvery, m.Step)), nil
}

func (n *Node) memberNames() []string {
	var names []string
	for _, p := range n.config.Cluster.Peers {
		names = append(names, p.Name)
	}
	if len(names) == 0 { // without configured peers, all servers run in this process
		for _, p := range n.storage.States() {
			names = append(names, p.Name)
		}
	}
	return names
}

func (n *Node) memberZones() map[string]string {
	zones := make(map[string]string)
	for _, p := range n.config.Cluster.Peers {
		zones[p.Name] = p.Zone
	}
	return zones
}
