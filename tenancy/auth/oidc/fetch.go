package oidc

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"dms/tenancy"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

const (
	maxResponse = 1 << 20  // bytes of a discovery document or a key set
	maxHeader   = 64 << 10 // bytes of the header of a response
)

// fetchKeys fetches the address of the provider's keys, and then the keys.
func fetchKeys(ctx context.Context, client *http.Client, issuer string) ([]providerKey, error) {
	provider, err := gooidc.NewProvider(gooidc.ClientContext(ctx, client), issuer)
	if err != nil {
		return nil, fmt.Errorf("discovery: %w", err)
	}
	var metadata struct {
		Keys string `json:"jwks_uri"`
	}
	if err := provider.Claims(&metadata); err != nil {
		return nil, fmt.Errorf("discovery: %w", err)
	}
	if err := CheckEndpoint(metadata.Keys); err != nil {
		return nil, fmt.Errorf("discovery: keys: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, metadata.Keys, nil)
	if err != nil {
		return nil, fmt.Errorf("keys: %w", err)
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, fmt.Errorf("keys: %w", err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("keys: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("keys: status %d", resp.StatusCode)
	}
	return readKeys(body)
}

// NewClient returns a client for other requests to a provider. It follows no redirects, and limits response time and size.
func NewClient(transport http.RoundTripper) *http.Client {
	return guardedClient(&http.Client{Transport: transport, CheckRedirect: rejectRedirect})
}

// guardedClient returns a copy of the client with these limits.
func guardedClient(base *http.Client) *http.Client {
	var client http.Client
	if base != nil {
		client = *base
	}
	client.Jar = nil
	client.Timeout = fetchTimeout
	client.CheckRedirect = rejectRedirect
	if client.Transport == nil {
		client.Transport = NewTransport()
	}
	client.Transport = bounded{client.Transport}
	return &client
}

// NewTransport returns a transport to a provider, with limits on what a server can make it read and keep. It trusts the system's CAs.
func NewTransport() *http.Transport {
	return &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		TLSClientConfig:        &tls.Config{MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout:    fetchTimeout,
		ResponseHeaderTimeout:  fetchTimeout,
		MaxResponseHeaderBytes: maxHeader,
		MaxConnsPerHost:        8, // the console's code exchanges take at most half
		IdleConnTimeout:        time.Minute,
		ForceAttemptHTTP2:      true,
	}
}

// bounded truncates response bodies at maxResponse.
type bounded struct{ transport http.RoundTripper }

// CloseIdleConnections is called by http.Client.
func (b bounded) CloseIdleConnections() {
	if c, ok := b.transport.(interface{ CloseIdleConnections() }); ok {
		c.CloseIdleConnections()
	}
}

func (b bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := b.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, maxResponse)
	return resp, nil
}

func rejectRedirect(*http.Request, []*http.Request) error {
	return errors.New("the identity provider returned a redirect, which is not followed")
}

// WithDiscoveryToken returns a copy of the client that sends a bearer token for discovery and signing keys, the only GET requests to a
// provider without their own credential. The token is read for each request, so it can be rotated.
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

// This file has the rules that the console and the CLI share as clients of a provider.

// CheckEndpoint accepts an https URL, or an http URL on a loopback address. Unlike an issuer, an endpoint may have a query.
func CheckEndpoint(endpoint string) error {
	withoutQuery, _, _ := strings.Cut(endpoint, "?")
	return checkURL(withoutQuery)
}

// Scopes returns the scopes to request, including openid. nil selects profile and offline_access, unless the provider's list omits them.
func Scopes(configured, supported []string) []string {
	scopes := configured
	if scopes == nil {
		for _, s := range []string{"profile", gooidc.ScopeOfflineAccess} {
			if supported == nil || slices.Contains(supported, s) {
				scopes = append(scopes, s)
			}
		}
	}
	if !slices.Contains(scopes, gooidc.ScopeOpenID) {
		scopes = append([]string{gooidc.ScopeOpenID}, scopes...)
	}
	return scopes
}

// IDToken returns the ID token in a provider's response, or "".
func IDToken(t *oauth2.Token) string {
	raw, _ := t.Extra("id_token").(string)
	return raw
}

// IsRejection reports whether the HTTP status of a provider's response is an error that a retry will not fix.
func IsRejection(status int) bool {
	return status/100 == 4 && status != http.StatusTooManyRequests && status != http.StatusRequestTimeout
}

// MaxUserInfo is the largest UserInfo response, in bytes.
const MaxUserInfo = 16 << 10

// VerifyWithUserInfo is VerifyIDToken with further claims for the expressions. The caller must have received userInfo from the
// provider's UserInfo endpoint itself, because the response is not signed.
func (s *Set) VerifyWithUserInfo(ctx context.Context, provider, raw, userInfo string) (tenancy.Identity, time.Time, error) {
	v, ok := s.byID[provider]
	if !ok {
		return reject(fmt.Errorf("no identity provider %.64q", provider))
	}
	return v.recallOrVerify(ctx, presented{raw: raw, exchange: true, userInfo: userInfo})
}

// withUserInfo adds the UserInfo claims that the token lacks. The subjects must match (OpenID Connect Core 1.0, section 5.3.2).
func withUserInfo(token object, userInfo string) ([]byte, error) {
	if len(userInfo) > MaxUserInfo {
		return nil, fmt.Errorf("larger than %d bytes", MaxUserInfo)
	}
	all, err := readObject([]byte(userInfo))
	if err != nil {
		return nil, err
	}
	if subject := all.told("sub"); subject == "" || subject != token.told("sub") {
		return nil, errors.New("sub differs from that of the ID token")
	}
	maps.Copy(all, token)
	return json.Marshal(all)
}
