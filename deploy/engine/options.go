package engine

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strings"
	"time"

	"dms/deploy/keys"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
)

// Replicas is the number of members that store each stream.
const Replicas = replicas

const (
	replicas        = 3
	defaultMinStore = 256 << 20
	defaultAssets   = 2000
	// maxPayload is enough for the largest message that is stored, and the largest headers that the server takes.
	maxPayload = 2<<20 + 256<<10
	// consumersPerStream is more than a queue can have groups.
	consumersPerStream = 320
	maxAckPending      = 20_000
	syncAccounts       = 10 * time.Second
	// syncStores is how often the files of each stream are synced and tidied, used or not. What is confirmed does not wait for that: it
	// is in the synced Raft log, until the stream's own files are synced.
	syncStores = time.Minute
	// routeHandshake is the time for a route's TLS handshake. A starved member needs seconds for each step, and a retry starts over.
	routeHandshake = 15 * time.Second
	// diskOperations limits the concurrent file operations, each of which blocks a thread. The server's default is 4,096.
	diskOperations = 256
	// storeSlack puts the server's storage limit out of reach; the node enforces the budget on sends instead. At its own limit the
	// server would also reject acknowledgements, and it charges each stream's MaxBytes against the limit even if the stream is empty.
	// Source: nats-server v2.15.3, server/jetstream.go, wouldExceedLimits and checkBytesLimits.
	storeSlack = 1 << 50
	// zoneTag begins the tag of a member that names its zone.
	zoneTag = "zone:"
)

// Options say which member of which cluster to run. No option turns off syncing to disk or lowers
// the number of replicas.
type Options struct {
	Name string // of the member, forever: a renamed member is a new one to its peers
	Dir  string // data folder, made when absent
	Keys *keys.Set

	RouteAddr string   // host:port where the other members reach this one
	Advertise string   // host:port the others are told instead of RouteAddr; empty is RouteAddr
	Routes    []string // host:port of all members, this one included
	// Zone is what the member shares with those that may fail together with it. If it is set, the
	// replicas of each stream lie in different zones, and all members need one.
	Zone string
	// Peers are all members, this one included. Without them no stream can be made while one is down that was not there when the
	// cluster's leader started.
	Peers []Peer

	MaxStore  int64 // bytes for streams on this member; 0 is 65 % of the disk, divided by SharedBy
	SharedBy  int   // members that keep their data on this disk; 0 is 1
	MinStore  int64 // least bytes to start with; 0 is 256 MiB
	MaxAssets int   // replicated streams and consumers on a member; 0 is 2000
	// CatchUpWindow limits the bytes in flight to replicas that are catching up; 0 is 64 MiB.
	CatchUpWindow int64

	// Accounts returns the tokens of accounts that the member makes itself if it has lost them, by
	// public key. bytes is how much the member may store. nil means none.
	Accounts func(bytes int64) (map[string]string, error)
	// Prepare, if set, is called with the folder of the store before each start. thorough is true
	// after a damaged file has stopped the member.
	Prepare func(store string, thorough bool) error
	// Encrypted stores everything under a key of Keys. It cannot be changed later: the member
	// refuses a data folder with the other setting.
	Encrypted bool
	// DisableRaftOptimizations turns off every use of private server state that only saves time or CPU:
	// fast failover, paced elections, fast log repair, coalesced heartbeats and the short route timeout.
	DisableRaftOptimizations bool

	Log *slog.Logger // nil discards

	beside       []string            // data folders of the other members in this process
	onFail       func(error)         // besides Failed; must not block
	onUnreadable func(stream string) // as bridge's; must not block
	unopened     chan unopened       // as bridge's
	onShut       func()              // before the server is ended
	listenWithin time.Duration       // 0 is listenLimit
	shutWithin   time.Duration       // 0 is shutLimit
	failed       chan error          // of Supervisor.Failed; nil makes one
}

// Peer is a member as others know it.
type Peer struct{ Name, Zone string }

// zoneTags are those of a member in a zone, or in none.
func zoneTags(zone string) jwt.TagList {
	if zone == "" {
		return nil
	}
	return jwt.TagList{zoneTag + zone}
}

