package facade

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"net/http"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dms/facade/strictjson"
	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/audit"

	"github.com/go-chi/chi/v5"
)

// maxProjectName is how many characters the name of a project may have.
const maxProjectName = 64

type projectItem struct {
	ID     tenancy.ProjectID `json:"id"`
	Name   string            `json:"name"`
	Limits projectLimits     `json:"limits"`
}

type projectLimits struct {
	Queues         int   `json:"queues"`
	GroupsPerQueue int   `json:"groups_per_queue"`
	StoredBytes    int64 `json:"stored_bytes"`
}

type projectList struct {
	Projects []projectItem `json:"projects"`
	Next     string        `json:"next,omitempty"`
}

func newProjectItem(p tenancy.Project) projectItem {
	return projectItem{ID: p.ID, Name: p.Name, Limits: projectLimits(p.Limits)}
}

func (a *API) listProjects(c *call) error {
	size, cursor := c.query.number("limit", defaultPage, 1, audit.MaxPage, dms.BadParameters), c.query.single("cursor")
	if c.query.err != nil {
		return c.query.err
	}
	all := a.o.Tenants.All()
	at := 0
	if cursor != "" {
		after, err := tenancy.ParseProjectID(cursor)
		if err != nil {
			return dms.Errorf(dms.BadParameters, "invalid cursor: use the next value of the previous page")
		}
		var found bool
		at, found = slices.BinarySearchFunc(all, after, func(p tenancy.Project, id tenancy.ProjectID) int { return cmp.Compare(p.ID, id) })
		if found {
			at++
		}
	}
	list := projectList{Projects: []projectItem{}}
	for _, p := range all[at:min(at+size, len(all))] {
		list.Projects = append(list.Projects, newProjectItem(p))
	}
	if at+size < len(all) {
		list.Next = string(all[at+size-1].ID)
	}
	return c.encode(http.StatusOK, list)
}

func (a *API) showProject(c *call) error {
	id, err := c.projectOfURL()
	if err != nil {
		return err
	}
	p, err := a.o.Tenants.Project(id)
	if err != nil {
		return projectError(err)
	}
	return c.encode(http.StatusOK, newProjectItem(p))
}

func (a *API) createProject(c *call) error {
	p := tenancy.Project{Limits: a.o.ProjectLimits}
	if err := c.readProject(&p, true); err != nil {
		return err
	}
	if p.ID == "" {
		var b [16]byte
		rand.Read(b[:])
		p.ID = tenancy.ProjectID(hex.EncodeToString(b[:]))
	}
	eventOf(c.ctx()).object.Project = p.ID
	if err := a.o.Tenants.Create(c.ctx(), p); err != nil {
		return projectError(err)
	}
	return c.encode(http.StatusCreated, newProjectItem(p))
}

func (a *API) changeProject(c *call) error {
	id, err := c.projectOfURL()
	if err != nil {
		return err
	}
	p, err := a.o.Tenants.Change(c.ctx(), id, func(p tenancy.Project) (tenancy.Project, error) {
		err := c.readProject(&p, false)
		return p, err
	})
	if err != nil {
		return projectError(err)
	}
	return c.encode(http.StatusOK, newProjectItem(p))
}

// deleteProject may be called again until it succeeds, even when nothing is left.
func (a *API) deleteProject(c *call) error {
	id, err := c.projectOfURL()
	if err != nil {
		return err
	}
	if err := a.o.Tenants.Delete(c.ctx(), id); err != nil {
		return projectError(err)
	}
	return c.done()
}

// projectOfURL returns the project in the URL of an operator.
func (c *call) projectOfURL() (tenancy.ProjectID, error) {
	id, err := tenancy.ParseProjectID(chi.URLParam(c.r, "project"))
	if err != nil {
		return "", dms.Wrap(dms.BadProjectID, err)
	}
	eventOf(c.ctx()).object.Project = id
	return id, nil
}

// projectError gives an error of Tenants its code.
func projectError(err error) error {
	switch {
	case errors.Is(err, tenancy.ErrNoProject):
		return dms.Wrap(dms.ProjectNotFound, err)
	case errors.Is(err, tenancy.ErrExists):
		return dms.Wrap(dms.ProjectExists, err)
	case errors.Is(err, tenancy.ErrNoRoom):
		return &dms.Error{Code: dms.QuotaExceeded, Message: "not enough disk space for the project's storage quota; lower the quota or raise disk.limit", Err: err}
	case errors.Is(err, tenancy.ErrUnavailable):
		return dms.Wrap(dms.Unavailable, err)
	}
	return err
}

// readProject reads the members of a project over what it is. Only a new one has an ID.
func (c *call) readProject(p *tenancy.Project, isNew bool) error {
	const most = 1 << 53 // up to here a JSON number is a whole one exactly
	limits := members{
		{"queues", into(&p.Limits.Queues, wholeNumberBetween[int](0, most))},
		{"groups_per_queue", into(&p.Limits.GroupsPerQueue, wholeNumberBetween[int](0, most))},
		{"stored_bytes", into(&p.Limits.StoredBytes, wholeNumberBetween[int64](0, most))},
	}
	all := members{{"name", into(&p.Name, parseProjectName)}, {"limits", limits.read}}
	if isNew {
		all = append(all, members{{"id", into(&p.ID, parseProjectID)}}...)
	}
	if err := parseBody(c.body, all); err != nil {
		return manageError(err)
	}
	if err := p.Limits.Validate(); err != nil {
		return dms.Errorf(dms.BadManageBody, "%s", err)
	}
	return nil
}

func parseProjectID(r *strictjson.Reader, name string) (tenancy.ProjectID, error) {
	text, err := r.Text(name)
	if err != nil {
		return "", err
	}
	id, err := tenancy.ParseProjectID(text)
	if err != nil {
		return "", dms.Wrap(dms.BadProjectID, err)
	}
	return id, nil
}

func parseProjectName(r *strictjson.Reader, name string) (string, error) {
	text, err := r.Text(name)
	if err == nil && (utf8.RuneCountInString(text) > maxProjectName || strings.ContainsFunc(text, unicode.IsControl)) {
		err = dms.Errorf(dms.BadManageBody, "name must have at most %d characters and no control characters", maxProjectName)
	}
	return text, err
}
