package facade

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"dms/facade/strictjson"
	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/token"

	"github.com/go-chi/chi/v5"
)

// createToken issues a token in exchange for an access key and its secret, or for another token.
// The user name is the id of the access key. The service does not accept passwords of identity
// providers and never passes one on.
func (a *API) createToken(c *call) error {
	req, err := parseAuth(c.body)
	if err != nil {
		return manageError(err)
	}
	var id tenancy.Identity
	var notAfter time.Time
	if req.method == methodToken {
		id, notAfter, err = a.verifyToken(c.ctx(), c.r, req.secret)
	} else {
		id, notAfter, err = a.o.Sessions.VerifySecret(req.user, req.secret, c.r.RemoteAddr)
		switch {
		case errors.Is(err, tenancy.ErrUnauthenticated):
			err = &dms.Error{Code: dms.SignatureBad, Message: "invalid access key ID or password", Err: err}
		case err != nil:
			err = unavailable(err)
		case notAfter.IsZero():
			notAfter = a.o.Now().Add(24 * time.Hour)
		}
	}
	if err != nil {
		return err
	}
	c.noteCaller(id)
	return a.issueToken(c, tokenInfo{id: id, method: req.method, provider: id.Issuer, protocol: "oidc", expires: notAfter}, req.scope)
}

// federate exchanges a token of an identity provider for one of this service, without a project.
// That can then be exchanged for one of a project.
func (a *API) federate(c *call) error {
	scheme, raw, _ := strings.Cut(c.r.Header.Get("Authorization"), " ")
	if raw = strings.TrimSpace(raw); !strings.EqualFold(scheme, "Bearer") || raw == "" || len(c.r.Header.Values("Authorization")) != 1 {
		return &dms.Error{Code: dms.TokenMissing}
	}
	return a.exchange(c, raw, chi.URLParam(c.r, "idp"), chi.URLParam(c.r, "protocol"), scope{unscoped: true})
}

// exchange answers with a token of this service in exchange for one of an identity provider.
func (a *API) exchange(c *call, raw, provider, protocol string, s scope) error {
	id, notAfter, err := a.o.Exchange.VerifyIDToken(c.ctx(), provider, raw)
	if err == nil {
		err = a.checkHolder(c.r, id)
	}
	if err != nil {
		return tokenError(err)
	}
	c.noteCaller(id)
	return a.issueToken(c, tokenInfo{id: id, method: "mapped", provider: provider, protocol: protocol, expires: notAfter}, s)
}

// issueToken answers with a token for the projects that the scope names.
func (a *API) issueToken(c *call, i tokenInfo, s scope) error {
	ev := eventOf(c.ctx())
	ev.uses = true
	project, err := a.chooseProject(s, a.usableProjects(i.id))
	if err != nil {
		return err
	}
	pool, err := a.enterPool(c, project)
	if err != nil {
		return err
	}
	defer pool.leave(project)
	if project == "" {
		i.id.Offers, i.id.Grants = a.usableProjects(i.id), nil
		i.domain = s.domain
	} else {
		ev.project = project
		grant := a.usableProjects(i.id)[project]
		admitted, err := a.admit(c.ctx(), project, grant.Name)
		if err != nil {
			return err
		}
		ev.member = true
		// The new token cannot simply be bound to the certificate of this connection: a thief of
		// the old token has a certificate, too.
		if err := checkBound(admitted, i.id, false); err != nil {
			return err
		}
		if admitted.Name != "" {
			grant.Name = admitted.Name
		}
		i.id.Grants, i.id.Offers = map[tenancy.ProjectID]tenancy.Grant{project: grant}, nil
	}
	sealed, expires, err := a.o.Exchange.Issue(i.id, i.expires)
	switch {
	case errors.Is(err, tenancy.ErrExpired):
		return dms.Wrap(dms.TokenExpired, err)
	case errors.Is(err, token.ErrTooLarge):
		return &dms.Error{Code: dms.BadManageBody, Message: "the identity has too many projects for one token: name a project", Err: err}
	case errors.Is(err, token.ErrTooOften):
		return &dms.Error{Code: dms.BadManageBody, Message: "the token was exchanged too often: sign in again", Err: err}
	case err != nil:
		return dms.Wrap(dms.Internal, err)
	}
	i.issued, i.expires = a.o.Now(), expires
	i.id.TokenID = "" // of the token that was presented
	c.w.Header().Set(subjectTokenHeader, sealed)
	return c.encode(http.StatusCreated, a.describe(c.r, i))
}

// Methods of authentication.
const (
	methodPassword = "password"
	methodToken    = "token"
	methodKey      = "application_credential"
)

// authRequest is what POST /v3/auth/tokens needs of its body.
type authRequest struct {
	method string
	user   string // id of an access key
	secret string // its secret, or a token
	scope  scope
}

func parseAuth(body []byte) (authRequest, error) {
	var req authRequest
	var methods, given []string
	method := func(name string, m members) func(*strictjson.Reader, string) error {
		return func(r *strictjson.Reader, path string) error {
			given = append(given, name)
			return m.read(r, path)
		}
	}
	user := members{{"id", req.parseName}, {"name", req.parseName}, {"password", into(&req.secret, text)}, {"domain", ignoreDomain}}
	owner := members{{"id", ignoreText}, {"name", ignoreText}, {"domain", ignoreDomain}}
	identity := members{
		{"methods", func(r *strictjson.Reader, name string) error {
			return r.Array(name, func(i int) error {
				if i > 0 {
					return dms.Errorf(dms.BadManageBody, "auth.identity.methods must name one method")
				}
				m, err := r.Text("a method")
				methods = append(methods, m)
				return err
			})
		}},
		{methodPassword, method(methodPassword, members{{"user", user.read}})},
		{methodToken, method(methodToken, members{{"id", into(&req.secret, text)}})},
		{methodKey, method(methodKey, members{
			{"id", req.parseName}, {"name", req.parseName}, {"secret", into(&req.secret, text)}, {"user", owner.read},
		})},
	}
	err := parseBody(body, members{{"auth", members{{"identity", identity.read}, {"scope", req.scope.parse}}.read}})
	if err != nil {
		return req, err
	}
	if len(methods) != 1 {
		return req, dms.Errorf(dms.BadManageBody, "auth.identity.methods must name one method")
	}
	switch req.method = methods[0]; req.method {
	case methodPassword, methodToken, methodKey:
	default:
		return req, dms.Errorf(dms.BadManageBody, `the method must be "password", "token" or "application_credential"`)
	}
	if !slices.Equal(given, methods) {
		return req, dms.Errorf(dms.BadManageBody, "auth.identity must contain methods and %s", req.method)
	}
	if req.secret = strings.TrimSpace(req.secret); req.secret == "" || req.method != methodToken && req.user == "" {
		return req, dms.Errorf(dms.BadManageBody, "auth.identity.%s is not complete", req.method)
	}
	return req, nil
}

// parseName reads the id of an access key, which clients give as an id or as a name.
func (q *authRequest) parseName(r *strictjson.Reader, what string) error {
	text, err := r.Text(what)
	if err == nil && q.user != "" && text != q.user {
		return dms.Errorf(dms.BadManageBody, "id and name refer to different access keys")
	}
	q.user = text
	return err
}
