// Package tlsreload keeps a client's TLS configuration in step with its CA and certificate files, so that a renewal needs no restart.
package tlsreload
