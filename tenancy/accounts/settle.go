package accounts

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"dms/tenancy"

	"github.com/nats-io/nats.go"
)

const (
	subjectLoad  = "$SYS.REQ.ACCOUNT.%s.CONNZ"
	subjectState = "$SYS.REQ.ACCOUNT.%s.INFO"
	settleWithin = 5 * time.Second
)

// Settle returns when every node that responds can store data for the project. It must be called before a
// stream is created: if one server cannot create its replica, the cluster's leader deletes the whole
// stream, even if the others have stored messages in it. The error wraps ErrUnavailable if a node still
// cannot store after some seconds.
func (a *Accounts) Settle(ctx context.Context, id tenancy.ProjectID) error {
	k, err := a.derive(id)
	if err != nil {
		return fmt.Errorf("settle account: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, settleWithin)
	defer cancel()
	err = a.repeat(ctx, id, func() (bool, error) {
		err := a.usable(ctx, k.public)
		return err == nil, err
	})
	if err != nil {
		return fmt.Errorf("settle account of project %s: %w", id, err)
	}
	return nil
}

// usable asks all nodes whether they have loaded the account and its storage. Nodes without storage
// do not count, because they get no replicas.
func (a *Accounts) usable(ctx context.Context, public string) error {
	// A node loads an account when it receives a request for the account's connections. The response is not needed,
	// because a node handles the requests of one connection in order.
	load := fmt.Sprintf(subjectLoad, public)
	if err := a.opts.System.PublishRequest(load, a.opts.System.NewInbox(), []byte(`{"limit":1}`)); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	var bad error
	n, err := a.request(ctx, fmt.Sprintf(subjectState, public), nil, a.majority(), func(m *nats.Msg) {
		var r struct {
			Server struct {
				Name      string `json:"name"`
				JetStream bool   `json:"jetstream"`
			} `json:"server"`
			Data struct {
				Expired   bool `json:"expired"`
				Complete  bool `json:"complete"`
				JetStream bool `json:"jetstream_enabled"`
			} `json:"data"`
		}
		if err := json.Unmarshal(m.Data, &r); err != nil {
			bad = fmt.Errorf("%w: invalid response: %w", ErrRejected, err)
			return
		}
		if r.Server.JetStream && (r.Data.Expired || !r.Data.Complete || !r.Data.JetStream) {
			bad = fmt.Errorf("%w: %s", errNotYet, r.Server.Name)
		}
	})
	switch {
	case err != nil:
		return err
	case n < a.majority(), n < a.nodes() && ctx.Err() != nil: // the last node had no time to respond
		return fmt.Errorf("%w: %d of %d", ErrUnavailable, n, a.nodes())
	}
	return bad
}
