package auth

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"

	"dms/deploy/config"
	"dms/tenancy/auth/oidc"
	"dms/tenancy/base/tlsreload"
)

// NewProviders creates the verifiers of all identity providers, without contacting them.
func NewProviders(providers []config.IdentityProvider, log *slog.Logger) (*oidc.Set, error) {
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

func newVerifier(p config.IdentityProvider, log *slog.Logger) (_ *oidc.Verifier, err error) {
	o := p.VerifierOptions()
	o.Log = log
	if o.Client, err = ProviderClient(p); err != nil {
		return nil, fmt.Errorf("identity provider %s: %w", p.ID, err)
	}
	if p.JWKSFile != "" {
		o.ReadKeys = func() ([]byte, error) { return config.ReadJWKS(p.JWKSFile) }
	}
	return oidc.New(o)
}

// ProviderClient returns the HTTP client for all requests to a provider.
func ProviderClient(p config.IdentityProvider) (*http.Client, error) {
	client := oidc.NewClient(oidc.NewTransport())
	if p.CAFile != "" {
		load := func() (*tls.Config, error) {
			roots, err := config.ReadAuthorities(p.CAFile)
			return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}, err
		}
		initial, err := load()
		if err != nil {
			return nil, fmt.Errorf("ca_file: %w", err)
		}
		client = oidc.NewClient(tlsreload.New(initial, load, p.CAFile).Transport(oidc.NewTransport()))
	}
	if p.DiscoveryTokenFile != "" {
		client = oidc.WithDiscoveryToken(client, func() (string, error) { return config.ReadToken(p.DiscoveryTokenFile) })
	}
	return client, nil
}
