package config

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"dms/deploy/devidp"
	"dms/tenancy/auth/claims"
	"dms/tenancy/auth/oidc"
)

// CLIClient is "dms login" as a public client of an identity provider. It uses the device authorization grant.
type CLIClient struct {
	ClientID string   `yaml:"client_id"`
	Scopes   []string `yaml:"scopes"` // in addition to openid; the default is that of ConsoleClient
}

// validateClient checks the settings that all OAuth clients have.
func validateClient(at, clientID string, scopes []string) (errs []error) {
	if clientID == "" {
		errs = append(errs, fmt.Errorf("%s.client_id: missing", at))
	}
	for _, s := range scopes {
		if s == "" || strings.ContainsAny(s, " \t\r\n") {
			errs = append(errs, fmt.Errorf("%s.scopes: %q must be a single scope", at, s))
		}
	}
	return errs
}

func (c Config) validateProviders() error {
	var errs []error
	ids := make(map[string]bool)
	for i, p := range c.IdentityProviders {
		at := fmt.Sprintf("identity_providers[%d]", i)
		before := len(errs)
		if !validName(p.ID) {
			errs = append(errs, fmt.Errorf("%s.id: %q must be 1 to 32 lower-case letters, digits and hyphens", at, p.ID))
		} else if ids[p.ID] {
			errs = append(errs, fmt.Errorf("%s.id: %s is given twice", at, p.ID))
		}
		ids[p.ID] = true
		if err := checkIssuer(p.Issuer); err != nil {
			errs = append(errs, fmt.Errorf("%s.issuer: %w", at, err))
		}
		if len(p.Audience) == 0 {
			errs = append(errs, fmt.Errorf("%s.audience: missing: without it, tokens issued for any other service would be accepted", at))
		}
		for _, a := range p.Audience {
			if a == "" {
				errs = append(errs, fmt.Errorf("%s.audience: values must not be empty", at))
			}
		}
		// The errors above are more specific than those of the verifier, so they come first.
		if len(errs) == before {
			if err := p.VerifierOptions().Validate(); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", at, err))
			}
		}
		if p.CLI != nil {
			errs = append(errs, validateClient(at+".cli", p.CLI.ClientID, p.CLI.Scopes)...)
		}
	}
	return errors.Join(errs...)
}

// checkIssuer accepts https URLs, and http on this machine only. It rejects the development
// identity provider, because that gives tokens to any caller.
func checkIssuer(issuer string) error {
	u, err := url.Parse(issuer)
	switch {
	case issuer == "":
		return errors.New("missing")
	case err != nil || u.Host == "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil:
		return fmt.Errorf("%q is not a valid issuer URL", issuer)
	case isDevelopmentIssuer(u):
		return fmt.Errorf("%s is the insecure development identity provider of dms dev and cannot be used here", issuer)
	case u.Scheme == "https":
		return nil
	case u.Scheme == "http" && IsLoopback(net.JoinHostPort(u.Hostname(), "0")):
		return nil
	}
	return fmt.Errorf("%s: must use https", issuer)
}

// isDevelopmentIssuer knows the issuer of dms dev by its path.
func isDevelopmentIssuer(u *url.URL) bool {
	return strings.TrimRight(u.Path, "/") == devidp.Path
}

// VerifierOptions returns the options of a verifier of its tokens, without the settings that come from files.
func (p IdentityProvider) VerifierOptions() oidc.Options {
	e := claims.Expressions{Subject: p.Claims.Subject, Name: p.Claims.Name, Projects: p.Claims.Projects, Roles: p.Claims.Roles, AccessToken: p.Claims.AccessToken}
	for _, r := range p.Claims.Rules {
		e.Rules = append(e.Rules, claims.Rule(r))
	}
	return oidc.Options{
		ID: p.ID, Issuer: p.Issuer, Audience: p.Audience, ClientIDAsAudience: p.ClientIDAsAudience, RequireAccessType: p.RequireAccessType,
		Claims: e, Skew: p.ClockSkew, TTL: p.MaxLifetime, StaleKeys: p.StaleKeys,
	}
}
