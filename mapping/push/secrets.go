package push

import (
	"cmp"
	"encoding/base64"
	"net"
	"net/url"
	"strings"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/seal"
)

// Secrets seals the signing secrets and Authorization values of targets. Both open only in their project, whose queue and group IDs a
// restore may change. An Authorization value also opens only for the origin of its URL. The zero value opens nothing.
type Secrets struct{ sealer *seal.Sealer }

// NewSecrets takes the keys, newest first.
func NewSecrets(keys []seal.Key) (Secrets, error) {
	sealer, err := seal.New(keys)
	return Secrets{sealer}, err
}

func (s Secrets) Seal(project tenancy.ProjectID, secret []byte) string {
	return s.seal(string(project), secret)
}

// Open returns nil if the signing secret was sealed in another project, or with a key that this node lacks.
func (s Secrets) Open(project tenancy.ProjectID, sealed string) []byte {
	return s.open(string(project), sealed)
}

// SealAuthorization returns the stored form of t.Authorization, which must be set.
func (s Secrets) SealAuthorization(project tenancy.ProjectID, t *domain.HTTPTarget) string {
	return s.seal(authorizationScope(project, t), []byte(*t.Authorization))
}

// OpenAuthorization returns the target's Authorization value, or "" if it has none. If missing is true, the target has a value that
// cannot be opened, and must not get requests.
func (s Secrets) OpenAuthorization(project tenancy.ProjectID, t *domain.HTTPTarget) (value domain.TargetSecret, missing bool) {
	if t.SealedAuthorization == "" {
		return "", false
	}
	value = domain.TargetSecret(s.open(authorizationScope(project, t), t.SealedAuthorization))
	return value, value == ""
}

// Reseal seals the target's values with the newest key, and reports whether it has changed any. It skips those that no key opens.
func (s Secrets) Reseal(project tenancy.ProjectID, t *domain.HTTPTarget) bool {
	before := *t
	t.Sealed, t.SealedAuthorization = s.reseal(string(project), t.Sealed), s.reseal(authorizationScope(project, t), t.SealedAuthorization)
	return *t != before
}

// SealedLen returns the length of the stored form of a value with n bytes.
func SealedLen(n int) int { return base64.RawStdEncoding.EncodedLen(n + seal.Overhead) }

// CanonicalOrigin returns the scheme, the host in lower case and the explicit port of a URL. Stored values are sealed to this text, so
// it must not change.
func CanonicalOrigin(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return ""
	}
	defaultPort := "443"
	if u.Scheme == "http" {
		defaultPort = "80"
	}
	return u.Scheme + "://" + net.JoinHostPort(strings.ToLower(u.Hostname()), cmp.Or(u.Port(), defaultPort))
}

func authorizationScope(project tenancy.ProjectID, t *domain.HTTPTarget) string {
	return string(project) + " authorization " + CanonicalOrigin(t.URL)
}

func (s Secrets) seal(scope string, value []byte) string {
	return base64.RawStdEncoding.EncodeToString(s.sealer.Append(nil, value, []byte(scope)))
}

func (s Secrets) open(scope, sealed string) []byte {
	box, err := base64.RawStdEncoding.DecodeString(sealed)
	if err != nil || s.sealer == nil {
		return nil
	}
	value, _ := s.sealer.Open(box, []byte(scope))
	return value
}

func (s Secrets) reseal(scope, sealed string) string {
	value := s.open(scope, sealed)
	if box, _ := base64.RawStdEncoding.DecodeString(sealed); value == nil || s.sealer.Newest(box) {
		return sealed
	}
	return s.seal(scope, value)
}
