package engine

import (
	"context"
	"log/slog"
	"time"

	"dms/deploy/engine/internal/natspriv"
)

// A ping and its response wait behind everything else on their route, under overload for seconds. Closing the route then loses
// what it has queued, and costs the leaders whose heartbeats it carries. So the server allows every route many unanswered
// pings, and the member closes the pooled routes to a peer early only if all of them are silent.

const (
	// maxPingsOut unanswered pings make the server close a route.
	maxPingsOut = 12
	// A peer is silent after silentChecks checks in a row without a sign of life. Checks are counted, and not time, since this
	// process may have been paused.
	silentChecks     = 4
	silentCheckEvery = routePingInterval / silentChecks
)

// closeSilentRoutes detects hung and partitioned peers. An overloaded member leaves that to the server's timeout.
func (m *Member) closeSilentRoutes(ctx context.Context) {
	t := time.NewTicker(silentCheckEvery)
	defer t.Stop()
	var before map[uint64]routeHistory
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		peers, err := natspriv.RoutesOf(m.server)
		if err != nil {
			m.log.LogAttrs(ctx, slog.LevelWarn, "cannot read nats-server route state; a hung peer is detected after 12 s", slog.Any("err", err))
			return
		}
		if m.Load().Overloaded {
			before = nil
			continue
		}
		now := make(map[uint64]routeHistory, len(before))
		for _, routes := range peers {
			expireIfSilent(routes, before, now)
		}
		before = now
	}
}

// routeHistory is the activity of a route as of the last liveness check.
type routeHistory struct {
	received int64 // total bytes received on the route
	silent   int   // checks since the peer's last sign of life
}

// expireIfSilent makes the routes to one peer time out early if none has shown activity for silentChecks checks. It
// reads their history from before, and writes the updated history to now.
func expireIfSilent[R routeConn](routes []R, before, now map[uint64]routeHistory) {
	alive := false
	for _, r := range routes {
		h, known := before[r.ID()]
		received := r.Received()
		alive = alive || !known || received != h.received || r.Unanswered() == 0
		now[r.ID()] = routeHistory{received, h.silent + 1}
	}
	for _, r := range routes {
		switch h := now[r.ID()]; {
		case alive:
			now[r.ID()] = routeHistory{received: h.received}
		case h.silent >= silentChecks:
			r.Expire(maxMissedPings, maxPingsOut)
		}
	}
}

// routeConn is the interface of natspriv.Route. Tests substitute it.
type routeConn interface {
	ID() uint64
	Received() int64
	Unanswered() int
	Expire(from, limit int)
}
