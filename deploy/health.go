package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"dms/deploy/engine"
)

const (
	healthEvery = 500 * time.Millisecond
	// leaderless is how long the cluster may be without a leader before the node is not ready. An
	// election takes 4 to 9 s, and requests wait for it. If the nodes were not ready meanwhile,
	// load balancers would have no node left.
	leaderless = 12 * time.Second
	// aloneFor is how long it may be without routes. A broken one is dialled again after a second.
	aloneFor = 2 * time.Second
)

// health knows whether the node can store. It reports a cause that lasts, and no election. The zero
// value is healthy.
type health struct {
	mu    sync.Mutex
	since time.Time // when it began to be wrong; zero while it is well
	why   error
}

// look notes why the node cannot store now, or nil.
func (h *health) look(why error, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.why = why
	switch {
	case why == nil:
		h.since = time.Time{}
	case h.since.IsZero():
		h.since = now
	}
}

// trouble returns why the node cannot store, or nil. Lost storage is reported at once, because it
// does not come back by itself.
func (h *health) trouble(now time.Time) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.why == nil {
		return nil
	}
	for _, lost := range []error{engine.ErrStopped, engine.ErrStorageLost, engine.ErrFailed} {
		if errors.Is(h.why, lost) {
			return h.why
		}
	}
	patience := leaderless
	if errors.Is(h.why, engine.ErrAlone) {
		patience = aloneFor
	}
	if now.Sub(h.since) < patience {
		return nil
	}
	return h.why
}

// watchStorage has the node fail if its storage has failed for good.
func (n *Node) watchStorage(context.Context) (stop, error) {
	n.background.start(func(ctx context.Context) {
		select {
		case err := <-n.storage.Failed():
			n.fail(fmt.Errorf("storage: %w", err))
		case <-ctx.Done():
		}
	})
	return nil, nil
}

// watchHealth watches whether the node can store.
func (n *Node) watchHealth(context.Context) (stop, error) {
	n.background.start(func(ctx context.Context) {
		tick := time.NewTicker(healthEvery)
		defer tick.Stop()
		for {
			why, now := n.storage.Serving(), time.Now()
			n.isolation.observe(errors.Is(why, engine.ErrAlone), now)
			n.health.look(why, now)
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
		}
	})
	return nil, nil
}

// starting says what the start waits for, as far as that is another node.
func (n *Node) starting() string {
	s := n.joining.Load()
	if s == nil || s.Member() == nil {
		return n.progress.describe("starting")
	}
	there, refused := s.Member().Neighbours()
	if refused != "" {
		return "starting: " + refused
	}
	var missing []string
	for _, p := range n.config.Cluster.Peers {
		if p.Name != n.config.Node && !slices.Contains(there, p.Name) {
			missing = append(missing, p.Name+" at "+p.Address)
		}
	}
	if len(missing) == 0 {
		return "starting"
	}
	return "starting: there is no connection to " + strings.Join(missing, " and ")
}

// withoutDisk reports whether the storage is lost, and cannot be started again since the disk takes no writes.
func (n *Node) withoutDisk() bool {
	return errors.Is(n.health.trouble(time.Now()), engine.ErrStopped) && n.disks.broken() != nil
}

const draining = "draining"

// notReady says why the node should get no requests, or "".
func (n *Node) notReady() string {
	switch {
	case n.draining.Load():
		return draining
	case n.handler.Load() == nil:
		return n.starting()
	}
	if wrong := n.clock.Wrong(); wrong != "" {
		return wrong
	}
	// JetStream notices a broken disk only when it writes to it.
	if err := n.disks.broken(); err != nil {
		return "cannot store: " + err.Error()
	}
	if err := n.health.trouble(time.Now()); err != nil {
		return "cannot store: " + err.Error()
	}
	if n.catchingUp.Load() {
		return n.progress.describe(catchingUp)
	}
	return ""
}
