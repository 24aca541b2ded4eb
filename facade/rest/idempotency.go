package rest

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"

	"dms/facade/middleware"
	"dms/tenancy/base/errcode"
)

// idempotencyKey returns the request's idempotency key, or "" if it has none.
func idempotencyKey(h http.Header) (string, error) {
	values := h.Values("Idempotency-Key")
	if len(values) == 0 {
		return "", nil
	}
	key := values[0]
	bad := func(r rune) bool { return r < 0x21 || r > 0x7e }
	if len(values) > 1 || len(key) < 1 || len(key) > 255 || strings.ContainsFunc(key, bad) {
		return "", errcode.Errorf(errcode.BadRequest, "Idempotency-Key must be given once, with 1 to 255 visible ASCII characters")
	}
	return key, nil
}

// requestDigest identifies a request by its caller, its idempotency key and its body, so that a retry has the same digest.
// It is "" for a request without a key.
func requestDigest(c *middleware.Call) (string, error) {
	key, err := idempotencyKey(c.Request.Header)
	if err != nil || key == "" {
		return "", err
	}
	return callerDigest(c, key+" "+string(c.Body)), nil
}

// callerDigest returns 32 hexadecimal digits that depend on the caller and a text.
func callerDigest(c *middleware.Call, text string) string {
	by := c.Caller()
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %s", by.Issuer, by.Subject, text))
	return hex.EncodeToString(sum[:16])
}
