package rest

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dms/facade/api"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"

	"github.com/go-chi/chi/v5"
)

const maxProjectName = 64

// newProjectItem returns a project with its account number.
func (a *Adapter) newProjectItem(p tenancy.Project) api.Project {
	item := projectSettings(p)
	item.Account = a.Accounts.Of(p.ID)
	return item
}

func projectSettings(p tenancy.Project) api.Project {
	l := p.Limits
	return api.Project{ID: p.ID, Name: p.Name, Frozen: p.Frozen, Held: p.Held, Move: p.Move, Limits: api.ProjectLimits{
		Queues: l.Queues, GroupsPerQueue: l.GroupsPerQueue, StoredBytes: l.StoredBytes,
		Topics: l.TopicLimit(), SubscriptionsPerTopic: l.SubscriptionLimit(), Alarms: l.Alarms,
		RequestsPerSecond: l.RequestsPerSecond, BytesPerSecond: l.BytesPerSecond,
	}}
}

func (a *Adapter) listProjects(c *middleware.Call) error {
	size, cursor := c.Query.Int("limit", defaultPage, 1, audit.MaxPage, errcode.BadParameters), c.Query.Single("cursor")
	if c.Query.Err != nil {
		return c.Query.Err
	}
	all := a.Tenants.All()
	at := 0
	if cursor != "" {
		after, err := tenancy.ParseProjectID(cursor)
		if err != nil {
			return errcode.Errorf(errcode.BadParameters, "invalid cursor: use the next value of the previous page")
		}
		var found bool
		at, found = slices.BinarySearchFunc(all, after, func(p tenancy.Project, id tenancy.ProjectID) int { return cmp.Compare(p.ID, id) })
		if found {
			at++
		}
	}
	list := api.ProjectList{Projects: convert(all[at:min(at+size, len(all))], a.newProjectItem)}
	if at+size < len(all) {
		list.Next = string(all[at+size-1].ID)
	}
	if err := cmp.Or(a.addUsage(c, list.Projects), a.addHealth(c, list.Projects)); err != nil {
		return err
	}
	return c.JSON(http.StatusOK, list)
}

func (a *Adapter) showProject(c *middleware.Call, id tenancy.ProjectID) error {
	p, err := a.Tenants.Project(id)
	if err != nil {
		return projectError(err)
	}
	items := []api.Project{a.newProjectItem(p)}
	if err := cmp.Or(a.addUsage(c, items), a.addHealth(c, items)); err != nil {
		return err
	}
	return c.JSON(http.StatusOK, items[0])
}

func (a *Adapter) createProject(c *middleware.Call, req api.NewProject) error {
	request, err := requestDigest(c)
	if err != nil {
		return err
	}
	id, err := tenancy.ParseProjectID(api.ValueOr(req.ID, newProjectID(c)))
	if err != nil {
		return errcode.Wrap(errcode.BadProjectID, err)
	}
	p, err := applyProjectChange(tenancy.Project{ID: id, Limits: a.ProjectLimits}, req.ProjectChange)
	if err != nil {
		return err
	}
	c.Info.Object.Project = p.ID
	err = a.Tenants.CreateOnce(c.Context(), p, request)
	if keyHasChosenID := request != "" && req.ID == nil; keyHasChosenID && errors.Is(err, tenancy.ErrExists) {
		return errcode.Errorf(errcode.KeyReused, "this Idempotency-Key has already created the project %s", p.ID)
	}
	if err != nil {
		return projectError(err)
	}
	recordProject(c, nil, p)
	item := a.newProjectItem(p)
	if req.FirstKey {
		key, err := a.createFirstKey(c, p, request)
		if err != nil {
			remedy := "delete the project and create it again"
			if request != "" {
				remedy = "retry the request"
			}
			return &errcode.Error{Code: errcode.Unavailable, Err: err, Message: "project " + string(p.ID) + " was created, but its key was not; " + remedy}
		}
		item.AccessKey = &key
	}
	return c.JSON(http.StatusCreated, item)
}

// newProjectID derives the ID from the request's idempotency key, so that all its attempts name one project. Otherwise it is random.
func newProjectID(c *middleware.Call) string {
	return callerDigest(c, cmp.Or(c.Request.Header.Get("Idempotency-Key"), rand.Text()))
}

// createFirstKey creates a manager key in the project that this request has just created, and records that in the project's own
// audit trail. Like any key, it expires no later than the access key that creates it.
func (a *Adapter) createFirstKey(c *middleware.Call, p tenancy.Project, request string) (api.AccessKey, error) {
	scope := tenancy.KeyScope{Roles: []tenancy.Role{tenancy.Manager}}
	by := c.Caller()
	by.Grants = map[tenancy.ProjectID]tenancy.Grant{p.ID: scope.Grant(p.Name)}
	if err := a.Audit.Ready(c.Context(), p.ID); err != nil {
		return api.AccessKey{}, err
	}
	key, secret, err := a.AccessKeys.Create(c.Context(), p, by, tenancy.NewAccessKey{Description: "first key", KeyScope: scope, Request: request})
	if err != nil {
		return api.AccessKey{}, err
	}
	c.Info.Object.AccessKey = key.ID
	return newAccessKeyItem(key, secret), a.gate.WriteAuditRecord(c, p.ID, http.StatusCreated, "")
}

