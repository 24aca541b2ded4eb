package facade

import (
	"errors"
	"fmt"
	"net/http"

	"dms/mapping/dms"
	"dms/tenancy"
)

// checkHolder checks a credential that is bound to a certificate: the connection must use that
// certificate (RFC 8705, section 3). A certificate in a header does not count, because anybody
// can send such a header. The error wraps tenancy.ErrUnauthenticated.
func (a *API) checkHolder(r *http.Request, id tenancy.Identity) error {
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
	// TLS has checked the certificate when the connection was made, which may be long ago.
	if a.o.Now().After(leaf.NotAfter) {
		return fmt.Errorf("%w: the client certificate has expired", tenancy.ErrUnauthenticated)
	}
	return nil
}

// checkBound refuses credentials without a certificate if the project admits only bound ones. It
// is the last check, because only members may learn this setting of a project.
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
