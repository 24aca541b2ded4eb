package engine

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strings"
	"time"

	"dms/deploy/keyring"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
)

// Replicas is the number of servers that store each stream.
const Replicas = replicas

const (
	replicas        = 3
	defaultMinStore = 256 << 20
	defaultAssets   = 2000
	// maxPayload is the NATS message size limit. It fits the largest stored message plus the largest headers that nats-server accepts.
	maxPayload = 2<<20 + 256<<10
	// consumersPerStream limits a stream's JetStream consumers. It exceeds the limit on consumer groups per queue.
	consumersPerStream = 320
	maxAckPending      = 20_000
	syncAccounts       = 10 * time.Second
	// syncStores is how often every stream's files are synced and compacted. Confirmed writes stay in the synced Raft log until then.
	syncStores = time.Minute
	// routeHandshake also applies to the node's own clients. A CPU-starved server needs seconds for each step, and a retry starts over.
	routeHandshake = 15 * time.Second
	// diskOperations limits the concurrent file operations, each of which blocks a thread. The server's default is 4,096.
	diskOperations = 256
	// storeSlack puts nats-server's storage limit out of reach, because it also blocks acknowledgements, and counts each stream's MaxBytes as
	// used. DMS enforces the real limit when clients send.
	// Source: nats-server v2.15.4, server/jetstream.go, wouldExceedLimits and checkBytesLimits.
	storeSlack = 1 << 50
	// zoneTag is the prefix of the server tag that names a server's zone.
	zoneTag = "zone:"
)

// Options configures one embedded NATS server and its cluster. No option disables fsync or lowers the number of replicas.
type Options struct {
	Name string // permanent server name; peers treat a renamed server as a new one
	Dir  string // data directory; created if missing
	Keys *keyring.Set

	RouteAddr string   // host:port on which this server listens for its peers
	Advertise string   // host:port announced to peers; empty means RouteAddr
	Routes    []string // host:port of all servers, including this one
	// Zone is the server's failure domain. If it is set, all servers need one, and each stream's replicas are in different zones.
	Zone string
	// Peers lists all servers. Without it, no stream can be created while one has been down since the metadata leader started.
	Peers []Peer

	MaxStore  int64 // storage limit for streams in bytes; 0 means 65% of the disk, divided by SharedBy
	SharedBy  int   // number of servers that share the disk; 0 means 1
	MinStore  int64 // smallest storage limit in bytes with which the server starts; 0 means 256 MiB
	MaxAssets int   // limit on replicated streams and consumers per server; 0 means 2000
	// CatchUpWindow limits the bytes in flight to replicas that are catching up; 0 is 64 MiB.
	CatchUpWindow int64

	// Accounts, if set, returns the JWTs of built-in accounts by public key, given the storage limit. Start stores the missing ones.
	Accounts func(bytes int64) (map[string]string, error)
	// Prepare, if set, is called with the store directory before each start. thorough is true after a corrupt file stopped the server.
	Prepare func(store string, thorough bool) error
	// Encrypted enables encryption at rest with a key from Keys. Start rejects a data directory with the other setting.
	Encrypted bool
	// DisableRaftOptimizations turns off the optional features of WORKAROUNDS.md, "Private state", which only save time or CPU.
	DisableRaftOptimizations bool

	Log *slog.Logger // nil disables logging

	siblingDirs     []string            // data directories of the other servers in this process
	onFail          func(error)         // called with the error that Failed delivers; must not block
	onUnreadable    func(stream string) // called when a consumer hits a corrupt message; must not block
	openFailures    chan corruptStream  // receives the streams that fail to open because of corruption
	onShutdown      func()              // test hook that runs before the server shuts down
	listenTimeout   time.Duration       // time allowed for the server to start listening; 0 means listenLimit
	shutdownTimeout time.Duration       // time allowed for the server to shut down; 0 means shutdownLimit
	failed          chan error          // the channel that Supervisor.Failed returns; created if nil
}

