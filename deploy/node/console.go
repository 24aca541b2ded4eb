package node

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net"
	"net/url"

	"dms/deploy/auth"
	"dms/deploy/config"
	"dms/deploy/keyring"
	"dms/facade/console"
	"dms/tenancy/registry"
)

// newConsole creates the web console without contacting the identity providers.
func newConsole(c *core) (*console.Console, error) {
	o := console.Options{
		Sessions: c.tenants.sessions, Tokens: c.credentials, Trail: c.trail, Sealing: c.keys.Sealing("console sign-in"),
		BaseURL: c.config.API.PublicURL, Secure: c.config.SecureBrowsers(), Instance: cookieInstance(c.config, c.keys),
		ProjectName: c.tenants.name, Log: c.log,
	}
	setting := c.config.Console.AccessKeySignIn
	onlyWayIn := setting != "false" && len(c.logins.providers) == 0
	if setting == "true" || onlyWayIn {
		o.AccessKeys = struct {
			*auth.Credentials
			*registry.Registry
		}{c.credentials, c.tenants.registry}
	}
	for _, p := range c.logins.providers {
		if p.Console == nil {
			continue
		}
		one, err := consoleProvider(p)
		if err != nil {
			return nil, fmt.Errorf("identity provider %s: console: %w", p.ID, err)
		}
		one.Embedded = c.dev.idp != nil
		o.Providers = append(o.Providers, one)
	}
	return console.New(o)
}

// cookieInstance distinguishes this cluster's cookies, because browsers send them to all ports of a host. It returns "" for HTTPS on port
// 443, which is assumed to be the host's only cluster.
func cookieInstance(c config.Config, keys *keyring.Set) string {
	address := c.API.Listen
	if u, err := url.Parse(c.API.PublicURL); err == nil && u.Host != "" {
		address = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), map[string]string{"https": "443"}[u.Scheme]))
	}
	if _, port, err := net.SplitHostPort(address); err == nil && port == "443" && c.SecureBrowsers() {
		return ""
	}
	id := keys.ClusterID()
	return hex.EncodeToString(id[:4])
}

func consoleProvider(p config.IdentityProvider) (one console.Provider, err error) {
	one = console.Provider{
		ID: p.ID, Name: p.Console.Name, Issuer: p.Issuer, ClientID: p.Console.ClientID, Scopes: p.Console.Scopes,
		UserInfo: p.Console.UserInfo, SkipConsent: p.Console.SkipConsent, SignOut: console.SignOutMode(p.Console.SignOut),
	}
	if one.Client, err = auth.ProviderClient(p); err != nil {
		return one, err
	}
	if p.Console.ClientSecretFile != "" {
		secret, err := config.ReadSecret(p.Console.ClientSecretFile)
		if err != nil {
			return one, fmt.Errorf("client_secret_file: %w", err)
		}
		one.Secret = console.Secret(secret)
	}
	return one, nil
}
