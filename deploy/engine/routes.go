package engine

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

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
