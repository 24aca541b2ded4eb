package accounts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"dms/tenancy"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
)

const (
	subjectPurge = "$JS.API.ACCOUNT.PURGE.%s"
	subjectJsz   = "$SYS.REQ.SERVER.PING.JSZ"
	pollEvery    = 20 * time.Millisecond
	deleteWithin = 30 * time.Second
	// purgeSeen limits the wait for unresponsive nodes. Streams left on one are listed there if the project is recreated.
	purgeSeen = 10 * time.Second
)

// Delete removes the project's account, if any, and its data. All nodes must confirm, or one would restore the empty account to the others.
// So if a node is down, Delete removes the data, returns ErrUnavailable and must be called again.
func (a *Accounts) Delete(ctx context.Context, id tenancy.ProjectID) error {
	ctx, cancel := context.WithTimeout(ctx, deleteWithin)
	defer cancel()
	k, err := a.derive(id)
	if err != nil {
		return fmt.Errorf("delete account: %w", err)
	}
	a.Disconnect(id)
	known, nodes, err := a.lookup(ctx, k.public)
	if err != nil {
		return fmt.Errorf("delete account of project %s: %w", id, err)
	}
	// Responses to a lookup are anonymous, so they cannot prove that each named server lacks the account.
	if len(known) == 0 && nodes == a.nodes() && a.opts.Members == nil {
		return nil
	}
	if len(known) > 0 {
		if err := a.lockOut(ctx, id, k); err != nil {
			return fmt.Errorf("delete account of project %s: close it: %w", id, err)
		}
		if err := a.purge(ctx, id, k.public); err != nil {
			return fmt.Errorf("delete data of project %s: %w", id, err)
		}
	}
	if err := a.remove(ctx, k.public); err != nil {
		return fmt.Errorf("delete account of project %s: %w", id, err)
	}
	return nil
}

// Disconnect closes this node's connections to a project's account. Their users discard what they have cached and reconnect.
func (a *Accounts) Disconnect(id tenancy.ProjectID) {
	a.mu.Lock()
	conns := slices.Collect(maps.Keys(a.conns[id]))
	a.mu.Unlock()
	for _, nc := range conns {
		nc.Close()
	}
}

// lockOut closes all connections into the account on all nodes, so that nothing is stored while the data is deleted.
func (a *Accounts) lockOut(ctx context.Context, id tenancy.ProjectID, k accountKeys) error {
	c, err := a.claims(tenancy.Project{ID: id, Limits: tenancy.DefaultLimits()}, k)
	if err != nil {
		return err
	}
	c.Limits.Conn = 0
	return a.push(ctx, c)
}

// purge removes all streams, and waits until no node has one. It only waits for purgeSeen for nodes that do not respond.
func (a *Accounts) purge(ctx context.Context, id tenancy.ProjectID, public string) error {
	patience := time.Now().Add(purgeSeen)
	return a.repeat(ctx, id, func() (bool, error) {
		// The request is sent each time, because a new leader does not know of requests to its predecessor.
		if err := a.requestPurge(ctx, public); err != nil {
			return false, err
		}
		left, nodes, err := a.replicas(ctx, id)
		switch {
		case err != nil:
			return false, err
		case len(left) > 0:
			return false, fmt.Errorf("streams left: %d", len(left))
		case nodes < a.nodes() && time.Now().Before(patience):
			return false, fmt.Errorf("%w: %d of %d", ErrUnavailable, nodes, a.nodes())
		}
		return true, nil
	})
}

func (a *Accounts) requestPurge(ctx context.Context, public string) error {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	m, err := a.opts.System.RequestWithContext(ctx, fmt.Sprintf(subjectPurge, public), nil)
	if err != nil {
		return fmt.Errorf("query the cluster leader: %w", err)
	}
	return rejected(m)
}

type replica struct {
	Name  string `json:"name"`
	State struct {
		Messages uint64 `json:"messages"`
		Last     uint64 `json:"last_seq"`
	} `json:"state"`
}

// replicas lists the account's stream replicas on the responding nodes, and counts those. It fails without a majority.
func (a *Accounts) replicas(ctx context.Context, id tenancy.ProjectID) (all []replica, nodes int, err error) {
	public, err := a.ID(id)
	if err != nil {
		return nil, 0, err
	}
	request := fmt.Appendf(nil, `{"account":%q,"streams":true}`, public)
	var bad error
	silent := 0
	nodes, err = a.request(ctx, subjectJsz, request, a.majority(), func(m *nats.Msg) {
		var r struct {
			Data struct {
				Disabled bool `json:"disabled"`
				Accounts []struct {
					Streams []replica `json:"stream_detail"`
				} `json:"account_details"`
			} `json:"data"`
		}
		if err := json.Unmarshal(m.Data, &r); err != nil {
			bad = fmt.Errorf("read a node's storage usage: %w", err)
			return
		}
		if r.Data.Disabled || rejected(m) != nil { // it may have streams
			silent++
		}
		for _, acc := range r.Data.Accounts {
			all = append(all, acc.Streams...)
		}
	})
	if err = errors.Join(err, bad); err != nil {
		return nil, nodes, err
	}
	if nodes -= silent; nodes < a.majority() {
		return nil, nodes, fmt.Errorf("%w: %d of %d", ErrUnavailable, nodes, a.nodes())
	}
	return all, nodes, nil
}

// remove deletes the account on every node.
func (a *Accounts) remove(ctx context.Context, public string) error {
	signer, err := a.opts.Signing.PublicKey()
	if err != nil {
		return fmt.Errorf("read signing key: %w", err)
	}
	// The server only accepts a claim about the signer itself.
	c := jwt.NewGenericClaims(signer)
	c.Data["accounts"] = []string{public}
	return a.command(ctx, subjectDelete, c, a.nodes())
}
