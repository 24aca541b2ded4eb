package oidc

import (
	"fmt"
	"net/http"
)

// WithDiscoveryToken returns a copy of the client that sends a bearer token when it fetches the discovery document or the
// signing keys. Those are the only GET requests to a provider that have no credential of their own. The token is read for
// each request, so it can be rotated.
func WithDiscoveryToken(client *http.Client, read func() (string, error)) *http.Client {
	c := *guardedClient(client)
	c.Transport = discoveryToken{bounded{c.Transport}, read}
	return &c
}

type discoveryToken struct {
	bounded
	read func() (string, error)
}

func (d discoveryToken) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodGet || r.Header.Get("Authorization") != "" {
		return d.transport.RoundTrip(r)
	}
	if err := CheckEndpoint(r.URL.String()); err != nil {
		return nil, err
	}
	token, err := d.read()
	if err != nil {
		return nil, fmt.Errorf("read the discovery token: %w", err)
	}
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+token)
	return d.transport.RoundTrip(r)
}
