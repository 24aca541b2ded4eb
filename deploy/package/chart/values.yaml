# The folder of "dms keys init" as a Secret, made once. Without it no pod starts:
#   dms keys init --dir keys --secret keys/firstkey
#   kubectl create secret generic dms-keys --from-file=keys
keysSecret: dms-keys

image:
  repository: dms
  tag: "" # the version of the chart, if left out
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Three or more. Change it only upwards, one at a time; to go back, see "Replace, add and
# retire nodes" in OPERATING.md.
replicas: 3

storage:
  size: 50Gi
  className: ""

# A Secret of the type kubernetes.io/tls for the API. Without one it speaks plain text
# inside the cluster, for an ingress that ends TLS.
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

# Nodes spread over these, as far as there are enough of them.
topologyKeys: [kubernetes.io/hostname, topology.kubernetes.io/zone]

podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "9090"
nodeSelector: {}
tolerations: []
