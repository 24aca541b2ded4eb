package facade

import (
	"dms/facade/strictjson"
	"dms/mapping/dms"
	"dms/tenancy"
)

// scope is what a requested token is valid for: a project, the domain, or nothing. If the request
// does not say, it is the caller's only project.
type scope struct {
	projectID, projectName string
	project                bool // a project is named
	domain                 bool
	unscoped               bool
}

// namesProject reports whether a client means the project id by a name. mine are the projects of
// the caller. Some clients know only their region and send its name as the name of the project.
// That is accepted from callers with only one project.
func (a *API) namesProject(name string, id tenancy.ProjectID, mine map[tenancy.ProjectID]tenancy.Grant) bool {
	return name == a.projectName(id, mine[id]) || name == a.o.Region && len(mine) == 1
}

// chooseProject returns the project for which the token is issued, or "" for a token without one.
func (a *API) chooseProject(s scope, mine map[tenancy.ProjectID]tenancy.Grant) (tenancy.ProjectID, error) {
	if s.domain || s.unscoped {
		return "", nil
	}
	var found []tenancy.ProjectID
	for id := range mine {
		switch {
		case s.projectID != "" && s.projectID != string(id):
		case s.projectID == "" && s.projectName != "" && !a.namesProject(s.projectName, id, mine):
		default:
			found = append(found, id)
		}
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1 && s.projectName != "":
		return "", dms.Errorf(dms.BadManageBody, "several projects have this name: set auth.scope.project.id")
	case len(found) > 1 && s.project:
		return "", dms.Errorf(dms.BadManageBody, "auth.scope.project requires an id or a name")
	case len(found) > 1:
		return "", nil
	}
	return "", &dms.Error{Code: dms.ProjectMismatch}
}

// parse reads auth.scope. The word unscoped asks for a token without a project, even if the caller
// has only one.
func (s *scope) parse(r *strictjson.Reader, name string) error {
	if r.Kind() == strictjson.String {
		text, err := r.Text(name)
		if err == nil && text != "unscoped" {
			err = dms.Errorf(dms.BadManageBody, `auth.scope must be an object or "unscoped"`)
		}
		s.unscoped = true
		return err
	}
	part := func(given *bool, m members) func(*strictjson.Reader, string) error {
		return func(r *strictjson.Reader, name string) error {
			*given = true
			return m.read(r, name)
		}
	}
	err := members{
		{"project", part(&s.project, members{{"id", into(&s.projectID, text)}, {"name", into(&s.projectName, text)}, {"domain", ignoreDomain}})},
		{"domain", part(&s.domain, members{{"id", ignoreText}, {"name", ignoreText}})},
		{"unscoped", part(&s.unscoped, nil)},
	}.read(r, name)
	if err == nil && (s.project && (s.domain || s.unscoped) || s.domain && s.unscoped) {
		err = dms.Errorf(dms.BadManageBody, "auth.scope must name one scope")
	}
	return err
}

// ignoreDomain reads a domain, which has no meaning here.
func ignoreDomain(r *strictjson.Reader, name string) error {
	return members{{"id", ignoreText}, {"name", ignoreText}}.read(r, name)
}

func ignoreText(r *strictjson.Reader, name string) error {
	_, err := r.Text(name)
	return err
}
