package peer

import (
	"context"
	"encoding/json"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

const (
	switchSubject = "node.delayswitch"
	// SwitchTimeout limits the wait for the sends that precede a switch of a queue's delay. After it, a silent node counts as down.
	SwitchTimeout = 3 * time.Second
)

// DelaySwitch identifies a change that has turned a queue's delay on or off.
type DelaySwitch struct {
	Project tenancy.ProjectID `json:"project"`
	Queue   domain.QueueID    `json:"queue"`
	Count   uint64            `json:"count"`
}

// AwaitSendsBefore returns once the given number of nodes, including this one, have responded through OnDelaySwitch, or ctx ends.
func (c *Client) AwaitSendsBefore(ctx context.Context, s DelaySwitch, nodes int) {
	for range c.askAll(ctx, switchSubject, jsclient.JSON(s), nodes) {
	}
}

// OnDelaySwitch calls finish for each AwaitSendsBefore until ctx ends. finish must not block, and must eventually call respond.
func (c *Client) OnDelaySwitch(ctx context.Context, finish func(s DelaySwitch, respond func())) error {
	return subscribe(ctx, c.calls.Conn, switchSubject, func(m *nats.Msg) {
		var s DelaySwitch
		if json.Unmarshal(m.Data, &s) == nil {
			finish(s, func() { _ = m.Respond([]byte("done")) }) // the requester has a timeout
		}
	})
}
