# Configuration of one node: dms serve --config dms.yaml
#
# Settings that have their default value can be omitted. Unknown keys are errors. Relative paths
# are resolved against this file's directory. Secrets are kept in separate files.

# This node's name, one of cluster.peers. Never change it once the node has data: the cluster
# would not recognize the node. Defaults to the peer that has the host name as its name or at the
# start of its address, so that all nodes can share one file (or to dms-1, without peers).
node: n1

# Directory for messages and all other state.
data_folder: data
# Directory of the cluster keys. Create it once with "dms keys init --dir keys" and copy it to
# every node (mode 0700).
keys_folder: keys

# The REST, SQS and SNS APIs, and the console.
api:
  # Listen address, as host:port.
  listen: 127.0.0.1:8080
  # TLS certificate, required unless the address is loopback. Reloaded when the file changes.
  # tls_cert_file: tls/api.crt
  # TLS private key. Reloaded when the file changes.
  # tls_key_file: tls/api.key
  # CAs for client certificates, used by certificate-bound tokens (RFC 8705). Reloaded when the
  # file changes.
  # client_ca_file: tls/clients-ca.pem
  # Allow plain HTTP on a non-loopback address. Use it only if something else protects the
  # traffic, such as a proxy on the same host.
  # insecure_plaintext: true
  # External scheme and host of the API, for queue URLs and links. Defaults to the request's host.
  # Signatures for this host stay valid behind a proxy that rewrites the Host header.
  # public_url: https://dms.example.com
  # Region name in the service catalog.
  region: local-1
  # Domain name in the identity API.
  domain: Default
  # Idle connection timeout, 75s to 1h. It must exceed the load balancer's idle timeout, or the
  # balancer may send requests on a connection that is closing.
  keep_idle: 2m
  # Addresses or networks of proxies whose X-Forwarded-For, X-Forwarded-Host and X-Forwarded-Proto headers are trusted.
  # trusted_proxies: [10.0.0.0/8]

# The /metrics, /livez and /readyz endpoints.
admin:
  # Listen address. These endpoints are unauthenticated, so use a private address.
  listen: 127.0.0.1:9090
  # Also serve Go profiles at /debug/pprof/. Anyone who can reach the listener can then slow the node.
  pprof: false

# Cluster membership. Nodes use mutual TLS with a certificate from the keys directory.
cluster:
  # Listen address for traffic between nodes.
  listen: 0.0.0.0:6222
  # Three or more nodes; use the same list on every node. If nodes share failure domains, give
  # each node a zone. Without peers, this node runs all three replicas.
  peers:
    - name: n1 # Node name.
      address: "10.0.0.1:6222" # Address at which the other nodes reach this node.
      # Failure domain. Set it for all nodes or for none.
      # zone: room-a
    - {name: n2, address: "10.0.0.2:6222"}
    - {name: n3, address: "10.0.0.3:6222"}
  # Turn off fast failover, coalesced heartbeats and the other optimizations that use private
  # nats-server state. Durability is unchanged; failover takes 4 to 9 s and idle queues use more CPU.
  # A cluster with thousands of active queues may then need a restart after CPU starvation.
  disable_raft_optimizations: false

# Disk usage and encryption at rest.
disk:
  # Stored data at which sends get 503, at least 256MiB. 0 means 65% of the data directory's
  # file system.
  limit: 0
  # Encrypt stored data with a key derived from the cluster keys. Losing those keys loses the
  # data. To change this setting, empty the data directory of one node at a time.
  encrypted: false
  # Declares that the volume under the data directory is encrypted. Queues and topics can request
  # encryption only if every node has this setting or disk.encrypted.
  encrypted_volume: false
  # Below this much free space, sends get 503 with Retry-After; consuming, acknowledging and
  # deleting continue. 0 means 8% of the disk, between 64 MiB and 4 GiB.
  keep_free: 0
  # Size of a reserve file that is released for essential writes when other programs fill the
  # disk. 0 means 5% of the disk, at most 1 GiB.
  reserve: 0

# Memory use of the node's process.
memory:
  # Memory that the node may use, at least 256MiB. Each project gets a share. Close to the budget, the
  # sends of the projects that hold the most get 429, and at last all sends get 503; consuming and
  # acknowledging continue. 0 means the cgroup's limit, or else 75% of the machine.
  budget: 0

# Each node compares its replicas with their peers and rebuilds corrupt ones.
scrub:
  # Time spent verifying messages at startup, at up to 256 MiB/s. 0s to 10m.
  at_start: 10s
  # Interval between comparisons of message counts, 1s to 1h.
  every: 1m
  # Interval between full reads of all stored messages, 1s to 720h.
  read_every: 24h
  # Rate limit of a full read, at least 64KiB. Reads slow to a quarter while clients are busy.
  bytes_per_second: 5MiB

