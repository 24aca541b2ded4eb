package engine

import (
	"context"
	"log/slog"
	"time"

	"dms/deploy/engine/internal/natspriv"
)

// A ping and its answer wait behind all else on their route, under overload for seconds. The server would close the route then, and
// lose what is on its way. So a route gets more time while its member shows in another way that it is there.

const (
	busyEvery = pingRoutes / 4
	// mostSpared is how many more pings one route may leave without an answer.
	mostSpared = 10
)

// spareBusyRoutes keeps routes open that are only slow.
func (m *Member) spareBusyRoutes(ctx context.Context) {
	t := time.NewTicker(busyEvery)
	defer t.Stop()
	var before map[uint64]routeHistory
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		members, err := natspriv.RoutesOf(m.server)
		if err != nil {
			m.log.LogAttrs(ctx, slog.LevelWarn, "cannot read nats-server route state; routes may time out under overload", slog.Any("err", err))
			return
		}
		now := make(map[uint64]routeHistory, len(before))
		for _, routes := range members {
			spare(routes, before, now)
		}
		before = now
	}
}

// routeHistory is what the looks have seen of a route.
type routeHistory struct {
	received int64 // bytes
	spared   int   // pings since the last answer
}

// spare looks at the routes to one member, and notes in now what it has seen.
func spare[R routeConn](routes []R, before, now map[uint64]routeHistory) {
	there := false
	for _, r := range routes {
		h, known := before[r.ID()]
		received := r.Received()
		there = there || known && received != h.received
		h.received = received
		if r.Unanswered() == 0 {
			there, h.spared = true, 0
		}
		now[r.ID()] = h
	}
	for _, r := range routes {
		h := now[r.ID()]
		if there && h.spared < mostSpared && r.ForgivePing(mostPings) {
			h.spared++
		}
		now[r.ID()] = h
	}
}

// routeConn is a natspriv.Route.
type routeConn interface {
	ID() uint64
	Received() int64
	Unanswered() int
	ForgivePing(limit int) bool
}
