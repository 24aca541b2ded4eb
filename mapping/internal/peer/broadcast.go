package peer

import (
	"context"
	"encoding/json"
	"strconv"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
)

// Broadcasts are best effort, so errors in publishing them are ignored.

const (
	storedPrefix = "node.sent."
	loadSubject  = "node.homes"
)

// AnnounceStored notifies a queue's coordinator that messages are stored up to last, which is 0 if unknown. The
// coordinator also checks periodically.
func (c *Client) AnnounceStored(queue dms.QueueID, last uint64) {
	_ = c.calls.Conn.Publish(storedPrefix+layout.QueueToken(queue), strconv.AppendUint(nil, last, 10))
}

// OnStored calls f for each AnnounceStored of the queue, until ctx ends.
func (c *Client) OnStored(ctx context.Context, queue dms.QueueID, f func(last uint64)) {
	sub, err := c.calls.Conn.Subscribe(storedPrefix+layout.QueueToken(queue), func(m *nats.Msg) {
		last, _ := strconv.ParseUint(string(m.Data), 10, 64) // earlier versions send no sequence
		f(last)
	})
	if err != nil {
		return // the node is stopping
	}
	context.AfterFunc(ctx, func() { _ = sub.Unsubscribe() })
}

// Load is the number of queues that a node coordinates.
type Load struct {
	Node   string `json:"node"`
	Queues int    `json:"homes"`
}

// AnnounceLoad sends this node's load to all nodes.
func (c *Client) AnnounceLoad(l Load) { _ = c.calls.Conn.Publish(loadSubject, streams.JSON(l)) }

// OnLoad calls f for each AnnounceLoad, including this node's own.
func (c *Client) OnLoad(f func(Load)) (*nats.Subscription, error) {
	return c.calls.Conn.Subscribe(loadSubject, func(m *nats.Msg) {
		var l Load
		if json.Unmarshal(m.Data, &l) == nil {
			f(l)
		}
	})
}
