package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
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

func validateClient(p *problems, at, clientID string, scopes []string) {
	if clientID == "" {
		p.add("%s.client_id: missing", at)
	}
	for _, s := range scopes {
		if s == "" || strings.ContainsAny(s, " \t\r\n") {
			p.add("%s.scopes: %q must be a single scope", at, s)
		}
	}
}

func (c Config) validateProviders(p *problems) {
	ids := make(unique)
	for i, provider := range c.IdentityProviders {
		at, before := fmt.Sprintf("identity_providers[%d]", i), len(*p)
		p.check(at+".id", cmp.Or(checkName(provider.ID), ids.add(provider.ID)))
		p.check(at+".issuer", checkIssuer(provider.Issuer))
		if len(provider.Audience) == 0 {
			p.add("%s.audience: missing: without it, tokens issued for any other service would be accepted", at)
		}
		if slices.Contains(provider.Audience, "") {
			p.add("%s.audience: values must not be empty", at)
		}
		// The errors above are more specific than those of the verifier, so they come first.
		if len(*p) == before {
			p.check(at, provider.VerifierOptions().Validate())
		}
		if provider.CLI != nil {
			validateClient(p, at+".cli", provider.CLI.ClientID, provider.CLI.Scopes)
		}
	}
}

// checkIssuer accepts https, and http on this machine. It rejects the development provider, which gives tokens to any caller.
func checkIssuer(issuer string) error {
	u, err := url.Parse(issuer)
	switch {
	case issuer == "":
		return errors.New("missing")
	case err != nil || u.Host == "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil:
		return fmt.Errorf("%q is not a valid issuer URL", issuer)
	case strings.TrimRight(u.Path, "/") == devidp.Path:
		return fmt.Errorf("%s is the insecure development identity provider of dms dev and cannot be used here", issuer)
	case u.Scheme == "https":
		return nil
	case u.Scheme == "http" && IsLoopback(net.JoinHostPort(u.Hostname(), "0")):
		return nil
	}
	return fmt.Errorf("%s: must use https", issuer)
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
