package middleware

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"dms/facade/apierror"
	"dms/facade/ports"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/errcode"
)

// authenticate verifies the first of these: X-Auth-Token, Authorization (signature, bearer or Basic), the console's cookie.
func (g *Gate) authenticate(ctx context.Context, c *Call) (tenancy.Identity, error) {
	h := c.Request.Header
	if len(h.Values("X-Auth-Token")) > 1 || len(h.Values("Authorization")) > 1 {
		return tenancy.Identity{}, errcode.Wrap(errcode.TokenInvalid, errors.New("a credential header is given twice"))
	}
	if token := strings.TrimSpace(h.Get("X-Auth-Token")); token != "" {
		id, _, err := g.VerifyToken(ctx, c.Request, token)
		return id, err
	}
	scheme, rest, _ := strings.Cut(h.Get("Authorization"), " ")
	switch {
	case scheme == "SDK-HMAC-SHA256" || scheme == "V11-HMAC-SHA256":
		return g.VerifySignature(c)
	case strings.EqualFold(scheme, "Bearer") && strings.TrimSpace(rest) != "":
		id, _, err := g.VerifyToken(ctx, c.Request, strings.TrimSpace(rest))
		return id, err
	case usesBasic(c.Request):
		return c.verifyBasic(g.deps.Credentials)
	case h.Get("Authorization") == "":
		if id, found, err := g.verifySession(ctx, c); found {
			return id, err
		}
	}
	return tenancy.Identity{}, &errcode.Error{Code: errcode.TokenMissing}
}

// verifySession verifies the console's cookie, and returns false if there is none. Browsers also send the cookie with cross-site
// requests. Those are rejected, even a GET, because receiving messages is a GET.
func (g *Gate) verifySession(ctx context.Context, c *Call) (tenancy.Identity, bool, error) {
	r := c.Request.WithContext(ctx)
	id, found, err := g.deps.Console.Caller(r)
	if !found {
		return tenancy.Identity{}, false, nil
	}
	site := r.Header.Get("Sec-Fetch-Site")
	if foreign := g.crossOrigin.Check(r); foreign != nil || site != "" && site != "same-origin" && site != "none" {
		return tenancy.Identity{}, true, errcode.Errorf(errcode.AccessDenied, "a console session cannot be used in a cross-site request")
	}
	switch {
	case errors.Is(err, tenancy.ErrExpired):
		return tenancy.Identity{}, true, &errcode.Error{Code: errcode.TokenExpired, Message: "the session has ended: sign in again", Err: err}
	case err == nil:
		err = g.CheckCertificate(r, id)
	}
	if err != nil {
		return tenancy.Identity{}, true, TokenError(err)
	}
	g.deps.Console.UsedBy(r)
	return id, true, nil
}

// VerifyToken verifies a bearer token and its certificate binding.
func (g *Gate) VerifyToken(ctx context.Context, r *http.Request, token string) (id tenancy.Identity, expires time.Time, err error) {
	id, expires, err = g.deps.Credentials.VerifyToken(ctx, token)
	if err == nil {
		err = g.CheckCertificate(r, id)
	}
	if err != nil {
		return tenancy.Identity{}, expires, TokenError(err)
	}
	return id, expires, nil
}

// TokenError adds a code to a verifier's error. Unless the token is invalid, it could not be checked, and the client should retry.
func TokenError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, tenancy.ErrExpired):
		return errcode.Wrap(errcode.TokenExpired, err)
	case errors.Is(err, tenancy.ErrUnauthenticated):
		return errcode.Wrap(errcode.TokenInvalid, err)
	}
	return apierror.Unavailable(err)
}

// VerifySignature verifies a signed request, and reads its body if the access key exists.
func (g *Gate) VerifySignature(c *Call) (tenancy.Identity, error) {
	c.Signed = true
	id, err := g.deps.Credentials.VerifyRequest(c.Request, g.signedHosts(c), func() ([]byte, error) {
		if err := g.ReadBody(c); err != nil {
			return nil, err
		}
		return c.Body, c.checkBodySigned()
	})
	if err == nil {
		err = g.CheckCertificate(c.Request, id) // temporary credentials inherit the binding of their token
	}
	if off, ok := errors.AsType[*accesskey.DateError](err); ok {
		return tenancy.Identity{}, &errcode.Error{Code: errcode.SignatureBad, Message: off.Error(), Err: err}
	}
	switch {
	case err == nil:
		return id, nil
	case errors.Is(err, tenancy.ErrUnauthenticated), errors.Is(err, tenancy.ErrExpired):
		return tenancy.Identity{}, errcode.Wrap(errcode.SignatureBad, err)
	}
	return tenancy.Identity{}, apierror.Unavailable(err)
}

