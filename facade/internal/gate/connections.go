package gate

import (
	"container/list"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	// budgetPerConnection is how many bytes of the node's memory budget allow one anonymous connection. Its buffers and the largest
	// headers take about a sixteenth of that.
	budgetPerConnection = 1 << 20
	minConnections      = 512
	// connectionGrace is the least time that a connection has to authenticate. A burst of clients waits in the listener's backlog.
	connectionGrace = time.Second
)

// anonymousConns are the connections on which no request has authenticated yet.
type anonymousConns struct {
	limit int
	left  chan struct{} // signals a removal

	mu     sync.Mutex
	order  list.List // of anonymousConn, oldest first
	byConn map[net.Conn]*list.Element
}

type anonymousConn struct {
	conn     net.Conn
	accepted time.Time
}

// authenticatedKey is the context key of the function that exempts a request's connection from the limit.
type authenticatedKey struct{}

// LimitAnonymousConnections makes a server close its oldest anonymous connection when it has too many for its memory budget.
func LimitAnonymousConnections(s *http.Server, budget int64) {
	a := &anonymousConns{
		limit: int(max(budget/budgetPerConnection, minConnections)), left: make(chan struct{}, 1), byConn: make(map[net.Conn]*list.Element),
	}
	s.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		a.admit(conn)
		return context.WithValue(ctx, authenticatedKey{}, sync.OnceFunc(func() { a.remove(conn) }))
	}
	s.ConnState = func(conn net.Conn, state http.ConnState) {
		if state == http.StateClosed || state == http.StateHijacked {
			a.remove(conn)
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

// keepConnection exempts the connection of an authenticated request from the limit.
func keepConnection(ctx context.Context) {
	if exempt, ok := ctx.Value(authenticatedKey{}).(func()); ok {
		exempt()
	}
}
