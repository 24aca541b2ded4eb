package config

import (
	"fmt"
	"strings"
	"time"

	"dms/tenancy/auth/session"
)

type ConsoleOptions struct {
	SessionIdle time.Duration `yaml:"session_idle"` // without doing anything; 1s to 24h
	SessionTTL  time.Duration `yaml:"session_life"` // at most; up to 168h
	// AccessKeySignIn is "true", "false" or "auto", which enables it if there is no identity provider. Empty means "auto".
	AccessKeySignIn string `yaml:"access_key_sign_in"`
}

// ConsoleClient is the console as a client of an identity provider. Its redirect URL there is <the service>/console/callback.
type ConsoleClient struct {
	Name     string `yaml:"name"` // of the provider, for display; its id if empty
	ClientID string `yaml:"client_id"`
	// ClientSecretFile is empty for a public client, which only PKCE protects.
	ClientSecretFile string   `yaml:"client_secret_file"`
	Scopes           []string `yaml:"scopes"` // beside openid; if left out profile and offline_access, as far as the provider has them
	// UserInfo adds the claims of the UserInfo endpoint to those of the ID token.
	UserInfo bool `yaml:"userinfo"`
	// SkipConsent requests offline_access without prompt=consent.
	SkipConsent bool `yaml:"skip_consent"`
	// SignOut is the request to the provider's sign-out endpoint: "post", "get" or "get_no_return". Empty means "post".
	SignOut string `yaml:"sign_out"`
}

func defaultConsole() ConsoleOptions {
	return ConsoleOptions{SessionIdle: session.DefaultIdle, SessionTTL: session.DefaultTTL, AccessKeySignIn: "auto"}
}

func (c Config) validateConsole(p *problems) {
	inRange(p, "console.session_idle", c.Console.SessionIdle, time.Second, 24*time.Hour, "1s to 24h")
	inRange(p, "console.session_life", c.Console.SessionTTL, c.Console.SessionIdle, 168*time.Hour, "session_idle to 168h")
	if s := c.Console.AccessKeySignIn; s != "" && s != "auto" && s != "true" && s != "false" {
		p.add("console.access_key_sign_in: %q, expected auto, true or false", s)
	}
	for i, provider := range c.IdentityProviders {
		if provider.Console == nil {
			continue
		}
		at := fmt.Sprintf("identity_providers[%d].console", i)
		validateClient(p, at, provider.Console.ClientID, provider.Console.Scopes)
		if s := provider.Console.SignOut; s != "" && s != "post" && s != "get" && s != "get_no_return" {
			p.add("%s.sign_out: %q, expected post, get or get_no_return", at, s)
		}
		if !c.SecureBrowsers() && !IsLoopback(c.API.Listen) {
			p.add("%s: session cookies would be sent in plain text; set tls_cert_file and tls_key_file, or set api.public_url to the https URL of your TLS proxy", at)
		}
	}
}

// SecureBrowsers reports whether browsers reach the service by TLS.
func (c Config) SecureBrowsers() bool {
	return c.API.TLSCertFile != "" || strings.HasPrefix(c.API.PublicURL, "https://")
}
