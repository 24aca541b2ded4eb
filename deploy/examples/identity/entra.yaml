# Microsoft Entra ID: app roles like "<project id>:<role>" become roles.
#
# Register an application for the service, with requestedAccessTokenVersion 2 in its
# manifest, so that tokens are of version 2.0, and the scope access_as_user. Define an app role
# for each project and role, of value "<project id>:<role>", for users and applications,
# and assign users, groups and applications to it. The audience is the application's id.
# For "dms login", register a second application that allows public client flows and may
# use that scope.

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
  - id: entra
    # The tenant's own issuer, never "common": that would admit other tenants' users.
    issuer: https://login.microsoftonline.com/72f988bf-86f1-41af-91ab-2d7cd011db47/v2.0
    audience: [6e74172b-be56-4843-9ff4-e66a39bb12e3]
    # Entra ID does not set the type at+jwt. ID tokens are recognized by their claims.
    require_access_type: false
    # Tokens of managed identities last 24 hours and 5 minutes.
    max_lifetime: 25h
    claims:
      # oid is the same for all applications, unlike sub.
      subject: claims.oid
      name: claims.?preferred_username.orValue(claims.?name.orValue(""))
      projects: >-
        claims.?roles.orValue([])
        .filter(r, r.matches("^[0-9a-f]{32}:(viewer|producer|consumer|manager|operator)$"))
        .map(r, r.split(":"))
        .map(p, {"id": p[0], "roles": [p[1]]})
      rules:
        - expression: claims.tid == "72f988bf-86f1-41af-91ab-2d7cd011db47"
          message: another tenant
        - expression: claims.ver == "2.0"
          message: not a token of version 2.0
    cli:
      client_id: 00001111-aaaa-2222-bbbb-3333cccc4444
      scopes: [profile, offline_access, "api://6e74172b-be56-4843-9ff4-e66a39bb12e3/access_as_user"]
