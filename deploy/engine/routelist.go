package engine

import (
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// routesHold is for how long the routes count as the same while their number is. One that was closed is dialled again after a second.
const routesHold = 500 * time.Millisecond

// routeList is for one goroutine that looks at the routes to other members many times a second. The server takes long to describe them.
type routeList struct {
	server *server.Server
	all    []*server.RouteInfo // the newest first
	read   time.Time
}

func (l *routeList) look(now time.Time) []*server.RouteInfo {
	if now.Sub(l.read) >= routesHold || l.server.NumRoutes() != len(l.all) {
		l.all, l.read = nil, now
		if info, err := l.server.Routez(nil); err == nil {
			l.all = info.Routes
		}
		slices.SortFunc(l.all, func(a, b *server.RouteInfo) int { return b.Start.Compare(a.Start) })
	}
	return l.all
}

// members lists the other members that are connected, each once. Routes to an earlier life may still be there.
// The system account's own route does not count, because closeSilentRoutes cannot close it.
func (l *routeList) members(now time.Time) (all []route) {
	for _, r := range l.look(now) {
		if r.RemoteName != "" && r.Account == "" && !slices.ContainsFunc(all, func(other route) bool { return other.name == r.RemoteName }) {
			all = append(all, route{r.RemoteName, r.RemoteID})
		}
	}
	return all
}

// newest returns when the last route was made.
func (l *routeList) newest(now time.Time) time.Time {
	if all := l.look(now); len(all) > 0 {
		return all[0].Start
	}
	return time.Time{}
}

// routes lists the other members that are connected now.
func (m *Member) routes() []route { return (&routeList{server: m.server}).members(time.Now()) }
