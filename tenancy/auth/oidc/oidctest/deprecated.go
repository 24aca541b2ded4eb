package oidctest

import (
	"crypto/hmac"
	"crypto/sha256"
)

// ForgeHMAC returns a test token signed with HMAC-SHA256.
//
// Deprecated: the corpus of this package already has such tokens.
func ForgeHMAC(header, payload string, key []byte) string {
	input := B64(header) + "." + B64(payload)
	h := hmac.New(sha256.New, key)
	h.Write([]byte(input))
	return input + "." + B64(string(h.Sum(nil)))
}
