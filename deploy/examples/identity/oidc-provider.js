// Options of npm's oidc-provider that match the first example in the manual's page on identity providers.
// Add your own keys, storage and sign-in pages. claimsOf(id) returns email, email_verified and groups for a user,
// and groups for a client. A machine gets its token with:
//   curl -u checkout:SECRET -d grant_type=client_credentials https://login.example.com/token
export const options = {
  clients: [
    { client_id: 'dms-console', token_endpoint_auth_method: 'none', grant_types: ['authorization_code', 'refresh_token'],
      redirect_uris: ['https://dms.example.com/console/callback'], post_logout_redirect_uris: ['https://dms.example.com/console/'] },
    { client_id: 'dms-cli', token_endpoint_auth_method: 'none', response_types: [],
      grant_types: ['urn:ietf:params:oauth:grant-type:device_code', 'refresh_token'] },
    { client_id: 'checkout', client_secret: process.env.CHECKOUT_SECRET, response_types: [], grant_types: ['client_credentials'] },
  ],
  claims: { profile: ['name'], email: ['email', 'email_verified'], groups: ['groups'] },
  findAccount: (ctx, id) => ({ accountId: id, claims: () => ({ sub: id, ...claimsOf(id) }) }),
  extraTokenClaims: (ctx, token) => claimsOf(token.accountId ?? token.clientId),
  features: {
    clientCredentials: { enabled: true },
    deviceFlow: { enabled: true },
    revocation: { enabled: true },
    // The CLI and machines need JWT access tokens. The console works with the default, opaque ones.
    resourceIndicators: {
      defaultResource: (ctx, client) => (client.clientId === 'dms-console' ? undefined : 'urn:dms'),
      useGrantedResource: () => true,
      getResourceServerInfo: () => ({ audience: 'dms', scope: '', accessTokenFormat: 'jwt' }),
    },
  },
};
