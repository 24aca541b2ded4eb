package node

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"net"
	"net/url"

	"dms/deploy/auth"
	"dms/deploy/config"
	"dms/deploy/node/task"
	"dms/facade/console"
	"dms/tenancy/auth/session"
	"dms/tenancy/registry"
)

func (n *Node) openSessions(ctx context.Context) (stop, error) {
	sealing := n.keys.Sealing("console session")
	return nil, task.Retry(ctx, n.log, "open sessions", func(ctx context.Context) (err error) {
		n.sessions, err = session.Open(ctx, session.Options{
			Conn: n.controlConn, Sealing: sealing, Idle: n.config.Console.SessionIdle, TTL: n.config.Console.SessionTTL,
		})
		return err
	})
}

// createConsole creates the web console without contacting the identity providers.
func (n *Node) createConsole(context.Context) (_ stop, err error) {
	sealing := n.keys.Sealing("console sign-in")
	base := n.config.API.PublicURL
	o := console.Options{
		Sessions: n.sessions, Tokens: n.credentials, Trail: n.trail, Sealing: sealing, BaseURL: base,
		Secure: n.config.SecureBrowsers(), Instance: n.cookieInstance(base), ProjectName: n.tenants.name, Log: n.log,
	}
	if s := n.config.Console.AccessKeySignIn; s == "true" || s != "false" && len(n.providers) == 0 {
		o.AccessKeys = struct {
			*auth.Credentials
			*registry.Registry
		}{n.credentials, n.tenants.registry}
	}
	for _, p := range n.providers {
		if p.Console == nil {
			continue
		}
		one, err := consoleProvider(p)
		if err != nil {
			return nil, fmt.Errorf("identity provider %s: console: %w", p.ID, err)
		}
		one.Embedded = n.devIDP != nil
		o.Providers = append(o.Providers, one)
	}
	n.console, err = console.New(o)
	return nil, err
}

// cookieInstance distinguishes this cluster's cookies, because browsers send them to all ports of a host. It returns "" for HTTPS on port
// 443, which is assumed to be the host's only cluster.
func (n *Node) cookieInstance(base string) string {
	address := n.config.API.Listen
	if u, err := url.Parse(base); err == nil && u.Host != "" {
		address = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), map[string]string{"https": "443"}[u.Scheme]))
	}
	if _, port, err := net.SplitHostPort(address); err == nil && port == "443" && n.config.SecureBrowsers() {
		return ""
	}
	id := n.keys.ClusterID()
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
