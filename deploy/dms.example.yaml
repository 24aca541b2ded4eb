# Configuration of one node: dms serve --config dms.yaml
#
# Everything that a line sets to its default may be left out. An unknown key is an
# error. Relative paths start at this file's folder. Secrets stay in files of their own.

# This node's name. It must be one of the peers below, and must never change once the
# node has data: a renamed node is a stranger to the cluster. If it is left out, it is the
# name of the host, so that all nodes can have the same file.
node: n1

data_folder: data
# Made once with "dms keys init --dir keys" and copied to all nodes (mode 0700).
keys_folder: keys

api:
  listen: 127.0.0.1:8080
  # A certificate is required as soon as the address can be reached from outside.
  # tls_cert_file: tls/api.crt
  # tls_key_file: tls/api.key
  # Authorities of client certificates, for tokens that are bound to one (RFC 8705). The
  # three files are read again when they change; nothing is restarted.
  # client_ca_file: tls/clients-ca.pem
  # Only where something else protects the traffic, such as a proxy on the same host:
  # insecure_plaintext: true
  # Where clients find the API, scheme and host, for the catalog that some ask for. Without
  # it the catalog names the host that a request was sent to. Signatures for this host are
  # good also behind a proxy that writes another one.
  # public_url: https://dms.example.com
  region: local-1 # what the catalog calls the one region
  domain: Default # what the one domain is called
  # How long a connection is kept on which nothing happens, 75s to 1h. It must be longer than
  # the load balancer keeps its own, or that sends requests into one that is being closed.
  keep_idle: 2m

  # Networks of proxies whose X-Forwarded-For tells where a request comes from, and whose
  # X-Forwarded-Host the host it was sent to.
  # trusted_proxies: [10.0.0.0/8]

# /metrics, /livez and /readyz. No credentials are asked for: keep it on a private address.
admin:
  listen: 127.0.0.1:9090

# The members, the same list on every node. The traffic between them is mutual TLS
# with a certificate from the keys folder.
cluster:
  listen: 0.0.0.0:6222
  # Three nodes or more. Where several can fail together, each gets a zone: {name: n1, address: …, zone: room-a}.
  peers:
    - {name: n1, address: "10.0.0.1:6222"}
    - {name: n2, address: "10.0.0.2:6222"}
    - {name: n3, address: "10.0.0.3:6222"}

disk:
  # How much the node stores at most; 0 means 65 % of the disk under the data folder.
  limit: 0
  # Store everything under a key that comes of those in keys_folder, which is lost with them.
  # For the life of the data folder: to change it, empty the folder of one node after the other.
  encrypted: false
  # With less free than this the node takes no more messages (503 with Retry-After), while
  # consuming, acknowledging and deleting go on; 0 means 8 % of the disk, 64 MiB to 4 GiB.
  keep_free: 0
  # A file that is given up when other programs fill the disk, so that what must be written
  # has room; 0 means 5 % of the disk, at most 1 GiB.
  reserve: 0

# Every node compares its replicas with those of the other two, and rebuilds one that is
# damaged from them.
scrub:
  at_start: 10s # reading messages after a start, at up to 256 MiB a second, 0s to 10m
  every: 1m # how many messages there are, 1s to 1h
  read_every: 24h # all messages on the disk, 1s to 720h
  bytes_per_second: 5MiB # of that reading

tenants:
  # Admit a project when a caller with a valid credential for it first calls.
  auto_provision: true
  limits:
    queues: 30 # 0 to 500
    groups_per_queue: 3 # 1 to 100
    stored: 0 # 0 means a tenth of the disk limit, at most 10 GiB
  # Projects that admit only tokens bound to a client certificate, and no access keys.
  # The switch is set at each start; projects that are not named keep theirs.
  # bound_only:
  #   8f14e45fceea167a5a36dedd4bea2543: true
  # The longest life of an access key that is made over the API, such as 2160h; 0 means
  # that such keys need not end.
  access_key_life: 0s

queues:
  # A new queue costs nothing but its record until it is used. So does one that has had no message for so
  # long, and that nobody uses, 1s to 8760h; with 0s all queues always cost the same. Once one has slept,
  # versions before 0.3.0 cannot run any more.
  sleep_after: 24h

