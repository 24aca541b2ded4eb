package peer

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"iter"
	"strconv"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// Broadcasts are best effort, so errors in publishing them are ignored.

const (
	storedPrefix = "node.sent."
	loadSubject  = "node.homes"

	sendingHeader = "Sending"
)

// AnnounceStored notifies a queue's coordinator, which also checks periodically, of messages up to last; 0 means unknown.
func (c *Client) AnnounceStored(queue domain.QueueID, last uint64) {
	_ = c.calls.Conn.Publish(storedPrefix+schema.QueueToken(queue), strconv.AppendUint(nil, last, 10))
}

// AnnounceSending notifies a queue's coordinator that messages are about to be stored.
func (c *Client) AnnounceSending(queue domain.QueueID) {
	_ = c.calls.Conn.PublishMsg(&nats.Msg{Subject: storedPrefix + schema.QueueToken(queue), Header: nats.Header{sendingHeader: {"1"}}})
}

// OnStored calls stored for each AnnounceStored of the queue, and sending for each AnnounceSending, until ctx ends.
func (c *Client) OnStored(ctx context.Context, queue domain.QueueID, stored func(last uint64), sending func()) {
	_ = subscribe(ctx, c.calls.Conn, storedPrefix+schema.QueueToken(queue), func(m *nats.Msg) { // fails only if the node is stopping
		if m.Header.Get(sendingHeader) != "" {
			sending()
			return
		}
		last, _ := strconv.ParseUint(string(m.Data), 10, 64) // 0 means that the sequence is unknown
		stored(last)
	})
}

// subscribe calls f for each message on the subject until ctx ends.
func subscribe(ctx context.Context, conn *nats.Conn, subject string, f nats.MsgHandler) error {
	sub, err := conn.Subscribe(subject, f)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = sub.Unsubscribe() })
	}
	return err
}

// Load is the number of queues that a node coordinates.
type Load struct {
	Node   string `json:"node"`
	Queues int    `json:"homes"`
}

func (c *Client) AnnounceLoad(l Load) { _ = c.calls.Conn.Publish(loadSubject, jsclient.JSON(l)) }

// OnLoad calls f for each AnnounceLoad, including this node's own.
func (c *Client) OnLoad(f func(Load)) (*nats.Subscription, error) {
	return c.calls.Conn.Subscribe(loadSubject, func(m *nats.Msg) {
		var l Load
		if json.Unmarshal(m.Data, &l) == nil {
			f(l)
		}
	})
}

// askAll sends a request to all nodes, including this one. It yields their responses until each node has responded or ctx ends.
func (c *Client) askAll(ctx context.Context, subject string, request []byte, nodes int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		responses, err := c.calls.Conn.SubscribeSync(subject + "." + rand.Text())
		if err != nil {
			return
		}
		defer responses.Unsubscribe() //nolint:errcheck // fails only on a closed connection
		if c.calls.Conn.PublishRequest(subject, responses.Subject, request) != nil {
			return
		}
		for range nodes {
			m, err := responses.NextMsgWithContext(ctx)
			if err != nil || !yield(m.Data) {
				return
			}
		}
	}
}
