package ratelimit

import (
	"net"
	"net/netip"
	"sync"
)

// Counts limits how many of something each source may have at a time. It is safe for concurrent use.
type Counts struct {
	limit int

	mu   sync.Mutex
	held map[netip.Prefix]int
}

// NewCounts allows limit for each source; 0 means no limit.
func NewCounts(limit int) *Counts {
	return &Counts{limit: limit, held: make(map[netip.Prefix]int)}
}

// Enter counts one more, if the limit permits it. The caller then calls Leave.
func (c *Counts) Enter(source netip.Prefix) bool {
	if c.limit == 0 {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held[source] >= c.limit {
		return false
	}
	c.held[source]++
	return true
}

// Of returns how many the source has now.
func (c *Counts) Of(source netip.Prefix) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.held[source]
}

// Leave undoes a successful Enter.
func (c *Counts) Leave(source netip.Prefix) {
	if c.limit == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held[source]--; c.held[source] <= 0 {
		delete(c.held, source)
	}
}

// Listen returns a listener that closes connections above the limit of their source. Trusted proxies are exempt.
func Listen(l net.Listener, limit int, proxies Proxies) net.Listener {
	if limit == 0 {
		return l
	}
	return &listener{Listener: l, counts: NewCounts(limit), proxies: proxies}
}

type listener struct {
	net.Listener
	counts  *Counts
	proxies Proxies
}

func (l *listener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		peer := Peer(c.RemoteAddr().String())
		if l.proxies.Trusted(peer) {
			return c, nil
		}
		source := Source(peer)
		if l.counts.Enter(source) {
			return &counted{Conn: c, leave: func() { l.counts.Leave(source) }}, nil
		}
		_ = c.Close() // nothing has used the connection
	}
}

type counted struct {
	net.Conn
	once  sync.Once
	leave func()
}

func (c *counted) Close() error {
	c.once.Do(c.leave)
	return c.Conn.Close()
}
