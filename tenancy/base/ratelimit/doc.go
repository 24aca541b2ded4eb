// Package ratelimit keeps callers from taking more than their share. It counts requests, bytes, failed
// credentials and connections, and says whether there may be more. Package facade decides what the
// caller is answered.
package ratelimit
