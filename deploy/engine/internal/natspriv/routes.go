package natspriv

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats-server/v2/server"
)

// Route is the server's connection of one route. Source: nats-server v2.15.4, server/client.go, client and processPingTimer.
type Route struct {
	lock       *sync.RWMutex
	id         *uint64
	received   *int64 // message bytes received; accessed atomically
	unanswered *int   // number of pings without a response
}

// RoutesOf returns the pooled routes, grouped by remote server. It reads Server.routes under Server.mu.
func RoutesOf(s *server.Server) (members [][]Route, err error) {
	v := reflect.ValueOf(s).Elem()
	lock, err := fieldOf[sync.RWMutex](v, "mu")
	if err != nil {
		return nil, err
	}
	all := fieldNamed(v, "routes")
	if all.Kind() != reflect.Map || all.Type().Elem() != reflect.SliceOf(reflect.TypeOf(s.GetClient).Out(0)) {
		return nil, fmt.Errorf("%v has no map field routes", v.Type())
	}
	lock.RLock()
	defer lock.RUnlock()
	for each := all.MapRange(); each.Next(); {
		var routes []Route
		for _, c := range each.Value().Seq2() {
			if c.IsNil() {
				continue
			}
			r, err := openRoute(c.Elem())
			if err != nil {
				return nil, err
			}
			routes = append(routes, r)
		}
		members = append(members, routes)
	}
	return members, nil
}

func openRoute(client reflect.Value) (Route, error) {
	ping := fieldNamed(client, "ping")
	if ping.Kind() != reflect.Struct {
		return Route{}, fmt.Errorf("%v has no struct field ping", client.Type())
	}
	var r Route
	var errs [4]error
	r.lock, errs[0] = fieldOf[sync.RWMutex](client, "mu")
	r.id, errs[1] = fieldOf[uint64](client, "cid")
	r.received, errs[2] = fieldOf[int64](client, "inBytes")
	r.unanswered, errs[3] = fieldOf[int](ping, "out")
	return r, errors.Join(errs[:]...)
}

// ID returns the route's connection ID. It reads client.cid, which never changes.
func (r Route) ID() uint64 { return *r.id }

// Received returns the message bytes received on the route. It reads client.inBytes atomically.
func (r Route) Received() int64 { return atomic.LoadInt64(r.received) }

// Unanswered returns the number of pings without a response. It reads client.ping.out under client.mu.
func (r Route) Unanswered() int {
	r.lock.RLock()
	defer r.lock.RUnlock()
	return *r.unanswered
}

// Expire raises the count of unanswered pings to the server's limit if it is at least from. The server then closes the route when
// the next ping is due, unless a response arrives first.
//
// Writes client.ping.out under client.mu.
func (r Route) Expire(from, limit int) {
	r.lock.Lock()
	defer r.lock.Unlock()
	if *r.unanswered >= from {
		*r.unanswered = limit
	}
}
