# Keycloak: membership in groups like /dms/<project id>/<role> becomes a role.
#
# In the realm, create a client scope "dms" with two mappers, and add it to the clients whose
# users are to reach the service:
#   Audience          included custom audience: dms; add to access token
#   Group Membership  token claim name: groups; full group path: on; add to access token
# Then create nested groups: /dms/<project id>/<role>. For a machine, enable service accounts
# on its client, and add the service account's user to such a group.
#
# Create the public clients dms-console (standard flow) and dms-cli (OAuth 2.0 Device
# Authorization Grant), both with "dms" as a default scope.
#
# Where a client issues RFC 9068 access tokens (advanced settings: "use at+jwt as access
# token header type"), set require_access_type.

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
  - id: keycloak
    issuer: https://login.example.com/realms/main
    audience: [dms]
    require_access_type: false
    claims:
      subject: claims.sub
      name: claims.?preferred_username.orValue("")
      # "/dms/<id>/<role>" is split into "", "dms", the id and the role. The pattern
      # lists the roles, because an unknown role would reject the whole token.
      projects: >-
        claims.?groups.orValue([])
        .filter(g, g.matches("^/dms/[0-9a-f]{32}/(viewer|producer|consumer|manager|operator)$"))
        .map(g, g.split("/"))
        .map(p, {"id": p[2], "roles": [p[3]]})
      rules:
        # Keycloak signs refresh and logout tokens with keys of the realm, too. ID tokens
        # are for the exchange.
        - expression: claims.?typ.orValue("") in ["Bearer", "ID"]
          message: neither an access token nor an ID token
        # Service accounts have no address, and email_verified is false.
        - expression: '!has(claims.email) || claims.?email_verified.orValue(true) == true'
          message: the address is not verified
    console: {name: Keycloak, client_id: dms-console}
    cli: {client_id: dms-cli}
