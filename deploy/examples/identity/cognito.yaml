# Amazon Cognito: groups like dms/<project id>/<role> become roles of people, and scopes like
# dms/<project id>.<role> become roles of machines.
#
# For machines, define a resource server "dms" with a scope <project id>.<role> for each role,
# and allow each app client its scopes in the client credentials grant.
# Cognito has no device flow, so "dms login" needs --token-file or --access-key.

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
  - id: cognito
    issuer: https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_EXAMPLE
    # Access tokens have client_id instead of aud. List every app client that may use DMS.
    client_id_as_audience: true
    audience: [1example23456789console, 2example34567890machine]
    claims:
      access_token: claims.?token_use.orValue("") == "access"
      name: claims.?username.orValue("")
      # The subject of a machine's token is its client ID.
      projects: >-
        (claims.sub == claims.?client_id.orValue("")
          ? claims.?scope.orValue("").replace(".", "/").split(" ")
          : claims[?"cognito:groups"].orValue([]))
        .filter(g, g.matches("^dms/[0-9a-f]{32}/(viewer|producer|consumer|manager|operator)$"))
        .map(g, g.split("/"))
        .map(p, {"id": p[1], "roles": [p[2]]})
    console:
      name: Cognito
      client_id: 1example23456789console
      sign_out: get
