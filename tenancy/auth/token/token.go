package token

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/seal"
)

const (
	prefix   = "dmst1." // of every token of this version; a JWT begins with "eyJ"
	MaxTTL   = 24 * time.Hour
	maxToken = 8 << 10 // bytes, so that a token fits into a header
)

// Sealer seals and opens tokens. It is safe for concurrent use.
type Sealer struct {
	boxes *seal.Sealer
	now   func() time.Time
	cache *cache
}

// New returns a sealer. The first key seals and all open, so tokens survive a key rotation. A nil now means time.Now.
func New(keys []seal.Key, now func() time.Time) (*Sealer, error) {
	boxes, err := seal.New(keys)
	if err != nil {
		return nil, fmt.Errorf("tokens: %w", err)
	}
	if now == nil {
		now = time.Now
	}
	return &Sealer{boxes: boxes, now: now, cache: new(cache)}, nil
}

// Is reports whether a bearer token has the form of a sealed one.
func Is(token string) bool { return strings.HasPrefix(token, prefix) }

type Opened struct {
	ID       string           // random; names the token in revocations
	Identity tenancy.Identity // with one grant, or with offers only
	Issued   time.Time
	Expires  time.Time
}

type contents struct {
	Opened
	secret string // of temporary credentials
}

// maxOrigins is how often a token can be exchanged for another one.
const maxOrigins = 8

var ErrTooOften = errors.New("the token was exchanged too often")

var ErrTooLarge = errors.New("the token would be too large for a header")

// Seal returns a token, with its own ID and the identity's Origins, for one project, or for none with offers. It also returns the expiry:
// notAfter, capped by MaxTTL and rounded down to a second. An expiry in the past is an error.
func (s *Sealer) Seal(id tenancy.Identity, notAfter time.Time) (token string, expires time.Time, err error) {
	now := s.now()
	expires = now.Add(MaxTTL)
	if notAfter.Before(expires) {
		expires = notAfter
	}
	expires = time.Unix(expires.Unix(), 0).UTC()
	if !expires.After(now) {
		return "", time.Time{}, fmt.Errorf("seal token: %w at %s", tenancy.ErrExpired, expires.Format(time.RFC3339))
	}
	c, err := newClaims(id, now, expires)
	if err == nil {
		token, err = s.seal(prefix, c)
	}
	if err != nil {
		return "", time.Time{}, fmt.Errorf("seal token: %w", err)
	}
	return token, expires, nil
}

func (s *Sealer) seal(prefix string, claims any) (string, error) {
	plain, err := json.Marshal(claims)
	token := prefix + base64.RawURLEncoding.EncodeToString(s.boxes.Append(nil, plain, []byte(prefix)))
	if len(token) > maxToken {
		err = fmt.Errorf("%w: it would have %d bytes, more than %d", ErrTooLarge, len(token), maxToken)
	}
	return token, err
}

// Open opens a token. The error wraps tenancy.ErrExpired if the token has expired, otherwise
// tenancy.ErrUnauthenticated. The identity's maps and slices are shared and must not be modified.
func (s *Sealer) Open(token string) (Opened, error) {
	o, err := s.read(token, prefix, decode)
	if err != nil {
		return Opened{}, fmt.Errorf("%w: %w", tenancy.ErrUnauthenticated, err)
	}
	if !s.now().Before(o.Expires) {
		return Opened{}, fmt.Errorf("token: %w at %s", tenancy.ErrExpired, o.Expires.Format(time.RFC3339))
	}
	return o.Opened, nil
}

func (s *Sealer) unseal(token, prefix string) ([]byte, error) {
	text, ok := strings.CutPrefix(token, prefix)
	if !ok {
		return nil, errors.New("not a sealed token")
	}
	if len(token) > maxToken {
		return nil, fmt.Errorf("token has %d bytes, more than %d", len(token), maxToken)
	}
	// The decoder ignores line breaks. With them one token could be written in many ways.
	if strings.ContainsAny(text, "\r\n") {
		return nil, errors.New("token has a line break")
	}
	box, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil {
		return nil, errors.New("token is not base64url")
	}
	plain, err := s.boxes.Open(box, []byte(prefix))
	if err != nil {
		return nil, fmt.Errorf("token: %w", err)
	}
	return plain, nil
}

// cache saves decrypting and decoding a token on every request. A token's hash selects its slot, so the cache holds the
// claims of at most 256 tokens of maxToken bytes, and no token itself.
type cache [256]atomic.Pointer[cached]

type cached struct {
	hash   [sha256.Size]byte
	opened contents
}

// read returns the claims of an authentic token with the prefix, even if it has expired.
func (s *Sealer) read(token, prefix string, decode func([]byte) (contents, error)) (contents, error) {
	hash := sha256.Sum256([]byte(token))
	slot := &s.cache[hash[0]]
	if c := slot.Load(); c != nil && c.hash == hash && strings.HasPrefix(token, prefix) {
		return c.opened, nil
	}
	plain, err := s.unseal(token, prefix)
	if err != nil {
		return contents{}, err
	}
	o, err := decode(plain)
	if err == nil {
		slot.Store(&cached{hash, o})
	}
	return o, err
}
