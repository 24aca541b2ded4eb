package node

import (
	"context"
	"errors"
	"time"

	"dms/deploy/memory"
	"dms/deploy/node/servers"
	"dms/monitor"
	"dms/tenancy"
	"dms/tenancy/base/tick"
)

const (
	// throttleFor is how long a send waits for memory pressure to end before it is rejected.
	throttleFor       = 2 * time.Second
	throttlePoll      = 100 * time.Millisecond
	countStreamsEvery = 20 * time.Second
)

var errMemoryPressure = errors.New("a node is close to its memory budget")

func (n *Node) guardMemory(context.Context) (stop, error) {
	budget := servers.MemoryBudget(n.config)
	n.log.Info("memory budget", "bytes", int64(budget), "max_active_queues", servers.StreamLimit(n.config))
	n.ledger = tenancy.NewMemoryLedger(int64(budget))
	n.memory = memory.NewGuard(budget, n.log)
	n.governor = memory.NewGovernor(budget, n.ledger, servers.Count(n.config), n.log)
	n.background.Go(n.memory.Run)
	n.background.Every(memory.GovernEvery, func(context.Context) {
		n.governor.Step(time.Now(), n.memory.UnderPressure(), n.memory.Critical())
	})
	return nil, errors.Join(
		n.monitor.Memory(func() monitor.Memory {
			return monitor.Memory{
				Budget: int64(budget), Live: memory.Live(), Pressure: n.memory.UnderPressure(), Throttled: n.throttled.Load() + n.ledger.DelayedSends(),
			}
		}),
		n.monitor.ProjectMemory(func() monitor.ProjectMemory {
			return monitor.ProjectMemory{Charges: n.ledger.Charges(), Throttled: n.governor.Throttled(), ThrottlesAll: n.governor.ThrottlesAll()}
		}),
	)
}

// chargeStreams periodically counts each project's stream replicas towards its memory use.
func (n *Node) chargeStreams(context.Context) (stop, error) {
	return closing(n.background.Every(countStreamsEvery, func(context.Context) {
		n.governor.SetStreams(servers.StreamsByProject(n.storage))
	})), nil
}

// memoryReport is what this node shares with its peers. It asks for no throttling during a catch-up, which itself causes pressure.
func (n *Node) memoryReport() memory.Report {
	r := n.governor.Report()
	if n.catchingUp.Load() {
		r.All, r.Throttled = false, nil
	}
	return r
}

// slowsAllTargets reports whether memory pressure requires slowing down message forwarding in all projects.
func (n *Node) slowsAllTargets() bool { return n.governor.ThrottlesAll() && !n.catchingUp.Load() }

// admitSend delays a send while memory pressure throttles all projects, and fails after throttleFor.
func (n *Node) admitSend(ctx context.Context) error {
	for waited := time.Duration(0); n.governor.ThrottlesAll(); waited += throttlePoll {
		if waited == 0 {
			n.throttled.Add(1)
		}
		if waited >= throttleFor || !tick.Sleep(ctx, throttlePoll) {
			return errMemoryPressure
		}
	}
	return nil
}
