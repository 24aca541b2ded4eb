package deploy

import (
	"context"
	"sync"
	"time"

	"dms/monitor"
)

func (n *Node) startMonitor(context.Context) (_ stop, err error) {
	n.monitor, err = monitor.Start(monitor.Options{Node: n.config.Node, Version: Build().Version, Series: n.config.Monitoring.SeriesLimit, Log: n.parentLog})
	if err != nil {
		return nil, err
	}
	return n.monitor.Stop, nil
}

// nodeStateFor is for how long the state of the node is kept for further requests of its metrics.
const nodeStateFor = time.Second

func (n *Node) exportNode(context.Context) (stop, error) {
	var mu sync.Mutex
	var last monitor.Node
	var at time.Time
	return nil, n.monitor.Node(func() monitor.Node {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(at) > nodeStateFor {
			last, at = n.state(), time.Now()
		}
		last.Ready = n.notReady() == ""
		last.Scrubbed = n.scrubbed()
		last.OlderKeys, last.KeyConflicts = n.olderKeys(), int64(len(n.keysDiffer()))
		last.Unreadable = n.unreadable.Records()
		last.TokensRecalled, last.TokensVerified = n.credentials.providers.Verified()
		last.PurgedEarly = int64(n.broker.PurgedEarly())
		last.ReadByConsumer, last.ReadDirectly = n.broker.MessagesRead()
		last.LostLeases = n.broker.LostLeases()
		last.Routing = n.broker.RoutingTotals()
		load := n.engineLoad()
		last.SchedulingDelay, last.PacedElections = load.SchedulingDelay, load.PacedElections
		last.Load = nil
		for _, l := range n.facade.Load() {
			last.Load = append(last.Load, monitor.Load(l))
		}
		return last
	})
}

func (n *Node) state() monitor.Node {
	s := monitor.Node{DiskFree: n.disks.fullest().Free, ClockBehind: n.clock.Behind()}
	for _, m := range n.storage.Members() {
		s.StoreCommitted += n.tenants.registry.Committed()
		// A member that is stopping tells nothing, and its figures are missing from the sums.
		if _, err := readMember(m, &s); err != nil && n.background.ctx.Err() == nil {
			n.log.Warn("failed to read the state of the embedded server", "err", err)
		}
	}
	return s
}
