package keystone

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
	"time"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/tenancy"
	"dms/tenancy/auth/token"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/textfile"

	"github.com/go-chi/chi/v5"
)

// createToken issues a token in exchange for an access key and its secret, or for another token. The user name is the access key
// ID. The service neither accepts nor forwards passwords of identity providers.
func (a *Adapter) createToken(c *middleware.Call) error {
	req, err := parseAuth(c.Body)
	if err != nil {
		return err
	}
	presented := middleware.KeySecret(req.user, req.secret)
	if req.method == methodToken {
		presented = middleware.Token(req.secret)
	}
	if err := a.gate.CheckAuthFailures(c, presented); err != nil {
		return err
	}
	var id tenancy.Identity
	var notAfter time.Time
	if req.method == methodToken {
		id, notAfter, err = a.gate.VerifyToken(c.Context(), c.Request, req.secret)
	} else {
		id, notAfter, err = a.deps.Credentials.VerifySecret(req.user, req.secret, c.Request.RemoteAddr)
		switch {
		case errors.Is(err, tenancy.ErrUnauthenticated):
			err = &errcode.Error{Code: errcode.SignatureBad, Message: "invalid access key ID or password", Err: err}
		case err != nil:
			err = apierror.Unavailable(err)
		case notAfter.IsZero():
			notAfter = a.deps.Now().Add(24 * time.Hour)
		}
	}
	if err != nil {
		return err
	}
	a.gate.SetCaller(c, id)
	return a.issueToken(c, tokenInfo{id: id, method: req.method, provider: id.Issuer, protocol: "oidc", expires: notAfter}, req.scope)
}

// federate exchanges an identity provider's token for an unscoped token, which can then be exchanged for a project's token.
func (a *Adapter) federate(c *middleware.Call) error {
	scheme, raw, _ := strings.Cut(c.Request.Header.Get("Authorization"), " ")
	if raw = textfile.Trim(raw); !strings.EqualFold(scheme, "Bearer") || raw == "" || len(c.Request.Header.Values("Authorization")) != 1 {
		return &errcode.Error{Code: errcode.TokenMissing}
	}
	return a.exchange(c, raw, chi.URLParam(c.Request, "idp"), chi.URLParam(c.Request, "protocol"), scope{unscoped: true})
}

func (a *Adapter) exchangeToken(c *middleware.Call) error {
	idToken, scope, err := parseExchange(c.Body)
	if err != nil {
		return err
	}
	return a.exchange(c, idToken, c.Request.Header.Get("X-Idp-Id"), "oidc", scope)
}

func (a *Adapter) exchange(c *middleware.Call, raw, provider, protocol string, s scope) error {
	if err := a.gate.CheckAuthFailures(c, middleware.Token(raw)); err != nil {
		return err
	}
	id, notAfter, err := a.deps.Credentials.VerifyIDToken(c.Context(), provider, raw)
	if err == nil {
		err = a.gate.CheckCertificate(c.Request, id)
	}
	if err != nil {
		return middleware.TokenError(err)
	}
	a.gate.SetCaller(c, id)
	return a.issueToken(c, tokenInfo{id: id, method: "mapped", provider: provider, protocol: protocol, expires: notAfter}, s)
}

func (a *Adapter) issueToken(c *middleware.Call, i tokenInfo, s scope) error {
	c.Info.CountUse = true
	project, err := a.chooseProject(s, a.usableProjects(i.id))
	if err != nil {
		return err
	}
	release, err := a.gate.TakeSlot(c, project)
	if err != nil {
		return err
	}
	defer release()
	if project == "" {
		i.id.Offers, i.id.Grants = a.usableProjects(i.id), nil
		i.domain = s.domain
	} else {
		grant := a.usableProjects(i.id)[project]
		admitted, err := a.gate.AdmitLogin(c, project, grant.Name)
		if err != nil {
			return err
		}
		grant.Name = cmp.Or(admitted.Name, grant.Name)
		i.id.Grants, i.id.Offers = map[tenancy.ProjectID]tenancy.Grant{project: grant}, nil
	}
	sealed, expires, err := a.deps.Credentials.Issue(i.id, i.expires)
	switch {
	case errors.Is(err, tenancy.ErrExpired):
		return errcode.Wrap(errcode.TokenExpired, err)
	case errors.Is(err, token.ErrTooLarge):
		return &errcode.Error{Code: errcode.BadManageBody, Message: "the identity has too many projects for one token: name a project", Err: err}
	case errors.Is(err, token.ErrTooOften):
		return &errcode.Error{Code: errcode.BadManageBody, Message: "the token was exchanged too often: sign in again", Err: err}
	case err != nil:
		return errcode.Wrap(errcode.Internal, err)
	}
	a.gate.RecordIssued(c, middleware.Token(sealed))
	i.issued, i.expires = a.deps.Now(), expires
	i.id.TokenID = "" // the ID belongs to the presented token
	c.Writer.Header().Set(subjectTokenHeader, sealed)
	return c.JSON(http.StatusCreated, a.describeToken(c.Request, i))
}
