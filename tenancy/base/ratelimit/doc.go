// Package ratelimit counts requests, bytes, failed credentials and connections, and reports whether more are allowed.
package ratelimit
