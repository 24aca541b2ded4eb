package accesskey

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"dms/tenancy"
)

const (
	dateLayout = "20060102T150405Z"
	// maxSkew is how far X-Sdk-Date may differ from the local clock, and so how long a request can be replayed. TLS hides the request from
	// third parties, and a send can have an Idempotency-Key.
	maxSkew = 15 * time.Minute
)

// decoySecret, which never matches, makes an unknown key take as long as a wrong signature.
const decoySecret Secret = "decoy-decoy-decoy-decoy-decoy-decoy-deco"

type Options struct {
	Keys Keys
	// Used is called with the id of each key that was used with its secret; it may be nil. It must not block.
	Used func(keyID string)
	// Fresh, if set, loads other nodes' changes before an unknown key or a wrong secret is rejected: the key may just have changed.
	Fresh func()
	// OpenSession returns the identity and the secret in the session token of temporary credentials; nil rejects them.
	OpenSession func(token string) (id tenancy.Identity, secret string, err error)
	Now         func() time.Time // nil means time.Now
}

// Verifier verifies signed requests and secrets. It is safe for concurrent use. After five wrong secrets
// in a row for a key from one address, it rejects the key from there for five minutes.
type Verifier struct {
	o           Options
	locks       *lockout
	signingKeys *signingKeys
}

