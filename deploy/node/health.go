package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/deploy"
	"dms/deploy/engine"
	"dms/deploy/node/readiness"
	"dms/deploy/stats"
	"dms/monitor/cluster"
)

func (n *Node) watchStorage(context.Context) (stop, error) {
	n.background.Go(func(ctx context.Context) {
		select {
		case err := <-n.storage.Failed():
			n.fail(fmt.Errorf("storage: %w", err))
		case <-ctx.Done():
		}
	})
	return nil, nil
}

// startupStatus describes the progress of startup, including any unreachable or rejected peers.
func (n *Node) startupStatus() string {
	s := n.joining.Load()
	if s == nil || s.Server() == nil {
		return n.progress.Describe("starting")
	}
	connected, rejected := s.Server().Neighbours()
	if rejected != "" {
		return "starting: " + rejected
	}
	var missing []string
	for _, p := range n.config.Cluster.Peers {
		if p.Name != n.config.Node && !slices.Contains(connected, p.Name) {
			missing = append(missing, p.Name+" at "+p.Address)
		}
	}
	if len(missing) == 0 {
		return "starting"
	}
	return "starting: there is no connection to " + strings.Join(missing, " and ")
}

// diskFailed reports whether the embedded server is down and cannot restart because the disk rejects writes.
func (n *Node) diskFailed() bool {
	return errors.Is(n.health.Err(time.Now()), engine.ErrStopped) && n.disks.Broken() != nil
}

const draining = "draining"

// notReady returns the reason why the node should receive no requests, or "" if it is ready.
func (n *Node) notReady() string {
	switch {
	case n.draining.Load():
		return draining
	case n.handler.Load() == nil:
		return n.startupStatus()
	}
	if wrong := n.clock.Wrong(); wrong != "" {
		return wrong
	}
	// JetStream notices a broken disk only when it writes to it.
	if err := n.disks.Broken(); err != nil {
		return "cannot store: " + err.Error()
	}
	if err := n.health.Err(time.Now()); err != nil {
		return "cannot store: " + err.Error()
	}
	if n.catchingUp.Load() {
		return n.progress.Describe(catchingUp)
	}
	return ""
}

// watchHealth periodically checks whether storage accepts writes and whether the node is partitioned.
func (n *Node) watchHealth(context.Context) (stop, error) {
	n.background.Every(readiness.CheckEvery, func(context.Context) {
		reason, now := n.storage.Serving(), time.Now()
		n.isolation.Observe(errors.Is(reason, engine.ErrAlone), now)
		n.health.Observe(reason, now)
	})
	return nil, nil
}

// describe returns this node's entry in the cluster status. brief omits findings, key conflicts and per-server details.
func (n *Node) describe(brief bool) cluster.Node {
	out := cluster.Node{
		Name: n.config.Node, Version: deploy.Build().Version, Why: n.notReady(),
		Uptime: int64(time.Since(n.startedAt) / time.Second), Scrub: n.repair.State(),
		Disk: n.usage.Describe(),
	}
	out.Ready = out.Why == ""
	if brief {
		return out
	}
	out.Findings, out.KeysDiffer = n.repair.Findings(), n.rotation.Conflicts()
	for _, p := range n.storage.States() {
		m := cluster.Member{Name: p.Name, Restarts: p.Restarts, Zone: n.memberZones()[p.Name]}
		if err := stats.DescribeServer(p, &m); err != nil {
			m.Why = err.Error()
		} else if err := n.disks.Of(p.Name).Broken(); err != nil && out.Ready {
			m.Why = err.Error() // this server's disk has failed, but the node's other disks work
		} else if n.catchingUp.Load() {
			m.Why = n.progress.Describe(catchingUp) // a server that is catching up adds no redundancy yet
		}
		m.Up = m.Why == ""
		out.Members = append(out.Members, m)
	}
	return out
}
