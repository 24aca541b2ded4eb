package deploy

import (
	"fmt"
	"time"

	"dms/monitor"
	"dms/monitor/cluster"
)

// describe is the report of this node.
func (n *Node) describe(brief bool) cluster.Node {
	d := n.disks.fullest()
	out := cluster.Node{
		Name: n.config.Node, Version: Build().Version, Why: n.notReady(),
		Uptime: int64(time.Since(n.since) / time.Second), Scrub: n.repair.State(),
		Disk: cluster.Disk{Total: d.Total, Used: d.Used, Free: d.Free, KeepFree: d.KeepFree, Reserve: d.Reserve, Full: d.Full},
	}
	out.Disk.LimitUsed = int(n.storeUsage.own.Load())
	out.Disk.Full = d.Full || out.Disk.LimitUsed >= sendPercent
	out.Ready = out.Why == ""
	if brief {
		return out
	}
	out.Findings, out.KeysDiffer = n.repair.Findings(), n.keysDiffer()
	for _, p := range n.storage.States() {
		m := cluster.Member{Name: p.name, Restarts: p.restarts, Zone: n.memberZones()[p.name]}
		if err := p.describe(&m); err != nil {
			m.Why = err.Error()
		} else if err := n.disks.of(p.name).Broken(); err != nil && out.Ready {
			m.Why = err.Error() // one of several disks
		} else if n.catchingUp.Load() {
			m.Why = n.progress.describe(catchingUp) // it adds no redundancy yet
		}
		m.Up = m.Why == ""
		out.Members = append(out.Members, m)
	}
	return out
}

func (p memberState) describe(to *cluster.Member) error {
	if p.member == nil {
		return fmt.Errorf("down: %w", p.down)
	}
	if err := p.member.Serving(); err != nil {
		return err
	}
	var s monitor.Node
	if _, err := readMember(p.member, &s); err != nil {
		return err
	}
	to.Sees, to.Groups, to.Streams, to.Consumers = s.MetaSees, s.RaftGroups, s.LedStreams, s.LedConsumers
	to.Current, to.Behind, to.Offline, to.Used, to.Limit = s.Current, s.Behind, s.Offline, s.StoreUsed, s.StoreLimit
	return nil
}
