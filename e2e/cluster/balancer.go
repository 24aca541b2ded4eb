package cluster

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"

	"dms/e2e"
)

// Balance runs a TCP load balancer on 127.0.0.1 until ctx ends, and returns its address. Connections go to the ready nodes in turn.
// It retries nothing, so a client sees every response and every broken connection itself.
func (c *Cluster) Balance(ctx context.Context) (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	go func() {
		for turn := 0; ; turn = (turn + 1) % len(c.Nodes) {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go c.relay(ctx, client, slices.Concat(c.Nodes[turn:], c.Nodes[:turn]))
		}
	}()
	return listener.Addr().String(), nil
}

// relay connects a client to the first node that is ready. If none is, it uses the first that listens.
func (c *Cluster) relay(ctx context.Context, client net.Conn, nodes []*Node) {
	defer client.Close()
	ready := slices.IndexFunc(nodes, func(n *Node) bool {
		a, err := e2e.NewClient(n.AdminURL(), "", c.client).Do(ctx, http.MethodGet, "/readyz", "")
		return err == nil && a.Status == http.StatusOK
	})
	for _, n := range slices.Concat(nodes[max(ready, 0):], nodes) {
		node, err := net.Dial("tcp", n.Address)
		if err != nil {
			continue
		}
		var both sync.WaitGroup
		for to, from := range map[net.Conn]net.Conn{client: node, node: client} {
			both.Go(func() {
				_, _ = io.Copy(to, from) // an error ends the connection like its end does
				_ = to.Close()
			})
		}
		both.Wait()
		return
	}
}
