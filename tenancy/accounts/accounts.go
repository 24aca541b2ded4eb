// Package accounts gives each project its own account in JetStream. So a project cannot name, read or fill up what another one stores. The
// package creates accounts and opens connections into them; its callers decide what is stored there.
package accounts

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dms/tenancy"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

// Control is the account of the service itself.
const Control = tenancy.Control

var (
	// ErrUnavailable means that too few nodes responded. The request may have been applied. It is safe to retry.
	ErrUnavailable = errors.New("too few cluster nodes responded")
	// ErrRejected means that a node rejected the request, and would reject a retry.
	ErrRejected = errors.New("the cluster rejected the request")
)

type Options struct {
	// System is a connection to the system account. The caller closes it after Close.
	System *nats.Conn
	Dial   func(...nats.Option) (*nats.Conn, error)
	// Signing signs accounts. The cluster must trust it.
	Signing nkeys.KeyPair
	// Master is the secret of 32 bytes from which the keys of all accounts are derived.
	Master []byte
	// Nodes is the configured number of nodes.
	Nodes int
	// Members, if set, returns the server names of the current members. Requests to all nodes then wait for these instead.
	Members func() []string
	// Node is the name of this node. It must be one word, because it is part of the subjects for replies.
	Node string
	Log  *slog.Logger // nil discards
}

// Accounts creates and deletes accounts, and connects to them. It is safe for concurrent use.
type Accounts struct {
	opts Options
	log  *slog.Logger

	silent atomic.Int64 // when a node last failed to respond, in Unix nanoseconds

	mu     sync.Mutex
	conns  map[tenancy.ProjectID]map[*nats.Conn]struct{}
	closed bool
}

// New checks the options. It sends nothing to the cluster.
func New(o Options) (*Accounts, error) {
	switch {
	case o.System == nil || o.Dial == nil || o.Signing == nil:
		return nil, errors.New("accounts need a system connection, a way to connect and a signing key")
	case len(o.Master) != 32:
		return nil, fmt.Errorf("the master secret has %d bytes, want 32", len(o.Master))
	case o.Nodes < 1:
		return nil, fmt.Errorf("the number of nodes is %d, want at least 1", o.Nodes)
	case o.Node == "" || strings.ContainsAny(o.Node, " .*>\t\r\n"):
		return nil, fmt.Errorf("the node's name %q must be one word", o.Node)
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return &Accounts{
		opts: o, log: o.Log.With(slog.String("component", "accounts")),
		conns: make(map[tenancy.ProjectID]map[*nats.Conn]struct{}),
	}, nil
}

// ID returns the cluster's name for the project's account.
func (a *Accounts) ID(id tenancy.ProjectID) (string, error) {
	k, err := a.derive(id)
	return k.public, err
}

// Close closes all connections that Connect has returned.
func (a *Accounts) Close() {
	a.mu.Lock()
	a.closed = true
	var all []*nats.Conn
	for _, conns := range a.conns {
		all = slices.AppendSeq(all, maps.Keys(conns))
	}
	a.mu.Unlock()
	for _, nc := range all {
		nc.Close() // its callback takes the lock
	}
}

const responseTimeout = 4 * time.Second
