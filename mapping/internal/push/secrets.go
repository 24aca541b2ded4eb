package push

import (
	"encoding/base64"

	"dms/tenancy"
	"dms/tenancy/seal"
)

// Secrets seals the signing secrets of targets. A sealed secret opens only in its project, whose queue and group IDs a restore may
// change. The zero value opens nothing.
type Secrets struct{ sealer *seal.Sealer }

// NewSecrets takes the keys, newest first.
func NewSecrets(keys []seal.Key) (Secrets, error) {
	sealer, err := seal.New(keys)
	return Secrets{sealer}, err
}

// Seal returns the stored form of a secret.
func (s Secrets) Seal(project tenancy.ProjectID, secret []byte) string {
	return base64.RawStdEncoding.EncodeToString(s.sealer.Append(nil, secret, []byte(project)))
}

// SealedLen returns the length of the stored form of a secret with n bytes.
func SealedLen(n int) int { return base64.RawStdEncoding.EncodedLen(n + seal.Overhead) }

// Open returns nil if the secret was sealed in another project, or with a key that this node lacks.
func (s Secrets) Open(project tenancy.ProjectID, sealed string) []byte {
	box, err := base64.RawStdEncoding.DecodeString(sealed)
	if err != nil || s.sealer == nil {
		return nil
	}
	secret, _ := s.sealer.Open(box, []byte(project))
	return secret
}

// Reseal returns the secret sealed with the newest key. It returns false if it already is, or cannot be opened.
func (s Secrets) Reseal(project tenancy.ProjectID, sealed string) (string, bool) {
	secret := s.Open(project, sealed)
	if box, _ := base64.RawStdEncoding.DecodeString(sealed); secret == nil || s.sealer.Newest(box) {
		return sealed, false
	}
	return s.Seal(project, secret), true
}