func (a *Adapter) changeProject(c *middleware.Call, id tenancy.ProjectID) error {
	var before tenancy.Project
	p, err := a.Tenants.Change(c.Context(), id, func(p tenancy.Project) (tenancy.Project, error) {
		before = p
		req, err := decode.Body[api.ProjectChange](c.Body)
		if err != nil {
			return p, err
		}
		return applyProjectChange(p, req)
	})
	if err != nil {
		return projectError(err)
	}
	recordProject(c, projectFields(before), p)
	if p != before && !p.Frozen { // a move may be copying the trail of a frozen project
		// The service's trail has the record too, so a failure here must not keep an operator from limiting a project.
		if err := a.gate.WriteAuditRecord(c, p.ID, http.StatusOK, ""); err != nil {
			a.Log.WarnContext(c.Context(), "failed to record a change of quotas in the project's audit trail", "project", p.ID, "err", err)
		}
	}
	return c.JSON(http.StatusOK, a.newProjectItem(p))
}

// deleteProject is idempotent, so that a client can retry it until it succeeds.
func (a *Adapter) deleteProject(c *middleware.Call, id tenancy.ProjectID) error {
	if p, err := a.Tenants.Project(id); err == nil {
		audit.NotesOf(c.Context()).Name(string(id), p.Name)
	}
	return noContent(c, projectError(a.Tenants.Delete(c.Context(), id)))
}

func onProject(handle func(*middleware.Call, tenancy.ProjectID) error) func(*middleware.Call) error {
	return func(c *middleware.Call) error {
		id, err := tenancy.ParseProjectID(chi.URLParam(c.Request, "project"))
		if err != nil {
			return errcode.Wrap(errcode.BadProjectID, err)
		}
		c.Info.Object.Project = id
		return handle(c, id)
	}
}

func projectError(err error) error {
	if full, ok := errors.AsType[*tenancy.NoRoomError](err); ok {
		return &errcode.Error{Code: errcode.QuotaExceeded, Message: full.Error(), Err: err}
	}
	switch {
	case errors.Is(err, tenancy.ErrNoProject):
		return errcode.Wrap(errcode.ProjectNotFound, err)
	case errors.Is(err, tenancy.ErrExists):
		return errcode.Wrap(errcode.ProjectExists, err)
	case errors.Is(err, tenancy.ErrNoRoom):
		return &errcode.Error{Code: errcode.QuotaExceeded, Message: "not enough disk space for the project's storage quota; lower the quota or raise disk.limit", Err: err}
	case errors.Is(err, tenancy.ErrUnavailable):
		return errcode.Wrap(errcode.Unavailable, err)
	}
	return err
}

// applyProjectChange keeps the fields that the change omits.
func applyProjectChange(p tenancy.Project, change api.ProjectChange) (tenancy.Project, error) {
	if name := api.Value(change.Name); utf8.RuneCountInString(name) > maxProjectName || strings.ContainsFunc(name, unicode.IsControl) {
		return p, invalidf("name must have at most %d characters and no control characters", maxProjectName)
	}
	l, to := p.Limits, change.Limits
	topics, subscriptions := api.ValueOr(to.Topics, l.TopicLimit()), api.ValueOr(to.SubscriptionsPerTopic, l.SubscriptionLimit())
	if topics < 0 || subscriptions < 0 {
		return p, invalidf("limits.topics and limits.subscriptions_per_topic must not be negative")
	}
	l.Queues, l.GroupsPerQueue = api.ValueOr(to.Queues, l.Queues), api.ValueOr(to.GroupsPerQueue, l.GroupsPerQueue)
	l.StoredBytes, l.Alarms = api.ValueOr(to.StoredBytes, l.StoredBytes), api.ValueOr(to.Alarms, l.Alarms)
	l.RequestsPerSecond, l.BytesPerSecond = api.ValueOr(to.RequestsPerSecond, l.RequestsPerSecond), api.ValueOr(to.BytesPerSecond, l.BytesPerSecond)
	p.Name, p.Limits = api.ValueOr(change.Name, p.Name), l.WithTopics(topics, subscriptions)
	if err := p.Limits.Validate(); err != nil {
		return p, invalidf("%s", err)
	}
	return p, nil
}

// freezeTimeout outlasts the slowest request to an HTTP target.
const freezeTimeout = 3 * time.Minute

func (a *Adapter) showState(c *middleware.Call) error {
	return c.JSON(http.StatusOK, api.ProjectState{Account: a.svc.Account(c), Frozen: c.Project.Frozen, Held: c.Project.Held})
}

func (a *Adapter) freezeProject(c *middleware.Call, id tenancy.ProjectID) error {
	return a.changeState(c, id, a.ProjectStates.Freeze)
}

func (a *Adapter) activateProject(c *middleware.Call, id tenancy.ProjectID) error {
	return a.changeState(c, id, a.ProjectStates.Activate)
}

func (a *Adapter) unfreezeProject(c *middleware.Call, id tenancy.ProjectID) error {
	force := c.Query.Flag("force", false)
	if c.Query.Err != nil {
		return c.Query.Err
	}
	return a.changeState(c, id, func(ctx context.Context, id tenancy.ProjectID) error { return a.ProjectStates.Unfreeze(ctx, id, force) })
}

func (a *Adapter) changeState(c *middleware.Call, id tenancy.ProjectID, change func(context.Context, tenancy.ProjectID) error) error {
	before, _ := a.Tenants.Project(id) // change reports a missing project
	if err := change(c.Context(), id); err != nil {
		return projectError(err)
	}
	p, err := a.Tenants.Project(id)
	if err != nil {
		return projectError(err)
	}
	recordProject(c, projectFields(before), p)
	return c.JSON(http.StatusOK, a.newProjectItem(p))
}
