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

// routeCacheTTL is how long the list of routes (connections to peers) is cached while their number is unchanged. A closed
// route is redialled after a second.
const routeCacheTTL = 500 * time.Millisecond

// routeList caches the list of connections to peers (NATS routes) for frequent polling, because nats-server's Routez call is
// slow. It is not safe for concurrent use.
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

// newest returns when the most recent connection to a peer was opened, or the zero time if there is none.
func (l *routeList) newest(now time.Time) time.Time {
	if all := l.get(now); len(all) > 0 {
		return all[0].Start
	}
	return time.Time{}
}

// routes lists the currently connected peers.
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

// Neighbours returns the names of the connected peers, and the reason why a peer's connection was recently rejected, or ""
// if none was.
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

// A ping and its response wait behind all other data on their route (a connection between two servers), which takes seconds
// under overload. Closing the route then loses its queued data, and deposes the Raft leaders whose heartbeats it carries.
// nats-server is therefore configured to allow many unanswered pings, and this package closes the pooled routes to a peer
// early only if all of them are silent.

const (
	// maxPingsOut is the number of unanswered pings after which nats-server closes a connection to a peer.
	maxPingsOut = 12
	// silentChecks is the number of consecutive checks without data or a ping response after which a peer counts as
	// unresponsive. Checks are counted instead of time, because this process may have been paused.
	silentChecks     = 4
	silentCheckEvery = routePingInterval / silentChecks
)

// closeSilentRoutes closes the connections to hung or partitioned peers early, until ctx ends. While this server is
// overloaded, only nats-server's longer ping timeout applies.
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

// routeHistory is the activity of a connection to a peer (a NATS route) as of the last liveness check.
type routeHistory struct {
	received int64 // total bytes received on this connection to a peer
	silent   int   // number of consecutive checks without data or a ping response from the peer
}

// expireIfSilent makes all connections (routes) to one peer time out early if the peer is silent. A peer is silent after
// silentChecks checks without activity on any route. The first map holds the routes' previous history, and the second
// receives the updated history.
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
