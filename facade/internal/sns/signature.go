package sns

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/sha1"
	"crypto/sha256"
	"io"
	"regexp"

	"dms/facade/internal/ports"
	"dms/mapping/dms"
)

const certificatePrefix, certificateSuffix = "/SimpleNotificationService-", ".pem"

// CertificatePattern is the route of signing certificates in logs and metrics.
const CertificatePattern = certificatePrefix + "{id}" + certificateSuffix

var certificatePath = regexp.MustCompile(`^` + certificatePrefix + `([0-9a-f]{32})\` + certificateSuffix + `$`)

// CertificateID returns the certificate that the path of a URL names, or "".
func CertificateID(path string) string {
	if match := certificatePath.FindStringSubmatch(path); match != nil {
		return match[1]
	}
	return ""
}

// signature holds the fields of a signed message.
type signature struct {
	SignatureVersion string `json:",omitempty"`
	Signature        []byte `json:",omitempty"`
	SigningCertURL   string `json:",omitempty"`
}

type signer struct {
	keys          ports.SigningKeys
	version, base string
}

// sign signs names and values, which must be in the alphabetical order of the names. A nil signer returns no fields.
func (s *signer) sign(ctx context.Context, fields ...string) (signature, error) {
	if s == nil {
		return signature{}, nil
	}
	key, id, err := s.keys.SigningKey(ctx)
	if err != nil {
		return signature{}, &dms.Error{Code: dms.Unavailable, Message: "the signing key is temporarily unavailable", Err: err}
	}
	algorithm, digest := crypto.SHA1, sha1.New()
	if s.version == "2" {
		algorithm, digest = crypto.SHA256, sha256.New()
	}
	for _, field := range fields {
		_, _ = io.WriteString(digest, field+"\n") // a hash never fails
	}
	value, err := key.Sign(rand.Reader, digest.Sum(nil), algorithm) // PKCS #1 v1.5 is deterministic
	return signature{s.version, value, s.base + certificatePrefix + id + certificateSuffix}, err
}
