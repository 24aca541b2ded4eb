package config

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"dms/tenancy/auth/session"
)

// ConsoleOptions configure console sign-in and sessions.
type ConsoleOptions struct {
	SessionIdle time.Duration `yaml:"session_idle"` // without doing anything; 1s to 24h
	SessionTTL  time.Duration `yaml:"session_life"` // at most; up to 168h
	// AccessKeySignIn is "true", "false" or "auto", which enables it if there is no identity provider. Empty means "auto".
	AccessKeySignIn string `yaml:"access_key_sign_in"`
}

// ConsoleClient is the console as a client of an identity provider. Its redirect URL there is <the
// service>/console/callback.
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

func (c Config) validateConsole() error {
	var errs []error
	if d := c.Console.SessionIdle; d < time.Second || d > 24*time.Hour {
		errs = append(errs, fmt.Errorf("console.session_idle: %s, expected 1s to 24h", d))
	}
	if d := c.Console.SessionTTL; d < c.Console.SessionIdle || d > 168*time.Hour {
		errs = append(errs, fmt.Errorf("console.session_life: %s, expected session_idle to 168h", d))
	}
	if s := c.Console.AccessKeySignIn; s != "" && s != "auto" && s != "true" && s != "false" {
		errs = append(errs, fmt.Errorf("console.access_key_sign_in: %q, expected auto, true or false", s))
	}
	for i, p := range c.IdentityProviders {
		if p.Console == nil {
			continue
		}
		at := fmt.Sprintf("identity_providers[%d].console", i)
		errs = append(errs, validateClient(at, p.Console.ClientID, p.Console.Scopes)...)
		if s := p.Console.SignOut; s != "" && s != "post" && s != "get" && s != "get_no_return" {
			errs = append(errs, fmt.Errorf("%s.sign_out: %q, expected post, get or get_no_return", at, s))
		}
		if !c.SecureBrowsers() && !IsLoopback(c.API.Listen) {
			errs = append(errs, fmt.Errorf("%s: session cookies would be sent in plain text; set tls_cert_file and tls_key_file, or set api.public_url to the https URL of your TLS proxy", at))
		}
	}
	return errors.Join(errs...)
}

// SecureBrowsers reports whether browsers reach the service by TLS.
func (c Config) SecureBrowsers() bool {
	return c.API.TLSCertFile != "" || strings.HasPrefix(c.API.PublicURL, "https://")
}
