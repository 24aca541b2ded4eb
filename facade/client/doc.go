// Package client calls the REST API below /v2, for tests and commands of this project. The
// description at /openapi.yaml documents each operation.
package client
