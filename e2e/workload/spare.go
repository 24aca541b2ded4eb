package workload

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// spareFor is how long a connection is kept that nobody has used yet, from when it was
// asked for. In a rush the transport makes more than it needs, and a node that stops closes
// those that are older than 5 s. What is being written to one at that moment is lost, and
// would look like a call without an answer.
const spareFor = 3 * time.Second

// idleFor is how long one is kept that was used: as load balancers do, and shorter than nodes.
const idleFor = time.Minute

// spare is a connection that is given up unless it is used soon. The transport always
// reads from it, and so hears of that.
type spare struct {
	net.Conn

	mu            sync.Mutex
	used, givenUp bool // never both
}

// dial connects. A busy process may hear of that much later, when the connection is old.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	begin := time.Now()
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return newSpare(c, begin), nil
}

func newSpare(c net.Conn, since time.Time) *spare {
	// Who reads hears it if the connection is closed already.
	_ = c.SetReadDeadline(since.Add(spareFor))
	return &spare{Conn: c}
}

// Read implements net.Conn. In a busy process a request may be written after the time is over, and before the reader has run.
func (c *spare) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) && !c.giveUp() {
		return c.Conn.Read(b)
	}
	return n, err
}

// Write implements net.Conn.
func (c *spare) Write(b []byte) (int, error) {
	if !c.use() {
		return 0, os.ErrDeadlineExceeded
	}
	return c.Conn.Write(b)
}

// giveUp reports false if the connection is used.
func (c *spare) giveUp() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.givenUp = !c.used
	return c.givenUp
}

// use reports false if the connection is given up.
func (c *spare) use() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.used && !c.givenUp {
		c.used = true
		_ = c.SetReadDeadline(time.Time{})
	}
	return c.used
}
