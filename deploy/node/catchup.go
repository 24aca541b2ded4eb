package node

import (
	"context"
	"fmt"
	"time"

	"dms/deploy/node/servers"
)

// While a node copies large queues from its peers, it serves requests through the other replicas. It still reports that
// it is not ready, because operators and orchestrators take readiness as permission to stop the next node. See DESIGN.md.

const (
	catchingUp = "catching up"
	// A catch-up is long if longCatchUpMessages remain to be copied, or it has run for longCatchUp.
	longCatchUpMessages = 50_000
	longCatchUp         = 15 * time.Second
	catchUpPoll         = 500 * time.Millisecond
)

// awaitReplicas waits until the node's replicas are current, and reports the progress. The first call returns early, with
// n.catchingUp set, if only queue replicas are behind and copying their messages takes long.
func (n *Node) awaitReplicas(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	ready := make(chan error, 1)
	defer n.background.Go(func(context.Context) { ready <- n.storage.Ready(ctx) })()
	defer cancel()
	for began, pause := time.Now(), catchUpPoll; ; {
		select {
		case err := <-ready:
			n.progress.Clear()
			return err
		case <-time.After(pause):
		}
		checked := time.Now()
		copied, remaining, onlyQueues := servers.CatchUps(n.storage)
		if pause = max(catchUpPoll, 9*time.Since(checked)); remaining == 0 {
			if lagging := servers.Lagging(n.storage); lagging > 0 {
				n.progress.Set(n.log, fmt.Sprintf("catching up with the leaders of %d replicas", lagging))
			}
			continue
		}
		n.progress.Set(n.log, fmt.Sprintf("copied %d of %d messages from other nodes", copied, copied+remaining))
		long := remaining >= longCatchUpMessages || time.Since(began) > longCatchUp
		if long && onlyQueues && n.apiNodes > 1 && n.catchingUp.CompareAndSwap(false, true) {
			return nil
		}
	}
}

// afterCatchUp postpones a component that needs complete replicas until finishCatchUp, if the node is catching up.
func (n *Node) afterCatchUp(p component) component {
	return component{p.name, func(ctx context.Context) (stop, error) {
		if !n.catchingUp.Load() {
			return p.start(ctx)
		}
		n.postponed = append(n.postponed, p)
		return nil, nil
	}}
}

func (n *Node) finishCatchUp(ctx context.Context) (stop, error) {
	if !n.catchingUp.Load() {
		return nil, nil
	}
	n.log.Info("serving requests through other nodes while replicas catch up")
	if err := n.awaitReplicas(ctx); err != nil {
		return nil, fmt.Errorf("catch up: %w", err)
	}
	n.catchingUp.Store(false)
	return nil, n.start(ctx, n.postponed)
}