func (o Options) check() error {
	switch {
	case o.Name == "" || strings.ContainsAny(o.Name, " .*>/\\\t\r\n"):
		return refuse(ErrOptions, "the member's name %q must be one word", o.Name)
	case o.Dir == "":
		return refuse(ErrOptions, "the data directory is not set")
	case o.Keys == nil:
		return refuse(ErrOptions, "the key material is not set")
	}
	if len(o.Routes) < replicas {
		return refuse(ErrTooFewReplicas, "at least %d members are required, got %d", replicas, len(o.Routes))
	}
	seen := make(map[string]bool)
	for _, r := range append([]string{o.RouteAddr}, o.Routes...) {
		if _, port, err := net.SplitHostPort(r); err != nil || port == "0" || port == "" {
			return refuse(ErrOptions, "the route %q is not host:port with a fixed port", r)
		}
	}
	for _, r := range o.Routes {
		if seen[r] {
			return refuse(ErrTooFewReplicas, "the route %s is listed twice", r)
		}
		seen[r] = true
	}
	return nil
}

// serverOptions returns the options of the server. budget is how many bytes streams may take.
// Without storeKey, nothing is encrypted.
func (o Options) serverOptions(budget int64, resolver server.AccountResolver, storeKey string) (*server.Options, error) {
	operator, err := o.Keys.Operator()
	if err != nil {
		return nil, err
	}
	host, service, err := net.SplitHostPort(o.RouteAddr)
	if err != nil {
		return nil, fmt.Errorf("route address: %w", err)
	}
	port, err := net.LookupPort("tcp", service)
	if err != nil {
		return nil, fmt.Errorf("route address: %w", err)
	}
	routes := make([]*url.URL, 0, len(o.Routes))
	for _, r := range o.Routes {
		routes = append(routes, &url.URL{Scheme: "nats-route", Host: r})
	}
	tlsConfig, pin := o.Keys.RouteTLS()
	uniqueTag := ""
	if o.Zone != "" {
		uniqueTag = zoneTag
	}
	return &server.Options{
		ServerName: o.Name, Tags: zoneTags(o.Zone), JetStreamUniqueTag: uniqueTag,
		// Without a listener for clients the routes never start. Nobody is told its port.
		Host: "127.0.0.1", Port: server.RANDOM_PORT,
		NoSigs: true, NoLog: true, DisableJetStreamBanner: true, MaxClosedClients: 100,
		MaxPayload: maxPayload, MaxPending: 256 << 20, WriteDeadline: 10 * time.Second, MaxConn: 20_000,
		JetStream: true, StoreDir: o.storeDir(),
		JetStreamMaxMemory: 64 << 20, // explicit, for 0 means three quarters of the machine
		JetStreamMaxStore:  budget + storeSlack,
		SyncAlways:         true, SyncInterval: syncStores, JetStreamConcurrentIOs: diskOperations,
		JetStreamKey: storeKey, JetStreamCipher: server.AES, // no key, no encryption
		JetStreamLimits: server.JSLimitOpts{
			MaxHAAssets: o.mostAssets(), MaxAckPending: maxAckPending, MaxRequestBatch: 1000, Duplicates: 10 * time.Minute,
			DefaultMaxConsumers: consumersPerStream, MaxBatchInflightPerStream: 500, MaxBatchInflightTotal: 5000,
			MaxBatchTimeout: 5 * time.Second,
		},
		JetStreamMaxCatchup: cmp.Or(o.CatchUpWindow, 64<<20), JetStreamRequestQueueLimit: 10_000, JetStreamInfoQueueLimit: 2_000,
		Cluster: server.ClusterOpts{
			Name: "dms-" + o.Keys.ClusterID().String(), Host: host, Port: port, Advertise: o.Advertise,
			PoolSize: 3, Compression: server.CompressionOpts{Mode: server.CompressionOff},
			NoAdvertise: true,
			TLSConfig:   tlsConfig, TLSTimeout: routeHandshake.Seconds(), TLSPinnedCerts: server.PinnedCertSet{pin: {}},
			PingInterval: pingRoutes, MaxPingsOut: maxPingsOut,
		},
		Routes:              routes,
		LameDuckGracePeriod: 300 * time.Millisecond, LameDuckDuration: 2 * time.Second,
		TrustedOperators: []*jwt.OperatorClaims{operator},
		SystemAccount:    operator.SystemAccount,
		AccountResolver:  resolver,
	}, nil
}

func (o Options) mostAssets() int { return cmp.Or(o.MaxAssets, defaultAssets) }
