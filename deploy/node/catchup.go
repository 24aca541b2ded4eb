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
// status.catchingUp set, if only queue replicas are behind and copying their messages takes long.
func (h *host) awaitReplicas(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	ready := make(chan error, 1)
	defer h.background.Go(func(context.Context) { ready <- h.storage.Ready(ctx) })()
	defer cancel()
	for began, pause := time.Now(), catchUpPoll; ; {
		select {
		case err := <-ready:
			h.status.progress.Clear()
			return err
		case <-time.After(pause):
		}
		checked := time.Now()
		copied, remaining, onlyQueues := servers.CatchUps(h.storage)
		pause = max(catchUpPoll, 9*time.Since(checked)) // spend at most a tenth of the time on these checks
		if remaining == 0 {
			if lagging := servers.Lagging(h.storage); lagging > 0 {
				h.status.progress.Set(h.log, fmt.Sprintf("catching up with the leaders of %d replicas", lagging))
			}
			continue
		}
		h.status.progress.Set(h.log, fmt.Sprintf("copied %d of %d messages from other nodes", copied, copied+remaining))
		long := remaining >= longCatchUpMessages || time.Since(began) > longCatchUp
		if long && onlyQueues && h.apiNodes > 1 && h.status.catchingUp.CompareAndSwap(false, true) {
			return nil
		}
	}
}

// finishCatchUp waits for the replicas that the node was still copying when it opened its API.
func (h *host) finishCatchUp(ctx context.Context) error {
	h.log.Info("serving requests through other nodes while replicas catch up")
	if err := h.awaitReplicas(ctx); err != nil {
		return fmt.Errorf("catch up: %w", err)
	}
	h.status.catchingUp.Store(false)
	return nil
}
