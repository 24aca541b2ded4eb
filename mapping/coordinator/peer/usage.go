package peer

import (
	"context"
	"crypto/rand"
	"errors"
	"strconv"
	"strings"
	"time"

	"dms/tenancy"

	"github.com/nats-io/nats.go"
)

const (
	usagePrefix    = "node.usage."
	reclaimSubject = "node.reclaim"
	// reclaimTimeout is how long Reclaim waits for a node. A node that is down frees nothing.
	reclaimTimeout = time.Second
)

// AnnounceUsage sends a project's measured storage usage to all nodes.
func (c *Client) AnnounceUsage(id tenancy.ProjectID, bytes int64) {
	_ = c.calls.Conn.Publish(usagePrefix+string(id), strconv.AppendInt(nil, bytes, 10))
}

// Reclaim makes all nodes delete a project's consumed messages at once. It reports whether any node has some, or may have
// because too few responded.
func (c *Client) Reclaim(ctx context.Context, id tenancy.ProjectID, nodes int) bool {
	responses, err := c.calls.Conn.SubscribeSync(reclaimSubject + "." + rand.Text())
	if err != nil {
		return true
	}
	defer responses.Unsubscribe() //nolint:errcheck // fails only on a closed connection
	if c.calls.Conn.PublishRequest(reclaimSubject, responses.Subject, []byte(id)) != nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, reclaimTimeout)
	defer cancel()
	for responded := range nodes {
		m, err := responses.NextMsgWithContext(ctx)
		if err != nil {
			return responded == 0
		}
		if string(m.Data) != "false" {
			return true
		}
	}
	return false
}

// OnUsage calls measured for each AnnounceUsage, and reclaim for each Reclaim, until ctx ends. Both include this node's own.
func (c *Client) OnUsage(ctx context.Context, measured func(tenancy.ProjectID, int64), reclaim func(tenancy.ProjectID) bool) error {
	return errors.Join(
		subscribe(ctx, c.calls.Conn, usagePrefix+"*", func(m *nats.Msg) {
			if bytes, err := strconv.ParseInt(string(m.Data), 10, 64); err == nil {
				measured(tenancy.ProjectID(strings.TrimPrefix(m.Subject, usagePrefix)), bytes)
			}
		}),
		subscribe(ctx, c.calls.Conn, reclaimSubject, func(m *nats.Msg) {
			_ = m.Respond(strconv.AppendBool(nil, reclaim(tenancy.ProjectID(m.Data)))) // the requester has a timeout
		}),
	)
}
