package deploy

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"

	"dms/deploy/config"
	"dms/tenancy/oidc"
)

// newProviders makes the verifiers of all identity providers. It does not call the providers.
func newProviders(providers []IdentityProvider, log *slog.Logger) (*oidc.Set, error) {
	var verifiers []*oidc.Verifier
	undo := func() {
		for _, v := range verifiers {
			v.Close()
		}
	}
	for _, p := range providers {
		v, err := newVerifier(p, log)
		if err != nil {
			undo()
			return nil, err
		}
		verifiers = append(verifiers, v)
	}
	set, err := oidc.NewSet(verifiers...)
	if err != nil {
		undo()
		return nil, fmt.Errorf("identity providers: %w", err)
	}
	return set, nil
}

func newVerifier(p IdentityProvider, log *slog.Logger) (_ *oidc.Verifier, err error) {
	o := p.VerifierOptions()
	o.Log = log
	if o.Client, err = providerClient(p); err != nil {
		return nil, fmt.Errorf("identity provider %s: %w", p.ID, err)
	}
	if p.JWKSFile != "" {
		o.ReadKeys = func() ([]byte, error) { return config.ReadJWKS(p.JWKSFile) }
	}
	return oidc.New(o)
}

// providerClient returns the HTTP client for all requests to a provider.
func providerClient(p IdentityProvider) (_ *http.Client, err error) {
	var roots *x509.CertPool
	if p.CAFile != "" {
		if roots, err = config.ReadAuthorities(p.CAFile); err != nil {
			return nil, fmt.Errorf("ca_file: %w", err)
		}
	}
	client := oidc.NewClient(roots)
	if p.DiscoveryTokenFile != "" {
		client = oidc.WithDiscoveryToken(client, func() (string, error) { return config.ReadToken(p.DiscoveryTokenFile) })
	}
	return client, nil
}

// ExplainToken verifies a token as a node with this configuration would, and reports every check. It fetches the keys of the
// token's provider, but does not need a running node.
func ExplainToken(ctx context.Context, c Config, token string) (oidc.Explanation, error) {
	set, err := newProviders(c.IdentityProviders, nil)
	if err != nil {
		return oidc.Explanation{}, err
	}
	defer set.Close()
	return set.Explain(ctx, token), nil
}

// loginPath is where "dms login" finds the providers that it can use. It needs no credential.
const loginPath = "/.well-known/dms-login"

// serveLoginProviders lists the providers that have a client for the CLI.
func (n *Node) serveLoginProviders(w http.ResponseWriter) {
	type provider struct {
		ID       string   `json:"id"`
		Issuer   string   `json:"issuer"`
		ClientID string   `json:"client_id"`
		Scopes   []string `json:"scopes"` // null selects the default
	}
	all := []provider{}
	for _, p := range n.providers {
		if p.CLI != nil {
			all = append(all, provider{p.ID, p.Issuer, p.CLI.ClientID, p.CLI.Scopes})
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_ = json.NewEncoder(w).Encode(map[string]any{"identity_providers": all}) // fails only if the client has left
}