// NewVerifier returns a verifier. It calls o.Keys for each request, so the keys may change.
func NewVerifier(o Options) (*Verifier, error) {
	if o.Keys == nil {
		return nil, errors.New("access keys: no keys")
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Used == nil {
		o.Used = func(string) {}
	}
	if o.Fresh == nil {
		o.Fresh = func() {}
	}
	return &Verifier{o, newLockout(), new(signingKeys)}, nil
}

// New returns a verifier of fixed keys; see NewSet. Without keys it rejects every request. A nil now means time.Now.
func New(keys []Key, now func() time.Time) (*Verifier, error) {
	set, err := NewSet(keys)
	if err != nil {
		return nil, err
	}
	return NewVerifier(Options{Keys: set, Now: now})
}

// DateError means that a signed request's date is too far from the local clock. Any caller may read it: the time is no secret.
type DateError struct {
	Signed, Now time.Time
	Expired     time.Time // when a presigned URL expired; zero for other errors
}

func (e *DateError) Error() string {
	if !e.Expired.IsZero() {
		return fmt.Sprintf("the presigned URL expired at %s; the server time is %s",
			e.Expired.UTC().Format(time.RFC3339), e.Now.UTC().Format(time.RFC3339))
	}
	return fmt.Sprintf("the request was signed at %s but the server time is %s: clocks may be at most %d minutes apart",
		e.Signed.UTC().Format(time.RFC3339), e.Now.UTC().Format(time.RFC3339), int(maxSkew.Minutes()))
}

// VerifySignature returns the identity of the signing key. body must be the whole body as received. All errors wrap
// tenancy.ErrUnauthenticated; the client may see the reason only of a DateError.
func (v *Verifier) VerifySignature(r *http.Request, body []byte) (tenancy.Identity, error) {
	return v.VerifyRequest(r, nil, func() ([]byte, error) { return body, nil })
}

// VerifyRequest is VerifySignature for an unread body. It calls body only if the key exists and all else is valid, and returns its error
// unchanged. hosts are other hosts that the client may have signed, because proxies replace the host.
func (v *Verifier) VerifyRequest(r *http.Request, hosts []string, body func() ([]byte, error)) (tenancy.Identity, error) {
	c, err := v.read(r, hosts)
	if err != nil {
		return tenancy.Identity{}, fmt.Errorf("%w: %w", tenancy.ErrUnauthenticated, err)
	}
	read, err := body()
	if err != nil {
		return tenancy.Identity{}, err
	}
	id, err := v.verify(c, read)
	if err != nil {
		return tenancy.Identity{}, fmt.Errorf("%w: %w", tenancy.ErrUnauthenticated, err)
	}
	return id, nil
}

// VerifySecret returns a key's identity, and the secret's expiry or zero. source is the caller's address, with or without a port. The
// errors are those of VerifySignature.
func (v *Verifier) VerifySecret(keyID, secret, source string) (tenancy.Identity, time.Time, error) {
	given := sha256.Sum256([]byte(secret))
	id, until, err := v.judge(keyID, source, "", func(s Secret) bool {
		want := sha256.Sum256([]byte(s))
		return subtle.ConstantTimeCompare(want[:], given[:]) == 1
	})
	if err != nil {
		return tenancy.Identity{}, time.Time{}, fmt.Errorf("%w: %w", tenancy.ErrUnauthenticated, err)
	}
	return id, until, nil
}

// signedRequest is a signed request of which everything but the signature was checked.
type signedRequest struct {
	authorization
	date      string
	presigned bool // the signature is in the URL
	draft     draft
	temporary *temporaryKey // nil for a stored or configured key
}

func (v *Verifier) read(r *http.Request, hosts []string) (c signedRequest, err error) {
	late := maxSkew
	if len(r.Header.Values("Authorization")) == 0 && r.URL.Query().Has(presignedSignature) {
		if c.authorization, c.date, late, err = parsePresigned(r.URL.Query()); err != nil {
			return c, err
		}
		c.presigned = true
	} else {
		header, err := single(r.Header, "Authorization")
		if err != nil {
			return c, err
		}
		if c.authorization, err = parseAuthorization(header); err != nil {
			return c, err
		}
		if c.date, err = single(r.Header, c.form.dateHeader()); err != nil {
			return c, err
		}
	}
	at, err := time.Parse(dateLayout, c.date)
	if err != nil || at.Format(dateLayout) != c.date {
		return c, errors.New("date is malformed")
	}
	if err := c.checkCoverage(r.Header); err != nil {
		return c, err
	}
	now := v.o.Now()
	if c.presigned && now.After(at.Add(late)) {
		return c, &DateError{Signed: at, Now: now, Expired: at.Add(late)}
	}
	if now.Before(at.Add(-maxSkew)) || now.After(at.Add(late)) {
		return c, &DateError{Signed: at, Now: now}
	}
	if c.form.scoped && c.authorization.date != c.date[:8] {
		return c, errors.New("credential date differs from the request date")
	}
	if c.draft, err = newDraft(r, hosts, c.headers, c.form); err != nil {
		return c, err
	}
	if c.presigned {
		c.draft.query.Del(presignedSignature)
	}
	if v.isTemporary(c) {
		c.temporary, err = v.openTemporary(r, c, at)
		return c, err
	}
	if _, known := v.o.Keys.AccessKey(c.keyID); !known {
		v.o.Fresh()
	}
	if _, known := v.o.Keys.AccessKey(c.keyID); !known {
		return c, errors.New("unknown access key")
	}
	return c, nil
}

func (v *Verifier) verify(c signedRequest, body []byte) (tenancy.Identity, error) {
	all, err := c.draft.canonicals(body)
	if err != nil {
		return tenancy.Identity{}, err
	}
	host := ""
	if slices.Contains(c.headers, hostHeader) {
		host = c.draft.r.Host
	}
	fits := func(s Secret) bool { return v.signingKeys.signedWith(&c, s, all) }
	if c.temporary != nil {
		return c.temporary.verify(fits)
	}
	id, _, err := v.judge(c.keyID, c.draft.r.RemoteAddr, host, fits)
	return id, err
}

// judge finds the key's matching secret, and returns the identity that it stands for. host is the host that was signed, or "".
func (v *Verifier) judge(keyID, source, host string, fits func(Secret) bool) (tenancy.Identity, time.Time, error) {
	who := suspect{keyID, sourceOf(source)}
	key, known, generation, right := v.try(keyID, fits)
	// This is done for a locked key, too. Otherwise the timing would reveal that the key exists.
	if !right {
		v.o.Fresh()
		key, known, generation, right = v.try(keyID, fits)
	}
	if !known {
		return tenancy.Identity{}, time.Time{}, errors.New("unknown access key or wrong signature")
	}
	now := v.o.Now()
	if !v.locks.allow(who, host, right, now) {
		return tenancy.Identity{}, time.Time{}, fmt.Errorf("wrong signature of access key %s, or the key is locked for this address", keyID)
	}
	until, ok := key.Until(generation, now)
	if !ok {
		return tenancy.Identity{}, time.Time{}, fmt.Errorf("access key %s, or its previous secret, expired at %s", keyID, until.Format(time.RFC3339))
	}
	v.o.Used(keyID)
	return key.identity(generation), until, nil
}

// try tries two secrets unless the current one matches, so that timing does not reveal whether the key or a former secret exists.
func (v *Verifier) try(keyID string, fits func(Secret) bool) (key Key, known bool, generation int, right bool) {
	key, known = v.o.Keys.AccessKey(keyID)
	current, former := key.Secret, cmp.Or(key.Former, decoySecret)
	if current == "" {
		current, known = decoySecret, false
	}
	isCurrent := fits(current) && known
	isFormer := !isCurrent && fits(former) && key.Former != ""
	generation = key.Generation
	if !isCurrent {
		generation--
	}
	return key, known, generation, known && (isCurrent || isFormer)
}

// single returns the value of a header that must occur once.
func single(h http.Header, name string) (string, error) {
	values := h.Values(name)
	if len(values) != 1 {
		return "", fmt.Errorf("header %s occurs %d times, want 1", name, len(values))
	}
	return values[0], nil
}

// VerifyBasic is VerifySecret for HTTP Basic authentication. The key must have opted in. That it can only send is checked again
// here, because a node of an older version may have added permissions.
func (v *Verifier) VerifyBasic(keyID, secret, source string) (tenancy.Identity, error) {
	id, _, err := v.VerifySecret(keyID, secret, source)
	if err != nil {
		return tenancy.Identity{}, err
	}
	key, _ := v.o.Keys.AccessKey(keyID)
	if !key.BasicAuth {
		v.o.Fresh() // another node may just have changed the key
		key, _ = v.o.Keys.AccessKey(keyID)
	}
	if !key.BasicAuth || !key.scope().SendOnly() {
		return tenancy.Identity{}, fmt.Errorf("%w: access key %s does not allow Basic authentication", tenancy.ErrUnauthenticated, keyID)
	}
	return key.identity(id.KeyGeneration), nil
}
