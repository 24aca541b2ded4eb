package engine

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// TrackRequests records the streams that clients request until ctx ends. The returned function reports whether a stream
// was requested.
func (m *Server) TrackRequests(ctx context.Context) func(account, stream string) bool {
	a := m.trackRequests(ctx)
	return func(account, stream string) bool { return a.has(m.GroupOf(account, stream)) }
}

// GroupOf returns the name of a stream's Raft group, or "" if the server has no replica of it.
func (m *Server) GroupOf(account, stream string) string {
	return m.groupsOfStreams()[[2]string{account, stream}]
}

// Suspect makes the server treat the named healthy peers as failed for the duration d.
func (m *Server) Suspect(ctx context.Context, names []string, d time.Duration) error {
	nodes := m.nodes
	detector := failureDetector{size: len(m.opts.Routes)}
	s := failover{self: m.server.Node(), log: m.log, groups: nodes.followers}
	warmUp(&detector, time.Now().Add(-reconnectGrace-2*routesEvery), m.routes())
	t := time.NewTicker(routesEvery)
	defer t.Stop()
	for begin := time.Now(); time.Since(begin) < d; {
		routes := slices.DeleteFunc(m.routes(), func(r route) bool { return slices.Contains(names, r.name) })
		now := time.Now()
		died, majority := detector.poll(now, routes)
		s.poll(ctx, now, &detector, majority, len(died) > 0)
		<-t.C
	}
	return nil
}

// TakeNoStreams stops the server from applying stream assignments until resume is called. It fails while the server is
// the meta leader.
func (m *Server) TakeNoStreams() (resume func(), err error) {
	nodes := m.nodes
	node := nodes.Of(metaGroup)
	_ = node.StepDown() // fails harmlessly on a follower
	return node.ResumeApply, node.PauseApply()
}

// AccountsDir returns the directory of the server's account files.
func (m *Server) AccountsDir() string { return m.opts.accountsDir() }

// LoadWhileAnnounced loads an account, and registers it again while its streams open, as a subscription from a route
// would. It reports whether that created a second account.
func (m *Server) LoadWhileAnnounced(account string) (unknown bool, err error) {
	log := m.server.Logger()
	defer m.server.SetLogger(log, false, false)
	var told atomic.Bool
	m.server.SetLogger(onOpening{log, func() {
		if _, isNew := m.server.LookupOrRegisterAccount(account); isNew {
			told.Store(true)
		}
	}}, false, false)
	_, err = m.server.LookupAccount(account)
	return told.Load(), err
}

// onOpening is a logger that calls a function when the server begins to open a stream.
type onOpening struct {
	server.Logger
	call func()
}

func (l onOpening) Noticef(format string, v ...any) {
	if strings.Contains(format, "Starting restore for stream") {
		l.call()
	}
}

func (m *Server) SkipGap(one Stalled) error { return m.skipGap(one) }

// BreakRoutes closes the current routes to a peer. The server redials after a second.
func (m *Server) BreakRoutes(other *Server) error {
	routes, err := m.routesTo(other)
	if err != nil {
		return err
	}
	for _, c := range routes {
		lock, noLock := fieldOf[sync.RWMutex](c.Elem(), "mu")
		conn, noConn := fieldOf[net.Conn](c.Elem(), "nc")
		if err := errors.Join(noLock, noConn); err != nil {
			return err
		}
		lock.RLock()
		open := *conn
		lock.RUnlock()
		if open != nil {
			_ = open.Close() // the peer may have closed the connection already
		}
	}
	return nil
}

// routesTo lists the server's pooled and per-account route connections to a peer.
func (m *Server) routesTo(other *Server) (routes []reflect.Value, err error) {
	id := reflect.ValueOf(other.server.ID())
	v := reflect.ValueOf(m.server).Elem()
	lock, err := fieldOf[sync.RWMutex](v, "mu")
	if err != nil {
		return nil, err
	}
	lock.RLock()
	defer lock.RUnlock()
	add := func(c reflect.Value) {
		if c.IsValid() && !c.IsNil() {
			routes = append(routes, c.Elem().Addr()) // copy the pointer, because the pool's slot can change
		}
	}
	if pool := v.FieldByName("routes").MapIndex(id); pool.IsValid() {
		for _, c := range pool.Seq2() {
			add(c)
		}
	}
	for _, ofAccount := range v.FieldByName("accRoutes").Seq2() {
		add(ofAccount.MapIndex(id))
	}
	return routes, nil
}

// fieldOf points to a private field of the server, for tests that inject faults or observe it.
func fieldOf[T any](of reflect.Value, name string) (*T, error) {
	f := of.FieldByName(name)
	if !f.IsValid() || f.Type() != reflect.TypeFor[T]() {
		return nil, fmt.Errorf("%v has no field %s of type %v", of.Type(), name, reflect.TypeFor[T]())
	}
	return (*T)(f.Addr().UnsafePointer()), nil
}

// ClusterTerm returns the server's term in the meta Raft group.
func (m *Server) ClusterTerm() uint64 {
	return m.nodes.Of(metaGroup).Term()
}

// LogCatchupRetry logs the lines with which the server gives up a replica's catch-up, and replays its snapshot.
func (m *Server) LogCatchupRetry(account, stream string) {
	m.server.Errorf("Error applying stream entries to '%s > %s': %v", account, stream, noLeaderLine)
	m.server.Warnf("RAFT [%s - %s] Draining and replaying snapshot", m.server.Node(), m.GroupOf(account, stream))
}
