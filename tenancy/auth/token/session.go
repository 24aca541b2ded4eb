package token

import (
	"crypto/rand"
	"fmt"
	"time"

	"dms/tenancy"
)

// sessionPrefix begins the session token of temporary credentials. It is also the associated data, so a session token, which
// presigned URLs reveal, never opens as a bearer token.
const sessionPrefix = "dmss1."

// sessionClaims are the content of a session token. Their ID is the access key ID.
type sessionClaims struct {
	claims
	Secret         string    `json:"sec"`
	Client         string    `json:"cli,omitempty"`
	SessionName    string    `json:"ses"`
	ProjectCreated time.Time `json:"prc"`
}

// SealSession returns temporary credentials for an identity with one project and a Session. Their session token contains their
// secret, so nothing is stored. The expiry is rounded down to a second.
func (s *Sealer) SealSession(id tenancy.Identity) (tenancy.TemporaryCredentials, error) {
	now, expires := s.now(), id.Session.Expires.Truncate(time.Second).UTC()
	if !expires.After(now) {
		return tenancy.TemporaryCredentials{}, fmt.Errorf("seal session token: %w at %s", tenancy.ErrExpired, expires.Format(time.RFC3339))
	}
	common, err := newClaims(id, now, expires)
	if err != nil {
		return tenancy.TemporaryCredentials{}, fmt.Errorf("seal session token: %w", err)
	}
	c := sessionClaims{
		claims: common, Secret: (rand.Text() + rand.Text())[:40],
		Client: id.Client, SessionName: id.Session.Name, ProjectCreated: id.Session.ProjectCreated,
	}
	c.ID = tenancy.NewTemporaryKeyID(c.Project)
	token, err := s.seal(sessionPrefix, c)
	if err != nil {
		return tenancy.TemporaryCredentials{}, fmt.Errorf("seal session token: %w", err)
	}
	return tenancy.TemporaryCredentials{KeyID: c.ID, Secret: c.Secret, SessionToken: token, Expires: expires}, nil
}

// OpenSession returns the identity and the secret in an authentic session token, even if it has expired. The identity's TokenID
// is the access key ID. Its maps, slices and Session are shared and must not be modified.
func (s *Sealer) OpenSession(token string) (id tenancy.Identity, secret string, err error) {
	o, err := s.read(token, sessionPrefix, decodeSession)
	return o.Identity, o.secret, err
}

func decodeSession(plain []byte) (contents, error) {
	var c sessionClaims
	if err := decodeStrictly(plain, &c); err != nil {
		return contents{}, err
	}
	o, err := c.read()
	if err != nil {
		return contents{}, err
	}
	o.Identity.TokenID, o.Identity.Client = c.ID, c.Client
	o.Identity.Session = &tenancy.RoleSession{Name: c.SessionName, Expires: o.Expires, ProjectCreated: c.ProjectCreated}
	return contents{o, c.Secret}, nil
}
