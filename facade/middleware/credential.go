package middleware

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// A Credential is the part of a request by which the gate recognizes a client before verification. It includes the secret wherever
// the request has one. The zero value is never recognized.
type Credential struct{ kind, id, secret string }

const tokenKind = "token"

// Token returns the credential for a token of this service or of an identity provider.
func Token(token string) Credential { return Credential{kind: tokenKind, secret: token} }

// KeySecret returns the credential for an access key that is sent with its secret.
func KeySecret(keyID, secret string) Credential { return Credential{"secret", keyID, secret} }

// SigningKey returns the credential for signatures. Only temporary credentials have a session token.
func SigningKey(keyID, sessionToken string) Credential {
	return Credential{"signature", keyID, sessionToken}
}

// SignatureOf returns the credential that a signed request claims.
func SignatureOf(r *http.Request) Credential {
	const securityToken = "X-Amz-Security-Token"
	_, keyID, _ := strings.Cut(r.Header.Get("Authorization"), "=")
	if len(r.Header.Values("Authorization")) == 0 {
		keyID = r.URL.Query().Get("X-Amz-Credential")
	}
	if end := strings.IndexAny(keyID, "/, "); end >= 0 {
		keyID = keyID[:end]
	}
	if !tenancy.IsTemporaryKeyID(keyID) {
		return SigningKey(keyID, "")
	}
	return SigningKey(keyID, cmp.Or(r.Header.Get(securityToken), r.URL.Query().Get(securityToken)))
}

// credentialOf returns the credential that authenticate verifies.
func credentialOf(r *http.Request) Credential {
	if token := strings.TrimSpace(r.Header.Get("X-Auth-Token")); token != "" {
		return Token(token)
	}
	switch scheme, rest, _ := strings.Cut(r.Header.Get("Authorization"), " "); {
	case scheme == "":
		return sessionOf(r)
	case strings.EqualFold(scheme, "Bearer"):
		return Token(strings.TrimSpace(rest))
	case usesBasic(r):
		keyID, secret, _ := r.BasicAuth()
		return KeySecret(keyID, secret)
	}
	return SignatureOf(r)
}

// sessionOf returns the credential in the console's session cookie, whose name can have a prefix and a suffix.
func sessionOf(r *http.Request) Credential {
	var found []string
	for _, cookie := range r.Cookies() {
		if strings.Contains(cookie.Name, "dms-session") && cookie.Value != "" {
			found = append(found, cookie.Name, cookie.Value)
		}
	}
	if found == nil {
		return Credential{}
	}
	return Credential{kind: "session", secret: strings.Join(found, ";")}
}

// subject returns the issuer and subject that a JWT claims, by which a client is recognized after it has renewed its token.
func (c Credential) subject() Credential {
	if c.kind != tokenKind || strings.Count(c.secret, ".") != 2 {
		return Credential{}
	}
	var claims struct{ Iss, Sub string }
	payload, err := base64.RawURLEncoding.DecodeString(strings.Split(c.secret, ".")[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims.Sub == "" {
		return Credential{}
	}
	return Credential{kind: "subject", id: claims.Iss + " " + claims.Sub}
}

// CheckCertificate checks that the connection uses the certificate to which a credential is bound (RFC 8705, section 3). A certificate
// in a header does not count, because any client can send one. The error wraps tenancy.ErrUnauthenticated.
func (g *Gate) CheckCertificate(r *http.Request, id tenancy.Identity) error {
	switch {
	case !id.Bound():
		return nil
	case r.TLS == nil || len(r.TLS.PeerCertificates) == 0:
		return fmt.Errorf("%w: the token is bound to a certificate and the connection has none", tenancy.ErrUnauthenticated)
	}
	leaf := r.TLS.PeerCertificates[0]
	if !tenancy.ThumbprintOf(leaf.Raw).Equal(id.Certificate) {
		return fmt.Errorf("%w: the token is bound to a different client certificate", tenancy.ErrUnauthenticated)
	}
	// TLS checked the certificate during the handshake, which may be long ago.
	if g.deps.Now().After(leaf.NotAfter) {
		return fmt.Errorf("%w: the client certificate has expired", tenancy.ErrUnauthenticated)
	}
	return nil
}

// checkBound rejects an unbound credential if the project requires binding. It comes last, because only members may learn that.
func checkBound(p tenancy.Project, caller tenancy.Identity, signed bool) error {
	if !p.BoundOnly || caller.Bound() {
		return nil
	}
	err := &errcode.Error{Code: errcode.TokenInvalid, Message: "this project accepts only tokens that are bound to a client certificate", Err: errors.New("the token is not bound")}
	if signed {
		err.Code, err.Err = errcode.SignatureBad, errors.New("a signature is not bound")
	}
	return err
}
