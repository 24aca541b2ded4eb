package middleware

import (
	"container/list"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"

	"dms/tenancy"
)

const (
	// budgetPerConnection is how many bytes of the node's memory budget allow one anonymous connection. Its buffers and the largest
	// headers take about a sixteenth of that.
	budgetPerConnection = 1 << 20
	minConnections      = 512
	// budgetPerKept is the same for an authenticated connection. Three quarters of minKept exceed the request slots of all classes.
	budgetPerKept = 256 << 10
	minKept       = 16384
	// connectionGrace is the least time that a connection has to authenticate. A burst of clients waits in the listener's backlog.
	connectionGrace = time.Second
)

// anonymousConns are the connections on which no request has authenticated yet, or for whose project the pool has no room.
type anonymousConns struct {
	limit int
	left  chan struct{} // signals a removal
	pool  *pool         // of authenticated connections

	mu     sync.Mutex
	order  list.List // of anonymousConn, oldest first
	byConn map[net.Conn]*list.Element
	kept   map[net.Conn]tenancy.ProjectID // the connections in the pool
}

type anonymousConn struct {
	conn     net.Conn
	accepted time.Time
}

// authenticatedKey is the context key of the function that calls keep for a request's connection.
type authenticatedKey struct{}

// LimitAnonymousConnections makes a server close its oldest anonymous connection when it has too many for its memory budget.
// Authenticated connections beyond their project's share of a second total count as anonymous. It sets ConnContext and ConnState.
func LimitAnonymousConnections(s *http.Server, budget int64) {
	a := &anonymousConns{
		limit: int(max(budget/budgetPerConnection, minConnections)), left: make(chan struct{}, 1), byConn: make(map[net.Conn]*list.Element),
		pool: newPool(int(max(budget/budgetPerKept, minKept))), kept: make(map[net.Conn]tenancy.ProjectID),
	}
	s.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		a.admit(conn)
		return context.WithValue(ctx, authenticatedKey{}, func(project tenancy.ProjectID) { a.keep(conn, project) })
	}
	s.ConnState = func(conn net.Conn, state http.ConnState) {
		if state == http.StateClosed || state == http.StateHijacked {
			a.closed(conn)
		}
	}
}

// admit runs in the server's accept loop.
func (a *anonymousConns) admit(conn net.Conn) {
	for oldest, added := a.add(conn); !added; oldest, added = a.add(conn) {
		select {
		case <-a.left:
		case <-time.After(time.Until(oldest.accepted.Add(connectionGrace))):
			if !a.remove(oldest.conn) {
				continue
			}
			if secure, ok := oldest.conn.(*tls.Conn); ok {
				oldest.conn = secure.NetConn() // the closing alert could block
			}
			_ = oldest.conn.Close() // the client may have closed it
		}
	}
}

// add returns the oldest connection if there is no room.
func (a *anonymousConns) add(conn net.Conn) (oldest anonymousConn, added bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.order.Len() >= a.limit {
		return a.order.Front().Value.(anonymousConn), false
	}
	a.byConn[conn] = a.order.PushBack(anonymousConn{conn, time.Now()})
	return oldest, true
}

func (a *anonymousConns) remove(conn net.Conn) (found bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.removeLocked(conn)
}

// keep moves an anonymous connection to the pool, if the project has room there.
func (a *anonymousConns) keep(conn net.Conn, project tenancy.ProjectID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byConn[conn] != nil && a.pool.enter(project, time.Now()) == nil {
		a.removeLocked(conn)
		a.kept[conn] = project
	}
}

func (a *anonymousConns) closed(conn net.Conn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.removeLocked(conn)
	if project, ok := a.kept[conn]; ok {
		delete(a.kept, conn)
		a.pool.leave(project)
	}
}

func (a *anonymousConns) removeLocked(conn net.Conn) (found bool) {
	e, found := a.byConn[conn]
	if found {
		a.order.Remove(e)
		delete(a.byConn, conn)
		select {
		case a.left <- struct{}{}:
		default:
		}
	}
	return found
}
