package engine

import (
	"net"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

// Conn returns an in-process connection to the server. opts must include credentials.
func (m *Server) Conn(opts ...nats.Option) (*nats.Conn, error) {
	return dial(m, opts)
}

// handshakeAttempts limits how often dial repeats a handshake that the server's first ping has overtaken.
const handshakeAttempts = 5

// dial connects through p. The connection reconnects until it is closed.
func dial(p nats.InProcessConnProvider, opts []nats.Option) (*nats.Conn, error) {
	opts = append([]nats.Option{
		nats.InProcessServer(p), nats.IgnoreDiscoveredServers(), nats.MaxReconnects(-1), nats.Timeout(routeHandshake),
		nats.ReconnectWait(50 * time.Millisecond), nats.ReconnectJitter(20*time.Millisecond, 20*time.Millisecond),
	}, opts...)
	for attempt := 1; ; attempt++ {
		conn, err := nats.Connect("", opts...)
		// The server pings a new client after two seconds. On a busy machine, that can precede its response to the handshake, which
		// nats.go reports only as text.
		overtaken := err != nil && strings.Contains(err.Error(), "expected 'PONG', got 'PING'")
		if !overtaken || attempt == handshakeAttempts {
			return conn, err
		}
	}
}

// handshakeWrites is the number of writes that a NATS client makes before it first reads a response.
const handshakeWrites = 2

// asyncHandshakeConn writes a client's handshake in the background. The in-process pipe is unbuffered, and a server that rejects a
// credential writes while the client still does. Both would block for ten seconds, and the client would never see the error.
type asyncHandshakeConn struct {
	net.Conn
	mu    sync.Mutex
	early int           // number of handshake writes still to be made in the background
	last  chan struct{} // closed when the latest background write has ended
}

func (m *Server) InProcessConn() (net.Conn, error) {
	c, err := m.server.InProcessConn()
	if err != nil {
		return nil, wrapf(ErrStopped, "%v", err)
	}
	return &asyncHandshakeConn{Conn: c, early: handshakeWrites}, nil
}

func (g *asyncHandshakeConn) Write(b []byte) (int, error) {
	g.mu.Lock()
	before := g.last
	if g.early == 0 {
		g.last = nil
		g.mu.Unlock()
		if before != nil {
			<-before
		}
		return g.Conn.Write(b)
	}
	defer g.mu.Unlock()
	g.early--
	done := make(chan struct{})
	g.last = done
	data := append([]byte(nil), b...)
	go func() { // ends when the server reads or either end closes; awaited by Close
		defer close(done)
		if before != nil {
			<-before
		}
		g.Conn.Write(data) //nolint:errcheck // a broken pipe shows in the next read
	}()
	return len(b), nil
}

func (g *asyncHandshakeConn) Close() error {
	err := g.Conn.Close()
	g.mu.Lock()
	last := g.last
	g.mu.Unlock()
	if last != nil {
		<-last
	}
	return err
}
