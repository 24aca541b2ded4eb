# Dex: a table maps the upstream provider's teams to projects and roles.
#
# Add a static client "dms" to Dex, and let clients ask for the scopes openid, email,
# profile and groups. Dex access tokens have the form of ID tokens, so they are not
# accepted as bearer tokens: clients exchange their ID token for a DMS token
# ("dms login" and the official SDK's WithIdTokenFile do this automatically).
#
# For "dms login", add the public client dms-cli with the redirect URI /device/callback.
# A machine's token has no address; it needs a group from the table below.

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
  - id: dex
    issuer: https://dex.example.com
    audience: [dms, dms-cli]
    claims:
      subject: claims.sub
      name: claims.?email.orValue("")
      projects: >-
        cel.bind(table, {
          "acme:shop":     {"id": "8f14e45fceea167a5a36dedd4bea2543", "name": "shop", "roles": ["producer", "consumer"]},
          "acme:billing":  {"id": "c9f0f895fb98ab9159f51fd0297e236d", "name": "billing", "roles": ["consumer"]},
          "acme:platform": {"id": "8f14e45fceea167a5a36dedd4bea2543", "name": "shop", "roles": ["manager"]}
        }, claims.?groups.orValue([]).filter(g, g in table).map(g, table[g]))
      rules:
        - expression: '!has(claims.email) || claims.?email_verified.orValue(false) == true'
          message: the address is not verified
    cli:
      client_id: dms-cli
      scopes: [profile, email, groups, offline_access]
