// Package ratelimit keeps callers from taking more than their share. It counts requests, bytes, failed
// credentials and connections, and reports whether more are allowed. Package facade chooses the
// response.
package ratelimit
