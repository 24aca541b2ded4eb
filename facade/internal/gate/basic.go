package gate

import (
	"errors"
	"net/http"
	"strings"

	"dms/facade/internal/apierror"
	"dms/facade/internal/ports"
	"dms/mapping/dms"
	"dms/tenancy"
)

func usesBasic(r *http.Request) bool {
	scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.EqualFold(scheme, "Basic")
}

// verifyBasic verifies an access key that is sent as user name and password. Browsers attach such credentials to cross-site
// requests once they know them, so their requests are rejected, and no response asks for Basic authentication.
func (c *Call) verifyBasic(keys ports.BasicAuth) (tenancy.Identity, error) {
	r := c.Request
	keyID, secret, ok := r.BasicAuth()
	switch {
	case c.Route.Class != Sends:
		return tenancy.Identity{}, dms.Errorf(dms.TokenMissing, "Basic authentication is accepted only for sending messages: use a token or a signature")
	case !c.Info.confidential:
		return tenancy.Identity{}, dms.Errorf(dms.TokenInvalid,
			"Basic authentication requires TLS or a loopback connection; a proxy must be in api.trusted_proxies and send X-Forwarded-Proto: https")
	case r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != "":
		return tenancy.Identity{}, dms.Errorf(dms.TokenInvalid, "Basic authentication is not accepted from browsers")
	case !ok:
		return tenancy.Identity{}, dms.Errorf(dms.TokenInvalid, "Basic authentication requires ACCESS_KEY_ID:SECRET in base64")
	}
	id, err := keys.VerifyBasic(keyID, secret, r.RemoteAddr)
	if errors.Is(err, tenancy.ErrUnauthenticated) {
		return id, &dms.Error{Code: dms.SignatureBad, Message: "invalid access key ID or secret, or the key does not have basic_auth", Err: err}
	}
	if err != nil {
		return id, apierror.Unavailable(err)
	}
	return id, nil
}
