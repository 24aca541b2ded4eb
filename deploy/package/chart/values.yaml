# Secret that holds the cluster keys. Create it once, before installing:
#   dms keys init --dir keys --secret keys/firstkey
#   kubectl create secret generic dms-keys --from-file=keys
keysSecret: dms-keys

image:
  repository: dms # push the release image to your registry, and name it here
  tag: "" # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Three or more. Increase by one at a time. Before decreasing, read
# deploy/docs/operations/kubernetes.md.
replicas: 3

# Settings of single nodes, by pod ordinal. A node is named after its pod by default.
#   "3": {name: dms-3b, zone: a}
nodes: {}

storage:
  size: 50Gi # cannot be changed by an upgrade
  className: ""

# Secret of type kubernetes.io/tls for the API. Without it the API uses plain HTTP,
# for an ingress that terminates TLS. List the ingress in config.api.trusted_proxies.
tlsSecret: ""

# Any setting of dms.example.yaml. Files of keysSecret are in /keys.
config:
  access_keys:
    - id: FIRSTKEY
      secret_file: /keys/firstkey
      project: 8f14e45fceea167a5a36dedd4bea2543
      project_name: first
      roles: [manager, operator]

resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 4Gi}

# No two pods may share a value of this node label. "" allows it, for trials on fewer than three hosts.
requiredTopologyKey: kubernetes.io/hostname
# Pods are also spread across these topology keys on a best-effort basis.
topologyKeys: [kubernetes.io/hostname, topology.kubernetes.io/zone]

podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "9090"
nodeSelector: {}
tolerations: []

# Additions to the pods, in the Kubernetes format.
env: []
envFrom: []
volumes: []
volumeMounts: []
serviceAccountName: ""
automountServiceAccountToken: false

# The pod that replaces outdated nodes, and the jobs of Helm's hooks.
updater:
  resources:
    requests: {cpu: 10m, memory: 64Mi}
    limits: {cpu: 200m, memory: 256Mi}
  podAnnotations: {}
  podLabels: {}

# For the Prometheus Operator. Sets job="dms", which the example alert rules expect.
podMonitor:
  enabled: false
  labels: {}
  # The "cluster" label of the metrics. Set it if one Prometheus scrapes several releases.
  cluster: ""

backup:
  # s3://bucket/prefix, or a directory in backup.volumeMounts. Each run writes a new backup below it.
  # Empty means no backups.
  to: ""
  schedule: "0 2 * * *"
  # A run that takes longer fails, so that it cannot block the next one.
  deadlineSeconds: 43200
  follow:
    # A location that a Deployment keeps current, outside backup.to. Empty means none.
    # Never expire current objects there. In a versioned bucket, expire noncurrent versions and delete markers.
    to: ""
    every: 5s
  # The settings below apply to both.
  # Defaults to the Service. Set it if the API's certificate does not cover RELEASE.NAMESPACE.svc.
  url: ""
  env: []
  envFrom: []
  volumes: []
  volumeMounts: []
  serviceAccountName: ""
  podAnnotations: {}
  resources:
    requests: {cpu: 100m, memory: 256Mi}
