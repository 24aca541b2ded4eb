// Package openapitest validates the service's responses against the description of its
// API. It is for tests; the service itself does not need it.
package openapitest