# Projects and their quotas.
tenants:
  # Create a project on the first request that has a valid credential for it.
  auto_provision: true
  # Hold all projects when the cluster starts: they call no endpoint until "dms project activate".
  # Set it on every node of a site that another may replace. Restarting one node of a cluster
  # that runs with this setting holds nothing.
  start_held: false
  # Quotas of new projects. Change those of existing projects with "dms project update".
  limits:
    # Queues per project, 0 to 5000.
    queues: 1000
    # Consumer groups per queue, 1 to 100.
    groups_per_queue: 20
    # Topics per project, 0 to 5000. They do not count as queues.
    topics: 500
    # Subscriptions per topic, and consumer groups with a target per queue, 0 to 200.
    subscriptions_per_topic: 100
    # Storage per project. 0 means a tenth of disk.limit, at most 10 GiB.
    stored: 0
  # The storage quotas of all projects may total this many times disk.limit, 1 to 1000. With 1,
  # every project can always fill its quota.
  overcommit: 50
  # Projects that accept only certificate-bound tokens and no access keys. Applied at each
  # start; projects that are not listed keep their setting.
  # bound_only:
  #   8f14e45fceea167a5a36dedd4bea2543: true
  # Maximum lifetime of access keys created through the API, at least 1h. 0s means unlimited.
  access_key_life: 0s
  # Maximum lifetime of credentials from AssumeRoleWithWebIdentity, 5s to 12h. 0s means 1h.
  temporary_credentials_life: 0s

# Queue hibernation.
queues:
  # Hibernate a queue that has been empty and unused for this long, 1s to 8760h. A hibernated
  # queue, like a new one, costs only its metadata record. 0s disables hibernation.
  sleep_after: 24h
  # Stream replicas per node, 20 to 50000: one for each active queue, and a few for each project.
  # Use the same value on all nodes. 0 means one per 4 MiB of memory.budget, from 2000 to 10000.
  max_active: 0

# Per-node rate and concurrency limits. Excess requests get 429. Unless noted, 0 means unlimited.
limits:
  # Request rate per project, and also the burst size.
  requests_per_second: 20000
  # Bandwidth per project, requests and responses combined.
  bytes_per_second: 512MiB
  # Authentication failures per client address (per /64 for IPv6). Recently verified clients are exempt.
  failures_per_second: 10
  # Connections per client address. Trusted proxies are exempt.
  connections_per_source: 10000
  # Waiting long polls of one project per client address.
  polls_per_source: 8192
  # Waiting long polls per project. 0 means three quarters of the node's 8192.
  polls_per_project: 0
  # Bytes of pending uploads per client address. Above it, the slowest are closed.
  uploads_per_source: 128MiB
  # Event streams, such as open console pages, of one project per client address.
  streams_per_source: 64
  # Event streams per project. 0 means three quarters of the node's 512.
  streams_per_project: 0

# The audit trail records every change, and counts rejected requests and message operations.
audit:
  # Retention period, one day to ten years. At most 64 MiB are retained per project.
  keep: 2160h

