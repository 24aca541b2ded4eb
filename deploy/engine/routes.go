package engine

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"dms/deploy/engine/internal/natspriv"
	"dms/tenancy/base/tick"

	"github.com/nats-io/nats-server/v2/server"
)

// routeCacheTTL is how long the list of routes is cached while their number is unchanged. A closed route is redialled after 1 s.
const routeCacheTTL = 500 * time.Millisecond

// routeList caches nats-server's slow Routez for frequent polling. It is not safe for concurrent use.
type routeList struct {
	server *server.Server
	all    []*server.RouteInfo // cached routes, newest first
	read   time.Time
}

func (l *routeList) get(now time.Time) []*server.RouteInfo {
	if now.Sub(l.read) >= routeCacheTTL || l.server.NumRoutes() != len(l.all) {
		l.all, l.read = nil, now
		if info, err := l.server.Routez(nil); err == nil {
			l.all = info.Routes
		}
		slices.SortFunc(l.all, func(a, b *server.RouteInfo) int { return b.Start.Compare(a.Start) })
	}
	return l.all
}

// members lists each connected peer once, by its newest connection (route), since routes from before a restart may linger.
// It ignores the system account's dedicated route, which closeSilentRoutes cannot close.
func (l *routeList) members(now time.Time) (all []route) {
	for _, r := range l.get(now) {
		if r.RemoteName != "" && r.Account == "" && !slices.ContainsFunc(all, func(other route) bool { return other.name == r.RemoteName }) {
			all = append(all, route{r.RemoteName, r.RemoteID})
		}
	}
	return all
}

func (l *routeList) newest(now time.Time) time.Time {
	if all := l.get(now); len(all) > 0 {
		return all[0].Start
	}
	return time.Time{}
}

func (m *Server) routes() []route { return (&routeList{server: m.server}).members(time.Now()) }

// rejectedRoutes records why a peer's connection (NATS route) was last rejected. nats-server reports that only in its log.
type rejectedRoutes struct {
	mu     sync.Mutex
	reason string
	at     time.Time
}

// rejectionTTL is how long the reason for rejecting a peer's connection is still reported. Peers redial every second.
const rejectionTTL = 10 * time.Second

var rejectionReasons = []struct {
	pattern *regexp.Regexp
	reason  string
}{
	{regexp.MustCompile(`TLS route handshake error: `), "a node has other keys, or none: all nodes need the same keys directory"},
	{regexp.MustCompile(`Remote server has a duplicate name: "(.*)"`), "two nodes have the name $1"},
}

func (r *rejectedRoutes) observe(text string) {
	if strings.Contains(text, "i/o timeout") { // a timeout indicates a slow peer, not wrong keys
		return
	}
	for _, one := range rejectionReasons {
		if m := one.pattern.FindStringSubmatchIndex(text); m != nil {
			r.mu.Lock()
			r.reason, r.at = string(one.pattern.ExpandString(nil, one.reason, text, m)), time.Now()
			r.mu.Unlock()
		}
	}
}

// Neighbours returns the names of the connected peers, and why a peer's route was recently rejected, if one was.
func (m *Server) Neighbours() (names []string, rejected string) {
	for _, r := range m.routes() {
		names = append(names, r.name)
	}
	m.rejected.mu.Lock()
	defer m.rejected.mu.Unlock()
	if time.Since(m.rejected.at) < rejectionTTL {
		rejected = m.rejected.reason
	}
	return names, rejected
}

// A ping and its response wait behind all other data on their route, which takes seconds under overload. nats-server therefore allows many
// unanswered pings, and only routes to a silent peer are closed early; see DESIGN.md, "Overload".

const (
	// maxPingsOut is the number of unanswered pings after which nats-server closes a connection to a peer.
	maxPingsOut = 12
	// A peer is silent after silentChecks without data or a ping response. They are counted, because this process may be paused.
	silentChecks     = 4
	silentCheckEvery = routePingInterval / silentChecks
)

// closeSilentRoutes closes the routes to hung or partitioned peers early, unless this server is overloaded.
func (m *Server) closeSilentRoutes(ctx context.Context) {
	var before map[uint64]routeHistory
	for range tick.Every(ctx, silentCheckEvery) {
		peers, err := natspriv.RoutesOf(m.server)
		if err != nil {
			m.warn("cannot read nats-server route state; a hung peer is detected after 12 s", err)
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

type routeHistory struct {
	received int64 // total bytes received on this connection to a peer
	silent   int   // number of consecutive checks without data or a ping response from the peer
}

// expireIfSilent makes all routes to one peer time out early if none has been active for silentChecks. It fills now from before.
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

// routeConn is a connection to a peer server, as implemented by natspriv.Route. Tests substitute it.
type routeConn interface {
	ID() uint64
	Received() int64
	Unanswered() int
	Expire(from, limit int)
}
