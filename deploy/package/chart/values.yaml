# Secret that holds the cluster keys. Create it once, before installing:
#   dms keys init --dir keys --secret keys/firstkey
#   kubectl create secret generic dms-keys --from-file=keys
keysSecret: dms-keys

image:
  repository: dms
  tag: "" # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Three or more. Increase by one at a time. Before decreasing, read
# deploy/docs/operations/kubernetes.md.
replicas: 3

storage:
  size: 50Gi
  className: ""

# Secret of type kubernetes.io/tls for the API. Without it the API uses plain HTTP,
# for an ingress that terminates TLS.
tlsSecret: ""

# Any setting of dms.example.yaml. Files of keysSecret are in /keys.
config:
  access_keys:
    - id: FIRSTKEY
      secret_file: /keys/firstkey
      project: 8f14e45fceea167a5a36dedd4bea2543
      project_name: first
      roles: [manager]

resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 4Gi}

# Pods are spread across these topology keys on a best-effort basis.
topologyKeys: [kubernetes.io/hostname, topology.kubernetes.io/zone]

podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "9090"
nodeSelector: {}
tolerations: []
