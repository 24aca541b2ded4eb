package engine

import (
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// swallowing is a connection whose writes never arrive.
type swallowing struct{ net.Conn }

func (swallowing) Write(b []byte) (int, error) { return len(b), nil }

func TestARouteWithoutAnswersIsKeptForSomeTimeWhileItsMemberIsThere(t *testing.T) {
	t.Parallel()
	cluster := start(t)
	waitReady(t, cluster)
	s := cluster.Member(0).server
	list := func() []*server.RouteInfo { return (&routeList{server: s}).look(time.Now()) }
	var route routeConn
	wait(t, func() string {
		all := list()
		if len(all) < 8 || time.Since(all[0].Start) < 2*time.Second {
			return "members still dial each other"
		}
		members, err := routeConnsOf(s)
		if err != nil {
			t.Fatal(err)
		}
		route = members[0][0]
		return ""
	})
	conn, err := fieldOf[net.Conn](route.client, "nc")
	if err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	route.lock.Lock()
	*conn = swallowing{*conn}
	route.lock.Unlock()
	wait(t, func() string {
		if slices.ContainsFunc(list(), func(r *server.RouteInfo) bool { return r.Rid == *route.id }) {
			return "the route is open"
		}
		return ""
	})
	if took, least := time.Since(begin), (mostPings+2)*pingRoutes; took < least {
		t.Errorf("the route was closed after %v, want more than %v", took, least)
	}
}

func TestOnlyRoutesToAMemberThatIsThereAreSpared(t *testing.T) {
	for name, row := range map[string]struct {
		unanswered int   // pings on the other route
		receives   int64 // bytes on it
		want       int
	}{
		"silent":                  {1, 0, 0},
		"answers on another one":  {0, 0, mostSpared},
		"is heard on another one": {1, 100, mostSpared},
	} {
		slow := routeConn{lock: new(sync.RWMutex), id: new(uint64(1)), received: new(int64(5)), unanswered: new(0)}
		other := routeConn{lock: new(sync.RWMutex), id: new(uint64(2)), received: new(int64(5)), unanswered: &row.unanswered}
		var before map[uint64]routeHistory
		spared := 0
		for range 3 * mostSpared {
			*slow.unanswered = mostPings
			*other.received += row.receives
			now := make(map[uint64]routeHistory)
			spare([]routeConn{slow, other}, before, now)
			before, spared = now, spared+mostPings-*slow.unanswered
		}
		if spared != row.want {
			t.Errorf("%s: %d pings are spared, want %d", name, spared, row.want)
		}
	}
}
