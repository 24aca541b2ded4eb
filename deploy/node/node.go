// Package node assembles a node: it starts the embedded NATS server and the other components in the order of
// startup.go, and stops them in reverse. Tests and other programs can use it to run a real node.
package node

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/keyring"
	"dms/deploy/node/servers"
	"dms/deploy/node/task"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/stored"
)

// Node is one DMS node: storage, API and admin listener. Create it with New or NewDev, call Start once, and always call Stop.
type Node struct {
	*environment
	host    *host                   // the components that New has started
	running atomic.Pointer[running] // the components that Start has started; nil until the API serves requests

	// Inputs of Start. NewDev can set them only after the host has started, because they contain the listener's address.
	logins logins
	dev    devFeatures

	mu      sync.Mutex // serializes Start and Stop, and guards the fields below
	started bool
	steps   sequence
}

// environment holds what exists before any component starts. Its fields never change.
type environment struct {
	config     config.Config
	variant    // settings that depend on the deployment mode
	keys       *keyring.Set
	log        *slog.Logger
	parentLog  *slog.Logger // the caller's logger, without this package's attributes
	startedAt  time.Time
	background *task.Group
	state      *runState
	unreadable *stored.Unreadable // tracks the stored records that this node cannot decode
}

// logins holds the configured sources of callers' identities.
type logins struct {
	accessKeys []accesskey.Key
	providers  []config.IdentityProvider
}

var (
	errStopped = errors.New("the node is shutting down")
	errStarted = errors.New("the node was already started")
)

// variant holds the settings that differ between a node of a multi-node cluster and a single-process cluster.
type variant struct {
	apiNodes   int // number of nodes that serve the API
	newStorage func(config.Config, *keyring.Set, *slog.Logger) (servers.Set, error)
	unlock     stop // releases a directory lock that the caller already holds; may be nil
	localURL   bool // if true, URLs use loopback instead of a wildcard address; only in dms dev
}

// New locks the data directory, opens the listeners and starts storage. The addresses are then known, but the API responds 503 until Start.
// On failure, New leaves nothing running.
func New(ctx context.Context, c config.Config, log *slog.Logger) (*Node, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	set, err := keyring.Load(c.KeysDir)
	if err != nil {
		return nil, err
	}
	accessKeys, err := c.ReadAccessKeys()
	if err != nil {
		return nil, err
	}
	v := variant{apiNodes: c.Members(), newStorage: servers.StartServer}
	if c.OneMachine() {
		v = variant{apiNodes: 1, newStorage: servers.StartOneMachine}
	}
	n, err := newNode(ctx, c, set, log, v)
	if err != nil {
		return nil, err
	}
	n.logins = logins{accessKeys: accessKeys, providers: c.IdentityProviders}
	return n, nil
}

func newNode(ctx context.Context, c config.Config, set *keyring.Set, parentLog *slog.Logger, v variant) (*Node, error) {
	log := parentLog.With("component", "deploy", "node", c.Node)
	env := &environment{
		config: c, variant: v, keys: set, log: log, parentLog: parentLog, startedAt: time.Now(),
		background: task.NewGroup(context.WithoutCancel(ctx)), // background tasks outlive ctx; only Stop cancels them
		state:      newRunState(ctx, log),
		unreadable: stored.NewUnreadable(parentLog),
	}
	n := &Node{environment: env, steps: sequence{log: log}}
	h, err := startHost(ctx, &n.steps, env)
	if err != nil {
		return nil, errors.Join(err, n.Stop(context.WithoutCancel(ctx)))
	}
	n.host = h
	return n, nil
}

func (n *Node) Addr() string { return n.host.api.socket.Addr().String() }

func (n *Node) AdminAddr() string { return n.host.admin.socket.Addr().String() }

func (n *Node) URL() string { return n.host.api.url }

func (n *Node) AdminURL() string { return n.host.admin.url }

// Members returns the embedded NATS servers in this process, for operators and tests.
func (n *Node) Members() []*engine.Server { return n.host.storage.Servers() }

// Failed delivers one error if the node fails unexpectedly. A failed node does not recover, so call Stop.
func (n *Node) Failed() <-chan error { return n.state.failed }
