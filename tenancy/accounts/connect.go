package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/tick"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

const (
	connectWithin = 5 * time.Second
	storageWithin = 2 * time.Second
	reconnectWait = 50 * time.Millisecond
)

// Connect opens a connection to the project's account, or returns tenancy.ErrNoProject. It reconnects through any node until the caller
// closes it or the account is deleted.
func (a *Accounts) Connect(ctx context.Context, id tenancy.ProjectID) (*nats.Conn, error) {
	k, err := a.derive(id)
	if err != nil {
		return nil, fmt.Errorf("connect to account: %w", err)
	}
	options, err := a.userOptions(id, k)
	if err != nil {
		return nil, fmt.Errorf("connect to account of project %s: %w", id, err)
	}
	within := connectWithin
	if end, ok := ctx.Deadline(); ok {
		within = min(within, time.Until(end))
	}
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("connect to account of project %s: %w", id, context.Cause(ctx))
	}
	nc, err := a.dial(ctx, id, options, time.Now().Add(within))
	if err != nil {
		return nil, fmt.Errorf("connect to account of project %s: %w", id, err)
	}
	if !a.keep(id, nc) {
		nc.Close()
		return nil, fmt.Errorf("connect to account of project %s: %w", id, nats.ErrConnectionClosed)
	}
	// Requests fail until the meta leader has loaded the account's storage. After a timeout, return the connection anyway.
	settled, cancel := context.WithTimeout(ctx, storageWithin)
	defer cancel()
	if err := a.Settle(settled, id); err != nil && !errors.Is(ctx.Err(), context.Canceled) {
		a.log.LogAttrs(ctx, slog.LevelWarn, "project storage is not ready on a node yet", slog.String("project", string(id)), slog.Any("error", err))
	}
	return nc, nil
}

// errNotYet means that the account exists, but a node still rejects its users.
var errNotYet = errors.New("the node does not know the account yet")

// renewAfter is how long a node may reject an account before it is sent to all nodes again.
const renewAfter = 500 * time.Millisecond

// repeat calls f until its result is final or ctx ends. If errNotYet persists, it resends the account to all nodes.
func (a *Accounts) repeat(ctx context.Context, id tenancy.ProjectID, f func() (final bool, err error)) error {
	renew := time.Now().Add(renewAfter)
	for {
		final, err := f()
		if final {
			return err
		}
		if now := time.Now(); errors.Is(err, errNotYet) && now.After(renew) {
			renew = now.Add(2 * renewAfter) // a token only differs from the last one after a second
			if err := a.renew(ctx, id); err != nil {
				return err
			}
		}
		if !tick.Sleep(ctx, pollEvery) {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
	}
}

// dial retries while the account exists but the node does not know it yet, or considers it expired (see DESIGN.md).
func (a *Accounts) dial(ctx context.Context, id tenancy.ProjectID, options []nats.Option, end time.Time) (nc *nats.Conn, err error) {
	err = a.repeat(ctx, id, func() (bool, error) {
		timeout := nats.Timeout(max(time.Until(end), pollEvery))
		if nc, err = a.opts.Dial(append(slices.Clone(options), timeout)...); err == nil {
			return true, nil
		}
		err = a.explain(ctx, id, err)
		return !errors.Is(err, errNotYet) || time.Now().After(end), err
	})
	return nc, err
}

// renew sends the account to all nodes in a new token, so that they treat it as changed.
func (a *Accounts) renew(ctx context.Context, id tenancy.ProjectID) error {
	k, err := a.derive(id)
	if err != nil {
		return err
	}
	known, _, err := a.lookup(ctx, k.public)
	if err != nil {
		return err
	}
	if len(known) == 0 {
		return tenancy.ErrNoProject
	}
	a.log.LogAttrs(ctx, slog.LevelInfo, "node rejected an existing account; provisioning it again", slog.String("project", string(id)))
	return a.push(ctx, slices.MaxFunc(known, func(a, b *jwt.AccountClaims) int { return cmp.Compare(a.IssuedAt, b.IssuedAt) }))
}

func (a *Accounts) userOptions(id tenancy.ProjectID, k accountKeys) ([]nats.Option, error) {
	user, err := nkeys.CreateUser()
	if err != nil {
		return nil, fmt.Errorf("create user: %w", err)
	}
	pub, err := user.PublicKey()
	if err != nil {
		return nil, fmt.Errorf("create user: %w", err)
	}
	mint := func() (string, error) {
		c := jwt.NewUserClaims(pub)
		c.Name, c.IssuerAccount = a.opts.Node, k.public
		// The account sets the permissions. The token never expires, but is useless without the key, which stays in this connection.
		c.UserPermissionLimits = jwt.UserPermissionLimits{}
		return c.Encode(k.signing)
	}
	return []nats.Option{
		nats.Name(a.opts.Node), nats.UserJWT(mint, user.Sign),
		nats.CustomInboxPrefix("_INBOX." + a.opts.Node),
		nats.MaxReconnects(-1), nats.ReconnectWait(reconnectWait),
		nats.ClosedHandler(func(nc *nats.Conn) { a.forget(id, nc) }),
		nats.ErrorHandler(func(_ *nats.Conn, sub *nats.Subscription, err error) {
			var subject string
			if sub != nil {
				subject = sub.Subject
			}
			a.log.LogAttrs(context.Background(), slog.LevelWarn, "connection reported an error",
				slog.String("project", string(id)), slog.String("subject", subject), slog.Any("error", err))
		}),
	}, nil
}

// explain classifies a connection failure. In process, a closed pipe may also mean a rejected credential or a stopping node.
func (a *Accounts) explain(ctx context.Context, id tenancy.ProjectID, err error) error {
	if !errors.Is(err, nats.ErrAuthorization) && !errors.Is(err, io.ErrClosedPipe) {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	exists, lookErr := a.Exists(ctx, id)
	if lookErr != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, errors.Join(err, lookErr))
	}
	if !exists {
		return tenancy.ErrNoProject
	}
	return fmt.Errorf("%w: %w: %w", ErrUnavailable, errNotYet, err)
}

// keep tracks the connection. It returns false after Close.
func (a *Accounts) keep(id tenancy.ProjectID, nc *nats.Conn) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return false
	}
	if nc.IsClosed() { // forget was called already
		return true
	}
	if a.conns[id] == nil {
		a.conns[id] = make(map[*nats.Conn]struct{})
	}
	a.conns[id][nc] = struct{}{}
	return true
}

func (a *Accounts) forget(id tenancy.ProjectID, nc *nats.Conn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.conns[id], nc)
	if len(a.conns[id]) == 0 {
		delete(a.conns, id)
	}
}