# What callers may take of this node; 0 means no limit. Who takes more is answered 429.
limits:
  requests_per_second: 20000 # of one project; as many at once
  bytes_per_second: 512MiB # of one project, requests and answers together
  failures_per_second: 10 # refused credentials from one address; the /64 of IPv6
  connections_per_source: 10000 # from one address that is no trusted proxy
  polls_per_source: 4096 # requests from one address that wait for messages
  polls_per_project: 0 # 0 means three quarters of the node's 4096
  uploads_per_source: 128MiB # bodies from one address that are on their way and hold no place yet
  streams_per_source: 64 # streams of events to one address, such as open pages of the console
  streams_per_project: 0 # 0 means three quarters of the node's 512

# Who did what: every change, and counts of what was refused and of what moved messages.
audit:
  keep: 2160h # at most; 64 MiB of each project are kept

# Who may call. What a token's claims mean is said in CEL, and checked at the start; the
# folder examples has whole configurations for well-known providers. Roles are viewer,
# producer, consumer, manager and operator.
identity_providers:
  - id: example
    issuer: https://login.example.com/realms/main
    audience: [dms]
    # Authorities that the issuer's certificate may be from; the system's if left out.
    # ca_file: tls/login-ca.pem
    # Refuse bearer tokens that do not say that they are access tokens (type at+jwt).
    require_access_type: false
    # How far clocks may differ, how long a token may live, and how long its keys are used
    # while the issuer cannot be reached; 0 means 1m, 24h and 24h.
    clock_skew: 0s
    max_lifetime: 0s
    stale_keys: 0s
    claims:
      subject: claims.sub # a text; the default
      # A list of projects, such as [{"id": "<32 hexadecimal digits>", "name": "shop",
      # "roles": ["manager"]}], a list of ids, or a map from ids to roles. The default:
      projects: claims.?dms_projects.orValue([])
      roles: '["viewer"]' # for projects that come without roles; by default there are none
      # Tokens are refused for whose claims a rule is not true.
      rules:
        - expression: claims.?email_verified.orValue(true) == true
          message: the address is not verified

    # The web console as a client of this provider, which must send browsers back to
    # <the service>/console/callback. Leave it out, and nobody signs in there with it.
    console:
      name: Example # as people know the provider; its id if left out
      client_id: dms-console
      # The secret, if the provider gave one; a public client has PKCE alone.
      # client_secret_file: secrets/console
      # Beside openid. The default is these two, if the provider says that it has them.
      # scopes: [profile, offline_access]

# How long somebody stays signed in to the console.
console:
  session_idle: 30m # without doing anything
  session_life: 12h # at most

# Keys that sign requests, for clients without an identity provider.
access_keys:
  - id: EXAMPLEKEY01
    secret_file: secrets/examplekey01
    project: 8f14e45fceea167a5a36dedd4bea2543
    project_name: shop
    roles: [manager]

# How queues are watched: samples for their history, and the alarms of projects.
monitoring:
  sample_every: 10s # 200ms to 10m
  lease_every: 3s # one node at a time watches; another takes over after five times this
  # How much the samples of all projects may take; 0 means a fiftieth of the disk limit,
  # at most 1 GiB. The oldest go first.
  history_limit: 0
  # Queues or groups of which one node exports a metric; those with the fewest messages
  # are left out beyond that.
  series_limit: 5000
  alarms_per_project: 100
  # Webhooks of alarms go to public addresses by https on port 443. These are allowed as
  # well: a network, an address, or address:port; http:// in front allows plain HTTP.
  # webhook_allow: ["10.20.0.0/16", "http://10.1.2.3:8080"]
  # Told of all alarms of all projects, by the API of an Alertmanager.
  # alertmanager_url: http://127.0.0.1:9093

stop:
  drain: 10s # for which a stopping node still serves, so that load balancers notice
  limit: 45s # of an orderly stop

log:
  level: info # debug, info, warn or error
  format: json # text or json
  # A line for each request on standard output, with caller, address and queue. The log
  # itself, which goes to standard error, has only those that fail.
  requests: false
