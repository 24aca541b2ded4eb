// Package config has the settings of a node, with their defaults and checks. It reads dms.yaml, and
// the secrets and certificates that the settings name. It starts nothing.
package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"time"

	"dms/monitor/webhook"
	"dms/tenancy"
	"dms/tenancy/audit/trail"
	"dms/tenancy/base/textfile"

	"go.yaml.in/yaml/v3"
)

// Config is one node's dms.yaml; omitted settings have the values of Default. Secrets are only in the files that *_file settings name.
// Relative paths start at the configuration file's directory. Environment variables set nothing.
type Config struct {
	Node    string `yaml:"node"`        // this node's name; never change it once the node has data
	DataDir string `yaml:"data_folder"` // messages and cluster state
	KeysDir string `yaml:"keys_folder"` // created by "dms keys init", the same on all nodes

	API     APIListener     `yaml:"api"`
	Admin   AdminListener   `yaml:"admin"`
	Cluster ClusterOptions  `yaml:"cluster"`
	Disk    DiskOptions     `yaml:"disk"`
	Memory  MemoryOptions   `yaml:"memory"`
	Scrub   ScrubOptions    `yaml:"scrub"`
	Tenants TenantOptions   `yaml:"tenants"`
	Queues  QueueOptions    `yaml:"queues"`
	Targets TargetOptions   `yaml:"targets"`
	Limits  RequestLimits   `yaml:"limits"`
	Audit   AuditOptions    `yaml:"audit"`
	Stop    ShutdownOptions `yaml:"stop"`
	Log     LogOptions      `yaml:"log"`
	Console ConsoleOptions  `yaml:"console"`

	Monitoring MonitoringOptions `yaml:"monitoring"`

	IdentityProviders []IdentityProvider `yaml:"identity_providers"`
	AccessKeys        []AccessKey        `yaml:"access_keys"`
}

// APIListener is where clients connect. Without a certificate, the address must be loopback, unless InsecurePlaintext declares other
// protection. The node reloads the files when they change.
type APIListener struct {
	Listen      string `yaml:"listen"` // host:port; port 0 lets the system choose
	TLSCertFile string `yaml:"tls_cert_file"`
	TLSKeyFile  string `yaml:"tls_key_file"`
	// ClientCAFile has the PEM CAs of client certificates, which are then requested. Only bound tokens require one.
	ClientCAFile      string `yaml:"client_ca_file"`
	InsecurePlaintext bool   `yaml:"insecure_plaintext"`
	// TrustedProxies are the networks whose X-Forwarded-For and X-Forwarded-Host replace the connection's address and Host.
	TrustedProxies []netip.Prefix `yaml:"trusted_proxies"`
	// PublicURL is the API's scheme and host; empty means each request's host. The catalog advertises it, and signatures for it are
	// accepted even if a proxy has changed the host.
	PublicURL string `yaml:"public_url"`
	Region    string `yaml:"region"` // the one region, as catalogs name it
	Domain    string `yaml:"domain"` // the one domain, as clients may check its name
	// KeepIdle is the idle timeout, 75s to 1h. It must exceed that of load balancers, or they may use a closing connection.
	KeepIdle time.Duration `yaml:"keep_idle"`
}

// AdminListener serves only /metrics, /livez and /readyz, without credentials, so only operators should reach it.
type AdminListener struct {
	Listen string `yaml:"listen"`
	Pprof  bool   `yaml:"pprof"`
}

// ClusterOptions name the members. All nodes have the same list.
type ClusterOptions struct {
	Listen string `yaml:"listen"` // host:port for the other nodes; the traffic is mutual TLS
	Peers  []Peer `yaml:"peers"`  // three or more, this node included; none means that this node has all replicas
	// DisableRaftOptimizations turns off the uses of private nats-server state that only save time or CPU.
	DisableRaftOptimizations bool `yaml:"disable_raft_optimizations"`
}

// Peer is a cluster member and the address at which the others reach it.
type Peer struct {
	Name    string `yaml:"name"`
	Address string `yaml:"address"` // host:port
	// Zone is the member's failure domain. A queue's replicas are in three zones. All members have one, or none.
	Zone string `yaml:"zone"`
}