# OpenID Connect providers. CEL expressions, validated at startup, map token claims to projects
# and roles (viewer, producer, consumer, manager, operator). The examples directory has complete
# configurations for common providers.
identity_providers:
  - id: example # Unique name of the provider.
    # Issuer URL, exactly as in the iss claim.
    issuer: https://login.example.com/realms/main
    # Accepted values of the aud claim.
    audience: [dms]
    # CAs for the issuer's certificate, reloaded when the file changes. Defaults to the system CAs.
    # ca_file: tls/login-ca.pem
    # JSON Web Key Set with the signing keys, used instead of discovery. Read again every ten minutes.
    # jwks_file: login-keys.json
    # File with a bearer token for fetching the discovery document and the keys. Read for each fetch.
    # discovery_token_file: /var/run/secrets/kubernetes.io/serviceaccount/token
    # Compare the client_id claim with audience if a token has no aud claim, as with Amazon Cognito.
    client_id_as_audience: false
    # Reject bearer tokens whose type is not at+jwt.
    require_access_type: false
    # Tolerated clock difference, 1s to 5m. 0s means 1m.
    clock_skew: 0s
    # Maximum token lifetime, 1m to 720h. 0s means 24h.
    max_lifetime: 0s
    # How long cached signing keys are used while the issuer is unreachable, 24h to 720h.
    # 0s means 24h.
    stale_keys: 0s
    # CEL expressions over the token's claims.
    claims:
      # The caller's unique ID, a string. Defaults to claims.sub.
      subject: claims.sub
      # The caller's display name. Defaults to the name or preferred_username claim.
      # name: claims.name
      # The caller's projects: a list such as [{"id": "8f14...", "name": "shop", "roles":
      # ["manager"]}], a list of IDs, or a map from IDs to roles. Defaults to the dms_projects claim.
      projects: claims.?dms_projects.orValue([])
      # Roles in projects that are listed without roles. Defaults to none.
      roles: '["viewer"]'
      # Conditions that every token must meet.
      rules:
        - expression: '!has(claims.email) || claims.?email_verified.orValue(true) == true' # Must evaluate to true.
          message: the address is not verified # Logged for a rejected token.
      # Condition that a bearer token must meet to count as an access token. By default, tokens with
      # a claim of ID tokens, such as nonce or at_hash, are rejected.
      # access_token: claims.token_use == "access"

    # Console sign-in through this provider; omit it to disable that. Register the service's
    # /console/callback URL as the redirect URI, and /console/ as the post-logout redirect URI.
    console:
      # Name on the sign-in page. Defaults to the provider's id.
      name: Example
      # OAuth client ID.
      client_id: dms-console
      # File with the client secret. Omit it for a public client, which uses only PKCE.
      # client_secret_file: secrets/console
      # Scopes in addition to openid. Defaults to profile and offline_access, if supported.
      # scopes: [profile, offline_access]
      # If the access token is not accepted, add the UserInfo endpoint's claims to those of the ID token.
      userinfo: false
      # Request offline_access without prompt=consent. Microsoft Entra ID never gets that parameter.
      skip_consent: false
      # Request to the provider's sign-out endpoint: post (the default; with the ID token), get (without it)
      # or get_no_return (also without a return address).
      # sign_out: post

    # Sign-in with "dms login" through this provider; omit it to disable that. Register a public
    # client that may use the device authorization grant and refresh tokens.
    cli:
      # OAuth client ID.
      client_id: dms-cli
      # Scopes in addition to openid. Defaults to profile and offline_access, if supported.
      # scopes: [profile, offline_access]

# Console sessions.
console:
  # Idle timeout, 1s to 24h.
  session_idle: 30m
  # Maximum session lifetime, from session_idle to 168h.
  session_life: 12h
  # Allow sign-in with an access key: true, false, or auto (only if no identity provider is configured).
  access_key_sign_in: auto

# Static access keys, for clients without an identity provider.
access_keys:
  - id: EXAMPLEKEY01 # Access key ID.
    # File with the secret.
    secret_file: secrets/examplekey01
    # Project ID, 32 hexadecimal digits.
    project: 8f14e45fceea167a5a36dedd4bea2543
    # Project name.
    project_name: shop
    # Any of viewer, producer, consumer, manager and operator.
    roles: [manager]
    # Allow HTTP Basic authentication for sending messages. Requires the producer role alone.
    basic_auth: false

# HTTP targets and SNS subscriptions over HTTP.
targets:
  # Destinations allowed in addition to public HTTPS addresses on port 443: a network, an address
  # or address:port. The prefix http:// allows plain HTTP. Every project can send requests there.
  # allow: ["10.20.0.0/16", "http://10.1.2.3:8080"]
  # Show a queue's managers the start of failed responses from the destinations of "allow". Every
  # project can then read from them. Responses from public HTTPS addresses are always shown.
  show_responses: false

# Metric history and alarms.
monitoring:
  # Sampling interval, 200ms to 10m.
  sample_every: 10s
  # Lease renewal interval of the monitoring leader, 100ms to 1m.
  # Another node takes over after five intervals.
  lease_every: 3s
  # Storage for the metric history of all projects; the oldest samples are evicted first. 0 means
  # a fiftieth of disk.limit, at most 1 GiB.
  history_limit: 0
  # Maximum queues or groups exported per metric and node. Those with the fewest messages are
  # dropped first. 100 to 1000000.
  series_limit: 5000
  # Maximum alarms of a project without its own quota, 1 to 1000.
  alarms_per_project: 1000
  # Webhook destinations allowed in addition to public HTTPS addresses on port 443: a network, an
  # address or address:port. The prefix http:// allows plain HTTP.
  # webhook_allow: ["10.20.0.0/16", "http://10.1.2.3:8080"]
  # Alertmanager that receives the alarms of all projects.
  # alertmanager_url: http://127.0.0.1:9093

# Graceful shutdown.
stop:
  # How long a stopping node keeps serving, so that load balancers can take it out of rotation.
  # 0s to 5m, capped at half of stop.limit. In the container image the default is 3s.
  drain: 10s
  # Timeout of a graceful shutdown, 1s to 10m.
  limit: 45s

# The service log, written to standard error.
log:
  # One of debug, info, warn and error.
  level: info
  # Either text or json.
  format: json
  # Write an access log to standard output, with caller, address and queue. The service log has
  # only requests that fail with 5xx.
  requests: false
