// Package oidc verifies tokens of OpenID Connect identity providers. Package go-oidc finds the
// provider's keys and checks the form of a token. This package decides the rest: algorithms, types
// of tokens, audiences, times, bindings to certificates, and how often keys are fetched. Package
// claims reads the claims of a valid token.
//
// A provider may be down when the service starts. Its keys are fetched for the first token, and
// then in the background, but never more often than keySet allows.
package oidc