// SkipSignature treats the call as signed without verifying it, and reads its body. It is for development only.
func (g *Gate) SkipSignature(c *Call) error {
	c.Signed, c.unverified = true, true
	return g.ReadBody(c)
}

// checkBodySigned rejects UNSIGNED-PAYLOAD where the body selects the action or its object. Message routes name both in the URL.
func (c *Call) checkBodySigned() error {
	if accesskey.BodyUnsigned(c.Request.Header) && (c.Route.SignedBody || c.Route.Class == Admin && len(c.Body) > 0) {
		return errcode.Errorf(errcode.SignatureBad, "UNSIGNED-PAYLOAD is not accepted for this operation: sign the request body")
	}
	return nil
}

// signedHosts returns the hosts that the client may have signed before a proxy replaced Host: the forwarded and the public one.
func (g *Gate) signedHosts(c *Call) []string {
	return slices.DeleteFunc([]string{c.Info.forwardedHost, g.publicHost}, func(host string) bool { return host == "" })
}

// SetCaller stores the authenticated identity for the log, the audit trail and the handler.
func (g *Gate) SetCaller(c *Call, caller tenancy.Identity) {
	g.recordVerified(c, c.Info.credential, caller)
	c.Info.caller, c.Info.authenticated = caller, true
	c.Request = c.Request.WithContext(tenancy.NewContext(c.Context(), caller))
}

func (c *Call) Caller() tenancy.Identity {
	id, _ := tenancy.FromContext(c.Context())
	return id
}

// addCallerToContext adds the caller to the context, so that the broker can track consumers.
func (c *Call) addCallerToContext() {
	by := domain.Caller{Actor: audit.ActorOf(c.Info.caller), Address: addressText(c.Info)}
	by.Actor.TokenID = "" // one caller uses many tokens
	if c.Route.Class == Polls {
		by.UserAgent = printableUserAgent(c.Request)
	}
	c.Request = c.Request.WithContext(domain.WithCaller(c.Context(), by))
}

const maxUserAgent = 128

// printableUserAgent returns a copy of the start of the User-Agent header, with "?" for each byte that is not printable ASCII.
func printableUserAgent(r *http.Request) string {
	header := r.UserAgent()
	text := []byte(header[:min(len(header), maxUserAgent)])
	for i, b := range text {
		if b < ' ' || b > '~' {
			text[i] = '?'
		}
	}
	return string(text)
}

func usesBasic(r *http.Request) bool {
	scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.EqualFold(scheme, "Basic")
}

// verifyBasic verifies an access key that is sent as user name and password. Browsers attach such credentials to cross-site
// requests once they know them, so their requests are rejected, and no response asks for Basic authentication.
func (c *Call) verifyBasic(keys ports.Credentials) (tenancy.Identity, error) {
	r := c.Request
	keyID, secret, ok := r.BasicAuth()
	switch {
	case c.Route.Class != Sends:
		return tenancy.Identity{}, errcode.Errorf(errcode.TokenMissing, "Basic authentication is accepted only for sending messages: use a token or a signature")
	case !c.Info.confidential:
		return tenancy.Identity{}, errcode.Errorf(errcode.TokenInvalid,
			"Basic authentication requires TLS or a loopback connection; a proxy must be in api.trusted_proxies and send X-Forwarded-Proto: https")
	case r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != "":
		return tenancy.Identity{}, errcode.Errorf(errcode.TokenInvalid, "Basic authentication is not accepted from browsers")
	case !ok:
		return tenancy.Identity{}, errcode.Errorf(errcode.TokenInvalid, "Basic authentication requires ACCESS_KEY_ID:SECRET in base64")
	}
	id, err := keys.VerifyBasic(keyID, secret, r.RemoteAddr)
	if errors.Is(err, tenancy.ErrUnauthenticated) {
		return id, &errcode.Error{Code: errcode.SignatureBad, Message: "invalid access key ID or secret, or the key does not have basic_auth", Err: err}
	}
	if err != nil {
		return id, apierror.Unavailable(err)
	}
	return id, nil
}