// firstMember is the default node name of a single-machine cluster. The node can keep it when others join.
const firstMember = "dms-1"

// OneMachine reports whether this node is the whole cluster.
func (c Config) OneMachine() bool { return len(c.Cluster.Peers) == 0 }

func (c Config) Members() int { return max(len(c.Cluster.Peers), Replicas) }

// DiskOptions limit what the node stores.
type DiskOptions struct {
	Limit Bytes `yaml:"limit"` // of messages; 0 means 65 % of the disk that holds the data directory
	// KeepFree is the free space below which sends, and only sends, get 503. 0 means 8 % of the disk, 64 MiB to 4 GiB.
	KeepFree Bytes `yaml:"keep_free"`
	// Encrypted encrypts all stored data. A new data directory uses the newest key, and never changes the setting or the key.
	Encrypted bool `yaml:"encrypted"`
	// EncryptedVolume declares that the volumes under the data directory are encrypted.
	EncryptedVolume bool `yaml:"encrypted_volume"`
	// Reserve sizes a file that is removed when other programs take the free space. 0 means 5 % of the disk, at most 1 GiB.
	Reserve Bytes `yaml:"reserve"`
}

type MemoryOptions struct {
	Budget Bytes `yaml:"budget"` // 0 means the cgroup's limit, or else 75% of the machine's memory
}

// ScrubOptions specify how often a node compares its replicas with those of the others.
type ScrubOptions struct {
	AtStart        time.Duration `yaml:"at_start"`         // of reading messages fast after a start, 0s to 10m
	Every          time.Duration `yaml:"every"`            // counts and sequences, 1s to 1h
	ReadEvery      time.Duration `yaml:"read_every"`       // all messages, 1s to 720h
	BytesPerSecond Bytes         `yaml:"bytes_per_second"` // of reading, at least 64 KiB
}

// QueueOptions are for the queues of all projects.
type QueueOptions struct {
	// SleepAfter is the idle time, 1s to 8760h, after which an empty queue drops its stream to save memory and CPU on three nodes. The next
	// use creates the stream, also for a new queue. 0 disables hibernation.
	SleepAfter time.Duration `yaml:"sleep_after"`
	// MaxActive limits the stream replicas on a node. 0 derives it from the memory budget.
	MaxActive int `yaml:"max_active"`
}

// TenantOptions define the projects and their limits.
type TenantOptions struct {
	// AutoProvision creates a project at its first valid call. Otherwise only the configuration and operators create projects.
	AutoProvision bool         `yaml:"auto_provision"`
	Limits        TenantLimits `yaml:"limits"`
	// StartHeld holds all projects when the cluster starts.
	StartHeld bool `yaml:"start_held"`
	// Overcommit is the factor by which the sum of all storage quotas may exceed the disk limit. 0 means 1.
	Overcommit int `yaml:"overcommit"`
	// BoundOnly lists per project whether it admits only certificate-bound tokens, and so no access keys. Each start applies it, and
	// creates missing projects.
	BoundOnly map[tenancy.ProjectID]bool `yaml:"bound_only"`
	// AccessKeyTTL is the maximum lifetime of access keys created through the API. 0 means no limit.
	AccessKeyTTL time.Duration `yaml:"access_key_life"`
	// TemporaryCredentialsTTL is the longest lifetime of credentials from AssumeRoleWithWebIdentity, 5s to 12h. 0 means 1h.
	TemporaryCredentialsTTL time.Duration `yaml:"temporary_credentials_life"`
}

// MaxTemporaryLife returns TemporaryCredentialsTTL or its default.
func (o TenantOptions) MaxTemporaryLife() time.Duration {
	return cmp.Or(o.TemporaryCredentialsTTL, time.Hour)
}

