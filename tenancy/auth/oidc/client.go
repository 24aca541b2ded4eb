package oidc

import (
	"net/http"
	"slices"
	"strings"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
)

// This file has the rules that the console and the CLI share as clients of a provider.

// CheckEndpoint accepts an https URL, or an http URL on a loopback address. Unlike an issuer, an endpoint may have a query.
func CheckEndpoint(endpoint string) error {
	withoutQuery, _, _ := strings.Cut(endpoint, "?")
	return checkURL(withoutQuery)
}

// Scopes returns the scopes to request, including openid. If configured is nil, it selects profile and offline_access, unless
// the provider lists its supported scopes without them.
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

// IsRejection reports whether the HTTP status of a provider's response is an error that a retry will not fix.
func IsRejection(status int) bool {
	return status/100 == 4 && status != http.StatusTooManyRequests && status != http.StatusRequestTimeout
}
