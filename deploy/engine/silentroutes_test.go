package engine

import (
	"errors"
	"net"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// blackholeConn is a connection whose writes never arrive.
type blackholeConn struct{ net.Conn }

func (blackholeConn) Write(b []byte) (int, error) { return len(b), nil }

func TestSilentRouteToALivePeerGetsTheLongTimeout(t *testing.T) {
	t.Parallel()
	cluster := start(t)
	waitReady(t, cluster)
	s := cluster.Server(0).server
	list := func() []*server.RouteInfo { return (&routeList{server: s}).get(time.Now()) }
	var route reflect.Value
	wait(t, func() string {
		all := list()
		if len(all) < 8 || time.Since(all[0].Start) < 2*time.Second {
			return "members still dial each other"
		}
		routes, err := cluster.Server(0).routesTo(cluster.Server(1))
		if err != nil {
			t.Fatal(err)
		}
		route = routes[0].Elem()
		return ""
	})
	conn, noConn := fieldOf[net.Conn](route, "nc")
	lock, noLock := fieldOf[sync.RWMutex](route, "mu")
	if err := errors.Join(noConn, noLock); err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	lock.Lock()
	*conn = blackholeConn{*conn}
	lock.Unlock()
	wait(t, func() string {
		if slices.ContainsFunc(list(), func(r *server.RouteInfo) bool { return r.Rid == route.FieldByName("cid").Uint() }) {
			return "the route is open"
		}
		return ""
	})
	if took, least := time.Since(begin), (maxMissedPings+2)*routePingInterval; took < least {
		t.Errorf("the route was closed after %v, want more than %v", took, least)
	}
}

type fakeRoute struct {
	id         uint64
	received   int64
	unanswered int
}

func (r *fakeRoute) ID() uint64      { return r.id }
func (r *fakeRoute) Received() int64 { return r.received }
func (r *fakeRoute) Unanswered() int { return r.unanswered }

func (r *fakeRoute) Expire(from, limit int) {
	if r.unanswered >= from {
		r.unanswered = limit
	}
}

func TestOnlyRoutesToASilentPeerExpireEarly(t *testing.T) {
	for name, row := range map[string]struct {
		checks     int
		unanswered int   // unanswered pings on the peer's second route
		receives   int64 // bytes received on the second route per check
		want       int
	}{
		"silent":                  {1 + silentChecks, 1, 0, maxPingsOut},
		"silent for a moment":     {silentChecks, 1, 0, maxMissedPings},
		"answers on another one":  {50, 0, 0, maxMissedPings},
		"is heard on another one": {50, 1, 100, maxMissedPings},
	} {
		slow, other := &fakeRoute{1, 5, maxMissedPings}, &fakeRoute{2, 5, row.unanswered}
		var before map[uint64]routeHistory
		for range row.checks {
			other.received += row.receives
			now := make(map[uint64]routeHistory)
			expireIfSilent([]routeConn{slow, other}, before, now)
			before = now
		}
		if slow.unanswered != row.want || other.unanswered != row.unanswered {
			t.Errorf("%s: the routes count %d and %d pings, want %d and %d", name, slow.unanswered, other.unanswered, row.want, row.unanswered)
		}
	}
}
