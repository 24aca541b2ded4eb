// Package rest serves the REST API and the admin API, which openapi.yaml describes. A handler parses its request, calls one other
// part of the service, and writes the response. routes.go lists all routes.
package rest
