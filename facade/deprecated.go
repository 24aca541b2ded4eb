package facade

import (
	"net/http"

	"dms/tenancy"
)

// SignatureFunc adapts the VerifySignature method of a verifier written for version 0.1.0 to
// Signatures: pass SignatureFunc(v.VerifySignature).
//
// Deprecated: implement Signatures, which can reject an unknown key before the body is read.
type SignatureFunc func(r *http.Request, body []byte) (tenancy.Identity, error)

// VerifyRequest reads the body and calls f.
func (f SignatureFunc) VerifyRequest(r *http.Request, _ []string, body func() ([]byte, error)) (tenancy.Identity, error) {
	b, err := body()
	if err != nil {
		return tenancy.Identity{}, err
	}
	return f(r, b)
}
