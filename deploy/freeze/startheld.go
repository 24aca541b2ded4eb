package freeze

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"dms/deploy/node/task"
	"dms/tenancy/base/tick"
	"dms/tenancy/registry"
	"dms/tenancy/storage/noderpc"
)

// peersStartFor limits the wait for connected nodes that have not reported their setting, so that a stuck node blocks no other.
const peersStartFor = 10 * time.Second

// startState is a node's response to the nodes that start.
type startState struct {
	StartHeld bool `json:"start_held"`
	Running   bool `json:"running"` // StartHold.Apply has returned
}

var startTopic = noderpc.Topic[struct{}, startState]{Name: "startheld", Timeout: 250 * time.Millisecond}

// StartHold implements tenants.start_held. Every node runs it, because another node may have the setting.
type StartHold struct {
	Enabled   bool
	Nodes     *noderpc.Endpoint
	Connected func() []string // names of the members that have a route to this node

	running atomic.Bool
}

// Serve responds to starting nodes. It must precede Apply, because those nodes wait for each other.
func (h *StartHold) Serve() (stop func(), err error) {
	return startTopic.Serve(h.Nodes, func(struct{}) (startState, error) { return startState{h.Enabled, h.running.Load()}, nil })
}

// Apply holds all projects if this start calls for it. It must return before the node starts anything that calls an endpoint.
func (h *StartHold) Apply(ctx context.Context, projects *registry.Registry) error {
	var hold bool
	err := task.Retry(ctx, h.Nodes.Log, "ask the other nodes for tenants.start_held", func(ctx context.Context) (err error) {
		hold, err = h.decide(ctx)
		return err
	})
	if err != nil {
		return err
	}
	err = task.Retry(ctx, h.Nodes.Log, "apply tenants.start_held", func(ctx context.Context) error {
		if !hold {
			return projects.Refresh(ctx) // another node may have held them since this one read the list
		}
		n, err := projects.HoldAll(ctx)
		if err == nil {
			h.Nodes.Log.WarnContext(ctx, `all projects are held because of tenants.start_held; they call no endpoint until "dms project activate"`, "projects", n)
		}
		return err
	})
	h.running.Store(err == nil)
	return err
}

// decide reports whether any node has the setting, unless this node joins a running cluster that has already applied it.
func (h *StartHold) decide(ctx context.Context) (hold bool, err error) {
	if h.Nodes.Count() == 1 {
		return h.Enabled, nil
	}
	peers := make(map[string]startState)
	for until := time.Now().Add(peersStartFor); ; {
		silent, err := h.ask(ctx, peers)
		if err != nil {
			return false, err
		}
		wanted, applied, running := h.Enabled, false, 0
		for _, p := range peers {
			wanted = wanted || p.StartHeld
			if p.Running {
				applied, running = applied || p.StartHeld, running+1
			}
		}
		switch {
		case applied && 2*running >= h.Nodes.Count(), !wanted && running > 0:
			return false, nil
		case silent == 0 || time.Now().After(until):
			return wanted, nil
		case !tick.Sleep(ctx, askEvery):
			return false, context.Cause(ctx)
		}
	}
}

// ask adds the states of the connected nodes to peers, and returns how many have not responded yet.
func (h *StartHold) ask(ctx context.Context, peers map[string]startState) (silent int, err error) {
	names := slices.Compact(slices.Sorted(slices.Values(h.Connected())))
	if len(names) == 0 {
		return 0, nil
	}
	r, err := startTopic.Call(ctx, h.Nodes.Among(names), struct{}{})
	if err != nil {
		return 0, err
	}
	for name, parts := range r.ByNode {
		if name != h.Nodes.Name {
			peers[name] = parts[0]
		}
	}
	for _, name := range r.Missing {
		if _, known := peers[name]; !known {
			silent++
		}
	}
	return silent, nil
}