// TenantLimits are the limits of a new project. tenancy.Limits has their ranges.
type TenantLimits struct {
	Queues                int   `yaml:"queues"`
	GroupsPerQueue        int   `yaml:"groups_per_queue"`
	Topics                int   `yaml:"topics"`
	SubscriptionsPerTopic int   `yaml:"subscriptions_per_topic"`
	Stored                Bytes `yaml:"stored"` // 0 means a tenth of the disk limit, at most 10 GiB
}

// RequestLimits keep callers from taking more than their share of a node. 0 means no limit.
type RequestLimits struct {
	RequestsPerSecond    int   `yaml:"requests_per_second"`    // of one project
	BytesPerSecond       Bytes `yaml:"bytes_per_second"`       // of one project, both ways
	FailuresPerSecond    int   `yaml:"failures_per_second"`    // rejected credentials from one address
	ConnectionsPerSource int   `yaml:"connections_per_source"` // from one address that is no trusted proxy
	PollsPerSource       int   `yaml:"polls_per_source"`       // requests from one address that wait for messages
	PollsPerProject      int   `yaml:"polls_per_project"`      // 0 means three quarters of the node's limit
	UploadsPerSource     Bytes `yaml:"uploads_per_source"`     // of bodies from one address that are still arriving and have no slot yet
	StreamsPerSource     int   `yaml:"streams_per_source"`     // streams of events to one address
	StreamsPerProject    int   `yaml:"streams_per_project"`    // 0 means three quarters of the node's limit
}

type AuditOptions struct {
	Keep time.Duration `yaml:"keep"` // 64 MiB of a project are kept at most
}

// IdentityProvider is an OpenID Connect issuer whose tokens are accepted.
type IdentityProvider struct {
	ID       string   `yaml:"id"` // as clients name it in X-Idp-Id
	Issuer   string   `yaml:"issuer"`
	Audience []string `yaml:"audience"` // a token must be for one of these
	// CAFile has the CAs of the issuer's certificate, in PEM. Empty means those of the system.
	CAFile string `yaml:"ca_file"`
	// JWKSFile has the signing keys as a JSON Web Key Set. If it is set, tokens are verified without calling the issuer.
	JWKSFile string `yaml:"jwks_file"`
	// DiscoveryTokenFile has a bearer token for fetching the discovery document and the signing keys.
	DiscoveryTokenFile string `yaml:"discovery_token_file"`
	// ClientIDAsAudience compares client_id with Audience if a token has no aud claim.
	ClientIDAsAudience bool `yaml:"client_id_as_audience"`
	// RequireAccessType rejects bearer tokens without the type at+jwt. Set it for every issuer that writes the type.
	RequireAccessType bool             `yaml:"require_access_type"`
	ClockSkew         time.Duration    `yaml:"clock_skew"`   // 1s to 5m; 0 means 1m
	MaxLifetime       time.Duration    `yaml:"max_lifetime"` // of a token, 1m to 720h; 0 means 24h
	StaleKeys         time.Duration    `yaml:"stale_keys"`   // keys are used this long while the issuer is down, 24h to 720h; 0 means 24h
	Claims            ClaimExpressions `yaml:"claims"`
	// Console lets users sign in to the console with this provider. Without it they cannot.
	Console *ConsoleClient `yaml:"console"`
	// CLI enables "dms login" with this provider.
	CLI *CLIClient `yaml:"cli"`
}

// ClaimExpressions are CEL expressions for the claims of a token. The defaults are those of claims.Default.
type ClaimExpressions struct {
	Subject  string      `yaml:"subject"`
	Name     string      `yaml:"name"`
	Projects string      `yaml:"projects"`
	Roles    string      `yaml:"roles"`
	Rules    []ClaimRule `yaml:"rules"`
	// AccessToken is true for access tokens. It replaces the built-in test for ID tokens.
	AccessToken string `yaml:"access_token"`
}

// ClaimRule rejects tokens if the expression is not true for their claims.
type ClaimRule struct {
	Expression string `yaml:"expression"`
	Message    string `yaml:"message"` // for the log
}

