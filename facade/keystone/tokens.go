package keystone

import (
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"net/http"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// showToken describes the token in X-Subject-Token. Any holder may inspect it, because the holder could also use it.
func (a *Adapter) showToken(c *middleware.Call) error {
	t, err := a.subjectToken(c)
	if err != nil {
		return err
	}
	if err := a.gate.CheckCertificate(c.Request, t.Identity); err != nil {
		return noSuchToken(err)
	}
	c.Writer.Header().Set(subjectTokenHeader, c.Request.Header.Get(subjectTokenHeader))
	issued := t.Issued
	if issued.IsZero() {
		issued = a.deps.Now()
	}
	method := "mapped"
	if t.Identity.KeyID != "" {
		method = "password"
	}
	return c.JSON(http.StatusOK, a.describeToken(c.Request, tokenInfo{
		id: t.Identity, method: method, provider: t.Identity.Issuer, protocol: "oidc", issued: issued, expires: t.Expires,
	}))
}

// revokeToken revokes the token in X-Subject-Token and all tokens that were issued in exchange for it. A certificate-bound token
// can be revoked without the certificate, because its owner may have lost that.
func (a *Adapter) revokeToken(c *middleware.Call) error {
	t, err := a.subjectToken(c)
	if err != nil {
		return err
	}
	object := &c.Info.Object
	object.Token = t.Identity.TokenID
	if id, only := middleware.OnlyProject(t.Identity); only && id != c.Project.ID {
		object.Project = id
	}
	if err := a.deps.Credentials.RevokeToken(c.Context(), t, t.Identity); err != nil {
		return apierror.Unavailable(err)
	}
	return c.NoContent()
}

func (a *Adapter) subjectToken(c *middleware.Call) (tenancy.Token, error) {
	raw := c.Request.Header.Values(subjectTokenHeader)
	if len(raw) != 1 {
		return tenancy.Token{}, errcode.Errorf(errcode.BadManageBody, "X-Subject-Token must be given once")
	}
	t, err := a.deps.Credentials.InspectToken(c.Context(), raw[0])
	if errors.Is(err, tenancy.ErrExpired) || errors.Is(err, tenancy.ErrUnauthenticated) {
		return tenancy.Token{}, noSuchToken(err)
	}
	return t, middleware.TokenError(err)
}

func noSuchToken(why error) error {
	return &errcode.Error{Code: errcode.NoSuchRoute, Message: "there is no such token", Err: why}
}

// scope is the scope of a requested token: a project, the domain, or none. The default is the caller's only project.
type scope struct {
	projectID, projectName string
	project                bool // a project is named
	domain                 bool
	unscoped               bool
}

// namesProject reports whether name refers to the project id among the caller's projects. Some clients send their region as the
// project name, which is accepted if the caller has only one project.
func (a *Adapter) namesProject(name string, id tenancy.ProjectID, projects map[tenancy.ProjectID]tenancy.Grant) bool {
	return name == a.projectName(id, projects[id]) || name != "" && name == projects[id].Name || name == a.deps.Region && len(projects) == 1
}

// chooseProject returns the project for which the token is issued, or "" for a token without one.
func (a *Adapter) chooseProject(s scope, projects map[tenancy.ProjectID]tenancy.Grant) (tenancy.ProjectID, error) {
	if s.domain || s.unscoped {
		return "", nil
	}
	var found []tenancy.ProjectID
	for id := range projects {
		switch {
		case s.projectID != "" && s.projectID != string(id):
		case s.projectID == "" && s.projectName != "" && !a.namesProject(s.projectName, id, projects):
		default:
			found = append(found, id)
		}
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1 && s.projectName != "":
		return "", errcode.Errorf(errcode.BadManageBody, "several projects have this name: set auth.scope.project.id")
	case len(found) > 1 && s.project:
		return "", errcode.Errorf(errcode.BadManageBody, "auth.scope.project requires an id or a name")
	case len(found) > 1:
		return "", nil
	}
	return "", &errcode.Error{Code: errcode.ProjectMismatch}
}

// UnmarshalJSONFrom reads auth.scope. "unscoped" requests a token without a project, even if the caller has only one.
func (s *scope) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() == '"' {
		text, err := d.ReadToken()
		if s.unscoped = true; err == nil && text.String() != "unscoped" {
			err = errors.New(`must be an object or "unscoped"`)
		}
		return err
	}
	var in struct {
		Project  *entityInDomain `json:"project"`
		Domain   *namedItem      `json:"domain"`
		Unscoped *struct{}       `json:"unscoped"`
	}
	if err := jsonv2.UnmarshalDecode(d, &in); err != nil {
		return err
	}
	if s.project, s.domain, s.unscoped = in.Project != nil, in.Domain != nil, in.Unscoped != nil; s.project {
		s.projectID, s.projectName = in.Project.ID, in.Project.Name
	}
	if s.project && (s.domain || s.unscoped) || s.domain && s.unscoped {
		return errors.New("must name one scope")
	}
	return nil
}