type Peer struct{ Name, Zone string }

func zoneTags(zone string) jwt.TagList {
	if zone == "" {
		return nil
	}
	return jwt.TagList{zoneTag + zone}
}

func (o Options) check() error {
	switch {
	case o.Name == "" || strings.ContainsAny(o.Name, " .*>/\\\t\r\n"):
		return wrapf(ErrOptions, "the member's name %q must be one word", o.Name)
	case o.Dir == "":
		return wrapf(ErrOptions, "the data directory is not set")
	case o.Keys == nil:
		return wrapf(ErrOptions, "the key material is not set")
	}
	if len(o.Routes) < replicas {
		return wrapf(ErrTooFewReplicas, "at least %d members are required, got %d", replicas, len(o.Routes))
	}
	seen := make(map[string]bool)
	for _, r := range append([]string{o.RouteAddr}, o.Routes...) {
		if _, port, err := net.SplitHostPort(r); err != nil || port == "0" || port == "" {
			return wrapf(ErrOptions, "the route %q is not host:port with a fixed port", r)
		}
	}
	for _, r := range o.Routes {
		if seen[r] {
			return wrapf(ErrTooFewReplicas, "the route %s is listed twice", r)
		}
		seen[r] = true
	}
	return nil
}

// serverOptions builds the nats-server options. budget is the storage limit in bytes. An empty storeKey disables encryption.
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
		// nats-server starts its routes only if it has a client listener. This port is never advertised.
		Host: "127.0.0.1", Port: server.RANDOM_PORT,
		NoSigs: true, NoLog: true, DisableJetStreamBanner: true, MaxClosedClients: 100, AuthTimeout: routeHandshake.Seconds(),
		MaxPayload: maxPayload, MaxPending: 256 << 20, WriteDeadline: 10 * time.Second, MaxConn: 20_000,
		JetStream: true, StoreDir: o.storeDir(),
		JetStreamMaxMemory: 64 << 20, // set explicitly, because 0 means 75% of the machine's memory
		JetStreamMaxStore:  budget + storeSlack,
		SyncAlways:         true, SyncInterval: syncStores, JetStreamConcurrentIOs: diskOperations,
		JetStreamKey: storeKey, JetStreamCipher: server.AES, // has no effect without a key
		JetStreamLimits: server.JSLimitOpts{
			MaxHAAssets: o.maxAssets(), MaxAckPending: maxAckPending, MaxRequestBatch: 1000, Duplicates: 10 * time.Minute,
			DefaultMaxConsumers: consumersPerStream, MaxBatchInflightPerStream: 500, MaxBatchInflightTotal: 5000,
			MaxBatchTimeout: 5 * time.Second,
		},
		JetStreamMaxCatchup: cmp.Or(o.CatchUpWindow, 64<<20), JetStreamRequestQueueLimit: 10_000, JetStreamInfoQueueLimit: 2_000,
		Cluster: server.ClusterOpts{
			Name: "dms-" + o.Keys.ClusterID().String(), Host: host, Port: port, Advertise: o.Advertise,
			PoolSize: 3, Compression: server.CompressionOpts{Mode: server.CompressionOff},
			NoAdvertise: true,
			TLSConfig:   tlsConfig, TLSTimeout: routeHandshake.Seconds(), TLSPinnedCerts: server.PinnedCertSet{pin: {}},
			PingInterval: routePingInterval, MaxPingsOut: maxPingsOut,
		},
		Routes:              routes,
		LameDuckGracePeriod: 300 * time.Millisecond, LameDuckDuration: 2 * time.Second,
		TrustedOperators: []*jwt.OperatorClaims{operator},
		SystemAccount:    operator.SystemAccount,
		AccountResolver:  resolver,
	}, nil
}

func (o Options) maxAssets() int { return cmp.Or(o.MaxAssets, defaultAssets) }
