package node

import (
	"context"
	"errors"
	"sync/atomic"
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

// memoryControl keeps the node within its memory budget.
type memoryControl struct {
	ledger    *tenancy.MemoryLedger // what each project holds
	guard     *memory.Guard         // detects pressure
	governor  *memory.Governor      // turns pressure into throttling
	throttled atomic.Int64          // number of sends delayed by memory pressure
}

func startMemoryControl(env *environment, telemetry *monitor.Telemetry) (*memoryControl, error) {
	budget := servers.MemoryBudget(env.config)
	env.log.Info("memory budget", "bytes", int64(budget), "max_active_queues", servers.StreamLimit(env.config))
	ledger := tenancy.NewMemoryLedger(int64(budget))
	guard := memory.NewGuard(budget, env.log)
	governor := memory.NewGovernor(budget, ledger, servers.Count(env.config), env.log)
	m := &memoryControl{ledger: ledger, guard: guard, governor: governor}
	env.background.Go(guard.Run)
	env.background.Every(memory.GovernEvery, func(context.Context) {
		governor.Step(time.Now(), guard.UnderPressure(), guard.Critical())
	})
	return m, errors.Join(
		telemetry.Memory(func() monitor.Memory {
			return monitor.Memory{
				Budget: int64(budget), Live: memory.Live(), Pressure: guard.UnderPressure(), Throttled: m.throttled.Load() + ledger.DelayedSends(),
			}
		}),
		telemetry.ProjectMemory(func() monitor.ProjectMemory {
			return monitor.ProjectMemory{Charges: ledger.Charges(), Throttled: governor.Throttled(), ThrottlesAll: governor.ThrottlesAll()}
		}),
	)
}

// chargeStreams counts each project's stream replicas towards its memory use.
func (h *host) chargeStreams(context.Context) {
	h.memory.governor.SetStreams(servers.StreamsByProject(h.storage))
}

// memoryReport is what this node shares with its peers. It asks for no throttling during a catch-up, which itself causes pressure.
func (h *host) memoryReport() memory.Report {
	r := h.memory.governor.Report()
	if h.status.catchingUp.Load() {
		r.All, r.Throttled = false, nil
	}
	return r
}

// slowsAllTargets reports whether memory pressure requires slowing down message forwarding in all projects.
func (h *host) slowsAllTargets() bool {
	return h.memory.governor.ThrottlesAll() && !h.status.catchingUp.Load()
}

// admitSend delays a send while memory pressure throttles all projects, and fails after throttleFor.
func (m *memoryControl) admitSend(ctx context.Context) error {
	for waited := time.Duration(0); m.governor.ThrottlesAll(); waited += throttlePoll {
		if waited == 0 {
			m.throttled.Add(1)
		}
		if waited >= throttleFor || !tick.Sleep(ctx, throttlePoll) {
			return errMemoryPressure
		}
	}
	return nil
}
