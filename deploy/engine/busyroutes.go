package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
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
		members, err := routeConnsOf(m.server)
		if err != nil {
			m.log.LogAttrs(ctx, slog.LevelWarn, "an overload may close routes to other members: the engine is another one", slog.Any("err", err))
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
func spare(routes []routeConn, before, now map[uint64]routeHistory) {
	there := false
	for _, r := range routes {
		h, known := before[*r.id]
		received := atomic.LoadInt64(r.received)
		there = there || known && received != h.received
		h.received = received
		r.lock.RLock()
		if *r.unanswered == 0 {
			there, h.spared = true, 0
		}
		r.lock.RUnlock()
		now[*r.id] = h
	}
	for _, r := range routes {
		h := now[*r.id]
		r.lock.Lock()
		if there && *r.unanswered >= mostPings && h.spared < mostSpared {
			*r.unanswered--
			h.spared++
		}
		r.lock.Unlock()
		now[*r.id] = h
	}
}

// routeConn is the server's connection of one route.
// Source: nats-server v2.15.3, server/client.go, client and processPingTimer.
type routeConn struct {
	client     reflect.Value
	lock       *sync.RWMutex
	id         *uint64
	received   *int64 // bytes of messages; atomic
	unanswered *int   // pings
}

// routeConnsOf returns the routes to each life of the other members.
func routeConnsOf(s *server.Server) (members [][]routeConn, err error) {
	v := reflect.ValueOf(s).Elem()
	lock, err := fieldOf[sync.RWMutex](v, "mu")
	if err != nil {
		return nil, err
	}
	all := fieldNamed(v, "routes")
	if all.Kind() != reflect.Map || all.Type().Elem() != reflect.SliceOf(reflect.TypeOf(s.GetClient).Out(0)) {
		return nil, fmt.Errorf("%v has no routes by member", v.Type())
	}
	lock.RLock()
	defer lock.RUnlock()
	for each := all.MapRange(); each.Next(); {
		var routes []routeConn
		for _, c := range each.Value().Seq2() {
			if c.IsNil() {
				continue
			}
			r, err := openRouteConn(c.Elem())
			if err != nil {
				return nil, err
			}
			routes = append(routes, r)
		}
		members = append(members, routes)
	}
	return members, nil
}

func openRouteConn(client reflect.Value) (routeConn, error) {
	ping := fieldNamed(client, "ping")
	if ping.Kind() != reflect.Struct {
		return routeConn{}, fmt.Errorf("%v has no pings", client.Type())
	}
	r := routeConn{client: client}
	var errs [4]error
	r.lock, errs[0] = fieldOf[sync.RWMutex](client, "mu")
	r.id, errs[1] = fieldOf[uint64](client, "cid")
	r.received, errs[2] = fieldOf[int64](client, "inBytes")
	r.unanswered, errs[3] = fieldOf[int](ping, "out")
	return r, errors.Join(errs[:]...)
}
