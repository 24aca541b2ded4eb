# Kubernetes service accounts: each namespace is a project, and pods bring a token.
#
# A pod asks for its token with a projected volume:
#   - serviceAccountToken: {path: dms, audience: dms, expirationSeconds: 3600}
# "kubectl get --raw /.well-known/openid-configuration" shows the issuer.
#
# DMS fetches the signing keys with its own service account, which Kubernetes allows by
# default. With the Helm chart, set automountServiceAccountToken to get the two files below.
# If DMS runs outside the cluster, replace both settings with jwks_file, and write that file
# with "kubectl get --raw /openid/v1/jwks".

# For the node settings, see ../../dms.example.yaml.
node: n1
cluster:
  peers:
    - {name: n1, address: "10.0.0.1:6222"}
    - {name: n2, address: "10.0.0.2:6222"}
    - {name: n3, address: "10.0.0.3:6222"}
tenants:
  auto_provision: true

identity_providers:
  - id: kubernetes
    issuer: https://kubernetes.default.svc.cluster.local
    ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
    discovery_token_file: /var/run/secrets/kubernetes.io/serviceaccount/token
    audience: [dms]
    # Kubernetes sets no token type.
    require_access_type: false
    max_lifetime: 24h
    claims:
      subject: claims.sub # system:serviceaccount:<namespace>:<name>
      name: claims["kubernetes.io"].serviceaccount.name
      # The ID is derived from the cluster and namespace names, so that two
      # clusters do not share a project.
      projects: >-
        [{"id": projectID("kubernetes/prod/" + claims["kubernetes.io"].namespace),
          "name": claims["kubernetes.io"].namespace,
          "roles": claims["kubernetes.io"].serviceaccount.name == "dms-manager" ? ["manager"] : ["producer", "consumer"]}]
      rules:
        - expression: has(claims["kubernetes.io"].pod)
          message: the token is not bound to a pod
        - expression: '!(claims["kubernetes.io"].namespace in ["default", "kube-system", "kube-public"])'
          message: this namespace has no project
