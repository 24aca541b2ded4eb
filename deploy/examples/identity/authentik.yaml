# authentik: groups like dms/<project id>/<role> become roles.
#
# Create an application "dms" with an OAuth2/OpenID provider: client type public, client ID dms,
# the scopes openid, profile and offline_access, and a signing key. Without a signing key,
# authentik uses HS256, which DMS rejects. "dms login" needs a device code flow in the brand.
# Select the invalidation flow default-invalidation-flow, so that signing out ends the authentik session.
# For a machine, add its service account to a group, and request the scope profile.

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
  - id: authentik
    issuer: https://authentik.example.com/application/o/dms/
    audience: [dms]
    claims:
      # An access token is a copy of the ID token, including its nonce, with these two added claims.
      access_token: has(claims.azp) && has(claims.uid)
      projects: >-
        claims.?groups.orValue([])
        .filter(g, g.matches("^dms/[0-9a-f]{32}/(viewer|producer|consumer|manager|operator)$"))
        .map(g, g.split("/"))
        .map(p, {"id": p[1], "roles": [p[2]]})
    console:
      name: authentik
      client_id: dms
      # Older versions accept only GET, and newer ones reject a return address without the ID token.
      sign_out: get_no_return
    cli: {client_id: dms}
