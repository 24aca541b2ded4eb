package gate

import (
	"errors"
	"fmt"
	"net/http"

	"dms/mapping/dms"
	"dms/tenancy"
)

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
	if g.o.Now().After(leaf.NotAfter) {
		return fmt.Errorf("%w: the client certificate has expired", tenancy.ErrUnauthenticated)
	}
	return nil
}

// checkBound rejects an unbound credential if the project accepts only certificate-bound ones. It is the last check, because only
// members may learn this setting.
func checkBound(p tenancy.Project, caller tenancy.Identity, signed bool) error {
	if !p.BoundOnly || caller.Bound() {
		return nil
	}
	err := &dms.Error{Code: dms.TokenInvalid, Message: "this project accepts only tokens that are bound to a client certificate", Err: errors.New("the token is not bound")}
	if signed {
		err.Code, err.Err = dms.SignatureBad, errors.New("a signature is not bound")
	}
	return err
}
