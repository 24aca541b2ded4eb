// Package node assembles a node: it starts the embedded NATS server and the other components in the order of
// components.go, and stops them in reverse. Tests and other programs can use it to run a real node.
package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"dms/deploy/auth"
	"dms/deploy/backupservice"
	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/freeze"
	"dms/deploy/keyring"
	"dms/deploy/maintenance"
	"dms/deploy/membership"
	"dms/deploy/memory"
	"dms/deploy/node/readiness"
	"dms/deploy/node/servers"
	"dms/deploy/node/task"
	"dms/deploy/repair"
	"dms/deploy/snskey"
	"dms/deploy/space"
	"dms/deploy/stats"
	"dms/deploy/upgrade"
	"dms/facade"
	"dms/facade/console"
	"dms/mapping"
	"dms/monitor"
	"dms/monitor/history"
	"dms/monitor/leader"
	"dms/monitor/sample"
	"dms/monitor/webhook"
	"dms/tenancy"
	"dms/tenancy/audit/trail"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/auth/keystore"
	"dms/tenancy/auth/session"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/kv"
	"dms/tenancy/storage/noderpc"

	"github.com/nats-io/nats.go"
)

// Node is one DMS node: storage, API and admin listener. Create it with New or NewDev, call Start once, and always call Stop.
type Node struct {
	config              config.Config
	variant             // settings that depend on the deployment mode
	log                 *slog.Logger
	parentLog           *slog.Logger // the caller's logger, without this package's attributes
	keys                *keyring.Set
	accessKeys          []accesskey.Key
	providers           []config.IdentityProvider
	devIDP              http.Handler                 // the development identity provider; nil outside dms dev
	anyCaller           *tenancy.Identity            // identity of SQS clients under --any-credentials; otherwise nil
	accountNumbers      map[tenancy.ProjectID]string // AWS account numbers that replace those derived from project IDs; nil outside dms dev
	localURL            bool                         // if true, URLs use loopback instead of a wildcard address; only in dms dev
	simulatesEncryption bool                         // if true, queues may request encryption that the node lacks; only in dms dev

	preload func(context.Context) error // runs before the API serves requests; nil outside dms dev

	// The node's components, in startup order. Each is unset until it has started.
	monitor                *monitor.Telemetry
	memory                 *memory.Guard
	disks                  space.Disks
	api, admin             net.Listener
	apiServer, adminServer *http.Server
	tls                    *listenerTLS // TLS state of the API listener; nil means plain HTTP
	storage                servers.Set
	repair                 *repair.Repairer
	maxStore               int64      // storage limit of one embedded server, in bytes
	system                 *nats.Conn // connection to the system account, which administers accounts and servers
	controlConn            *nats.Conn // connection to the control account, which holds the service's own data
	peerConn               *nats.Conn // connection for messages between nodes
	control                *kv.Bucket
	tenants                tenants
	keystore               *keystore.Store
	sessions               *session.Store
	trail                  *trail.Trail
	migration              *upgrade.Migration
	members                noderpc.Members    // all embedded servers of the cluster
	roster                 *membership.Roster // tracks joining and leaving servers; nil if all servers run in this process
	nodes                  *noderpc.Endpoint
	usage                  space.Usage
	stats                  stats.Queues
	hibernator             maintenance.Hibernator
	broker                 *mapping.Broker
	pusher                 *webhook.Pusher
	snsKeys                *snskey.Store
	credentials            *auth.Credentials
	history                *history.History
	alarms                 *leader.Rules
	cluster                *membership.Tracker
	console                *console.Console
	facade                 *facade.API
	backups                http.Handler
	backupAges             *backupservice.Ages
	handler                atomic.Pointer[http.Handler] // the API handler; nil until the API has started

	startedAt  time.Time
	draining   atomic.Bool
	joining    atomic.Pointer[engine.Supervisor] // the local server's supervisor; set only while startup waits for other nodes
	health     readiness.Health
	configured *maintenance.ConfiguredProjects
	isolation  readiness.Isolation
	clock      membership.Clock
	rotation   *maintenance.KeyRotation
	freezer    *freeze.Service
	startHold  *freeze.StartHold
	traffic    sample.Traffic
	// unreadable tracks the stored records that this node cannot decode.
	unreadable *stored.Unreadable
	failed     chan error      // delivers the node's first failure
	failure    context.Context // canceled by the node's first failure
	setFailure context.CancelCauseFunc

	progress   readiness.Progress
	catchingUp atomic.Bool // true while the node serves requests but is still copying queues from other nodes
	postponed  []component // components that start after the replicas have caught up
	ledger     *tenancy.MemoryLedger
	governor   *memory.Governor
	throttled  atomic.Int64 // number of sends delayed by memory pressure

	mu         sync.Mutex // serializes Start and Stop
	started    bool
	stops      teardown
	background *task.Group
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
	n.accessKeys, n.providers = accessKeys, c.IdentityProviders
	return n, nil
}

func newNode(ctx context.Context, c config.Config, set *keyring.Set, log *slog.Logger, v variant) (n *Node, err error) {
	n = &Node{
		config: c, variant: v, startedAt: time.Now(), keys: set,
		parentLog: log, log: log.With("component", "deploy", "node", c.Node),
		unreadable: stored.NewUnreadable(log),
		failed:     make(chan error, 1),
		// Background tasks outlive ctx; only Stop cancels them.
		background: task.NewGroup(context.WithoutCancel(ctx)),
	}
	n.failure, n.setFailure = context.WithCancelCause(context.WithoutCancel(ctx))
	n.stops.log = n.log
	first, _ := n.components()
	if err := n.start(ctx, first); err != nil {
		return n, errors.Join(err, n.Stop(context.WithoutCancel(ctx)))
	}
	return n, nil
}

func (n *Node) Addr() string { return n.api.Addr().String() }

func (n *Node) AdminAddr() string { return n.admin.Addr().String() }

func (n *Node) URL() string {
	if n.tls != nil {
		return "https://" + n.Addr()
	}
	return "http://" + n.urlHost(n.Addr())
}

func (n *Node) AdminURL() string { return "http://" + n.urlHost(n.AdminAddr()) }

// Members returns the embedded NATS servers in this process, for operators and tests.
func (n *Node) Members() []*engine.Server { return n.storage.Servers() }

// Failed delivers one error if the node fails unexpectedly. A failed node does not recover, so call Stop.
func (n *Node) Failed() <-chan error { return n.failed }