// AccessKey signs requests for one project.
type AccessKey struct {
	ID          string            `yaml:"id"`
	SecretFile  string            `yaml:"secret_file"`
	Project     tenancy.ProjectID `yaml:"project"`
	ProjectName string            `yaml:"project_name"`
	Roles       []tenancy.Role    `yaml:"roles"`
	BasicAuth   bool              `yaml:"basic_auth"` // allows HTTP Basic authentication; the key must only be able to send
}

type ShutdownOptions struct {
	// Drain is how long the node serves while /readyz reports draining to load balancers; at most half of the limit.
	Drain time.Duration `yaml:"drain"`
	Limit time.Duration `yaml:"limit"` // how long the whole stop may take
}

type LogOptions struct {
	Level  string `yaml:"level"`  // debug, info, warn or error
	Format string `yaml:"format"` // text or json
	// Requests writes a line for each request to standard output. The log itself goes to standard error.
	Requests bool `yaml:"requests"`
	// RequestsTo replaces standard output for them.
	RequestsTo io.Writer `yaml:"-"`
}

// Default returns the default configuration, which lacks the node's name, the peers, and callers' credentials.
func Default() Config {
	limits := tenancy.DefaultLimits()
	return Config{
		DataDir: "data",
		KeysDir: "keys",
		API:     APIListener{Listen: "127.0.0.1:8080", Region: "local-1", Domain: "Default", KeepIdle: 2 * time.Minute},
		Admin:   AdminListener{Listen: "127.0.0.1:9090"},
		Cluster: ClusterOptions{Listen: "127.0.0.1:6222"},
		Scrub:   ScrubOptions{AtStart: 10 * time.Second, Every: time.Minute, ReadEvery: 24 * time.Hour, BytesPerSecond: 5 << 20},
		Tenants: TenantOptions{Overcommit: 50, Limits: TenantLimits{
			Queues:                limits.Queues,
			GroupsPerQueue:        limits.GroupsPerQueue,
			Topics:                limits.TopicLimit(),
			SubscriptionsPerTopic: limits.SubscriptionLimit(),
		}},
		Queues: QueueOptions{SleepAfter: 24 * time.Hour},
		Limits: RequestLimits{
			RequestsPerSecond: 20_000, BytesPerSecond: 512 << 20, FailuresPerSecond: 10,
			ConnectionsPerSource: 10_000, PollsPerSource: 8192, UploadsPerSource: 128 << 20, StreamsPerSource: 64,
		},
		Audit: AuditOptions{Keep: trail.DefaultKeep},
		Stop:  ShutdownOptions{Drain: 10 * time.Second, Limit: 45 * time.Second},
		Log:   LogOptions{Level: "info", Format: "json"},

		Console:    defaultConsole(),
		Monitoring: defaultMonitoring(),
	}
}

// TargetOptions limit where HTTP targets and SNS subscriptions may deliver messages.
type TargetOptions struct {
	// Allow lists destinations in addition to public HTTPS addresses on port 443, in the syntax of MonitoringOptions.WebhookAllow.
	Allow []string `yaml:"allow"`
	// ShowResponses lets managers of a queue read the start of failed responses from the destinations of Allow.
	ShowResponses bool `yaml:"show_responses"`
}

// Allowed parses Allow, and reports all invalid entries.
func (o TargetOptions) Allowed() (all []webhook.Allowed, err error) {
	for i, s := range o.Allow {
		a, invalid := webhook.ParseAllowed(s)
		if invalid != nil {
			err = errors.Join(err, fmt.Errorf("targets.allow[%d]: %w", i, invalid))
		}
		all = append(all, a)
	}
	return all, err
}

// Bytes is a size. In a file it is a whole number, which may have the unit KiB, MiB, GiB or TiB.
type Bytes int64

func (b *Bytes) UnmarshalYAML(node *yaml.Node) error {
	v, err := textfile.ParseBytes(node.Value)
	if err == nil && node.Kind != yaml.ScalarNode {
		err = errors.New("expected a size such as 512MiB")
	}
	if err != nil {
		return fmt.Errorf("line %d: %w", node.Line, err)
	}
	*b = Bytes(v)
	return nil
}
