package tenancy

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"strings"
)

// Thumbprint is the SHA-256 of a DER certificate, as in a bound token (RFC 8705, section 3.1). Zero means no certificate.
type Thumbprint [sha256.Size]byte

func ThumbprintOf(der []byte) Thumbprint { return sha256.Sum256(der) }

// ParseThumbprint reads unpadded base64url. It ignores the last character's unused bits, because the RFC's example sets some.
func ParseThumbprint(s string) (Thumbprint, error) {
	b, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil || len(b) != sha256.Size || Thumbprint(b).IsZero() || strings.ContainsAny(s, "\r\n") { // the decoder ignores line breaks
		return Thumbprint{}, errors.New("malformed thumbprint: expected the SHA-256 of a certificate in base64url")
	}
	return Thumbprint(b), nil
}

func (t Thumbprint) IsZero() bool { return t == Thumbprint{} }

// Equal compares in constant time.
func (t Thumbprint) Equal(other Thumbprint) bool {
	return subtle.ConstantTimeCompare(t[:], other[:]) == 1
}

// String returns the form that ParseThumbprint reads, or "" for no certificate.
func (t Thumbprint) String() string {
	if t.IsZero() {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(t[:])
}
