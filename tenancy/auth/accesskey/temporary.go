package accesskey

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"time"

	"dms/tenancy"
)

// securityToken is the header, or the parameter of a presigned URL, with the session token of temporary credentials.
const securityToken = "X-Amz-Security-Token"

// ErrSessionToken means that the session token of temporary credentials is missing, not authentic or of another access key.
var ErrSessionToken = errors.New("invalid session token")

type temporaryKey struct {
	identity tenancy.Identity
	secret   Secret
}

// isTemporary reports a claim of temporary credentials. Only Signature Version 4 has one, so they cannot reach the issuing APIs.
func (v *Verifier) isTemporary(c signedRequest) bool {
	if v.o.OpenSession == nil || !c.form.amazon || !tenancy.IsTemporaryKeyID(c.keyID) {
		return false
	}
	_, configured := v.o.Keys.AccessKey(c.keyID)
	return !configured
}

// openTemporary opens the session token of a request that was signed at the given time.
func (v *Verifier) openTemporary(r *http.Request, c signedRequest, signed time.Time) (*temporaryKey, error) {
	id, secret, err := v.o.OpenSession(cmp.Or(r.Header.Get(securityToken), c.draft.query.Get(securityToken)))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrSessionToken, err)
	case id.TokenID != c.keyID:
		return nil, fmt.Errorf("%w: it belongs to another access key", ErrSessionToken)
	case !v.o.Now().Before(id.Session.Expires):
		return nil, &tenancy.SessionExpiredError{InFlight: !c.presigned && signed.Before(id.Session.Expires)}
	}
	return &temporaryKey{id, Secret(secret)}, nil
}

// verify checks the signature without a lockout: the secret is random, and temporary keys could evict the locks of real ones.
func (k *temporaryKey) verify(fits func(Secret) bool) (tenancy.Identity, error) {
	if !fits(k.secret) {
		return tenancy.Identity{}, fmt.Errorf("wrong signature of temporary access key %s", k.identity.TokenID)
	}
	return k.identity, nil
}
