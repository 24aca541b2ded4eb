package accesskey

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dms/tenancy"
)

// Issuer is the issuer in the identities of signed requests.
const Issuer = "access-key"

// Secret is the secret of an access key. Logs and formatted texts show a placeholder; string(s) is the real value.
type Secret string

const hidden = "[hidden]"

func (Secret) LogValue() slog.Value { return slog.StringValue(hidden) }

func (Secret) String() string { return hidden }

func (Secret) GoString() string { return hidden }

// Key is an access key of one project. It has roles in the project, or permissions on single queues.
type Key struct {
	ID          string // 1 to 64 letters, digits, "-" and "_"; not secret
	Secret      Secret // at least 16 bytes
	Project     tenancy.ProjectID
	ProjectName string // may be empty
	Roles       []tenancy.Role
	Queues      map[string][]tenancy.Permission // instead of roles
	BasicAuth   bool                            // the key may be sent with HTTP Basic authentication

	Expires     time.Time // zero means never
	Former      Secret    // the secret before the last rotation
	FormerUntil time.Time // until then Former is accepted
	Generation  int       // how often the key was rotated
}

// Validate returns the first mistake in the key. The error does not contain the secret.
func (k Key) Validate() error {
	if !isKeyID(k.ID) {
		return fmt.Errorf("access key id %q: want 1 to 64 letters, digits, - and _", k.ID)
	}
	if len(k.Secret) < 16 {
		return fmt.Errorf("access key %s: the secret has %d bytes, want at least 16", k.ID, len(k.Secret))
	}
	if _, err := tenancy.ParseProjectID(string(k.Project)); err != nil {
		return fmt.Errorf("access key %s: %w", k.ID, err)
	}
	if err := k.scope().Validate(); err != nil {
		return fmt.Errorf("access key %s: %w", k.ID, err)
	}
	return nil
}

func (k Key) scope() tenancy.KeyScope { return tenancy.KeyScope{Roles: k.Roles, Queues: k.Queues} }

// Grant returns the key's permissions in its project.
func (k Key) Grant() tenancy.Grant {
	return tenancy.Grant{Name: k.ProjectName, Roles: slices.Clone(k.Roles), Queues: k.Queues}
}

// Until returns when a generation's secret and its tokens expire; zero means never. ok is false if the secret has expired.
func (k Key) Until(generation int, now time.Time) (until time.Time, ok bool) {
	until = k.Expires
	switch generation {
	case k.Generation:
	case k.Generation - 1:
		if k.FormerUntil.IsZero() {
			return time.Time{}, false
		}
		if until.IsZero() || k.FormerUntil.Before(until) {
			until = k.FormerUntil
		}
	default:
		return time.Time{}, false
	}
	return until, until.IsZero() || now.Before(until)
}

// Identity returns the identity of a caller that has used the current secret.
func (k Key) Identity() tenancy.Identity { return k.identity(k.Generation) }

// identity returns the identity of a caller that has used the secret of the generation.
func (k Key) identity(generation int) tenancy.Identity {
	return tenancy.Identity{
		Issuer: Issuer, Subject: k.ID, KeyID: k.ID, KeyGeneration: generation,
		Grants: map[tenancy.ProjectID]tenancy.Grant{k.Project: k.Grant()},
	}
}

func isKeyID(s string) bool {
	return s != "" && len(s) <= 64 && strings.Trim(s, wordLetters) == ""
}

// wordLetters are allowed in a key id, and in the region and service of a credential.
const wordLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

type Keys interface {
	AccessKey(id string) (Key, bool)
}

// Set is a fixed set of keys, by their ids.
type Set map[string]Key

// NewSet returns a set of valid keys with different ids.
func NewSet(keys []Key) (Set, error) {
	set := make(Set, len(keys))
	var errs []error
	for _, k := range keys {
		if err := k.Validate(); err != nil {
			errs = append(errs, err)
			continue
		}
		if _, ok := set[k.ID]; ok {
			errs = append(errs, fmt.Errorf("access key %s: occurs twice", k.ID))
			continue
		}
		set[k.ID] = k
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return set, nil
}

func (s Set) AccessKey(id string) (Key, bool) {
	k, ok := s[id]
	return k, ok
}

// signingKeys caches the keys that scoped forms derive, in at most 544 KiB. A new key replaces the one in its slot. See DESIGN.md.
type signingKeys [4096]atomic.Pointer[signingKey]

type signingKey struct {
	inputs [sha256.Size]byte // digest of everything that the key was derived from
	key    []byte
}

// signedWith reports whether the request's signature is that of one of the canonical requests under a secret.
func (keys *signingKeys) signedWith(c *signedRequest, secret Secret, canonicals []string) bool {
	matches := func(key []byte) bool {
		return slices.ContainsFunc(canonicals, func(canonical string) bool {
			want := c.form.signWithKey(key, c.scope, c.date, canonical)
			return subtle.ConstantTimeCompare([]byte(want), []byte(c.signature)) == 1
		})
	}
	if !c.form.scoped {
		return matches(c.form.key(c.keyID, secret, c.scope))
	}
	// Only the last part can contain a space.
	inputs := sha256.Sum256([]byte(c.form.algorithm + " " + c.keyID + " " + c.scope + " " + string(secret)))
	slot := &keys[int(binary.BigEndian.Uint16(inputs[:]))%len(keys)]
	if cached := slot.Load(); cached != nil && subtle.ConstantTimeCompare(cached.inputs[:], inputs[:]) == 1 {
		if matches(cached.key) {
			return true
		}
		c.form.key(c.keyID, secret, c.scope) // a wrong signature takes as long as without the cache
		return false
	}
	key := c.form.key(c.keyID, secret, c.scope)
	if !matches(key) || subtle.ConstantTimeCompare([]byte(secret), []byte(decoySecret)) == 1 { // any caller can sign with the decoy
		return false
	}
	slot.Store(&signingKey{inputs, key})
	return true
}
