package middleware

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"dms/facade/apierror"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
)

// auditTimeout limits the write of an audit record. It is long enough for JetStream to elect a leader.
const auditTimeout = 13 * time.Second

// runAudited runs the handler of a call that changes something, and writes an audit record. The response is held until the record
// is on disk, and the call fails without one. A rejected call has changed nothing, so it is only counted.
func (g *Gate) runAudited(c *Call) error {
	trail := c.AuditTrail()
	if err := g.deps.Audit.Ready(c.Context(), trail); err != nil {
		return errcode.Wrap(errcode.Unavailable, fmt.Errorf("change rejected because the audit trail is unavailable: %w", err))
	}
	c.Request = c.Request.WithContext(audit.WithNotes(c.Context()))
	buffered := &bufferedResponse{header: make(http.Header)}
	w := c.Writer
	c.Writer = buffered
	ended := false
	defer func() {
		if !ended { // the handler panicked, possibly after a change
			_ = g.WriteAuditRecord(c, trail, http.StatusInternalServerError, "")
		}
	}()
	err := c.Route.Handler(c)
	ended, c.Writer = true, w
	status, code := buffered.status, ""
	if err != nil {
		row, _ := apierror.Lookup(err)
		if status, code = row.Status, row.Text(); status < http.StatusInternalServerError {
			return err
		}
	}
	if failed := g.WriteAuditRecord(c, trail, status, code); err == nil && failed != nil {
		return errcode.Wrap(errcode.Unavailable, fmt.Errorf("the change was applied, but its audit record is not stored yet: %w", failed))
	}
	if err != nil {
		return err
	}
	buffered.sendTo(w)
	return nil
}

// WriteAuditRecord writes the audit record of a change, even if the client has disconnected.
func (g *Gate) WriteAuditRecord(c *Call, trail tenancy.ProjectID, status int, code string) error {
	object := g.namedObject(c)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Context()), auditTimeout)
	defer cancel()
	r := audit.Record{
		Time: g.deps.Now().UTC(), Kind: audit.Change,
		Actor: audit.ActorOf(c.Info.caller), Source: addressText(c.Info), Action: c.Route.Action,
		Object: object, DryRun: c.Info.DryRun, Status: status, Code: code, RequestID: c.Info.RequestID,
	}
	defer g.writeSharedRecords(c, r)
	return g.deps.Audit.Write(ctx, trail, r)
}

// nameTimeout limits the lookup of the names for an audit record.
const nameTimeout = 2 * time.Second

// namedObject returns the call's object with its changes and names. It looks up the names that no change has noted, if it can.
func (g *Gate) namedObject(c *Call) audit.Object {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Context()), nameTimeout)
	defer cancel()
	notes, o := audit.NotesOf(ctx), c.Info.Object
	known := notes.Complete(o).Names
	unnamed := func(id string) bool { return id != "" && known[id] == "" }
	ref := func(queue string) domain.QueueRef {
		return domain.QueueRef{Project: c.Project.ID, Queue: domain.QueueID(queue)}
	}
	if unnamed(string(o.Project)) {
		p, _ := g.deps.Tenants.Project(o.Project)
		notes.Name(string(o.Project), p.Name)
	}
	for _, id := range slices.Concat([]string{o.Queue, o.Destination}, o.Targets, o.Queues) {
		if unnamed(id) && id != string(domain.ToSources) {
			q, _, _ := g.deps.Broker.SQSQueue(ctx, ref(id))
			notes.Name(id, q.Name)
		}
	}
	if slices.ContainsFunc(o.Groups, unnamed) && o.Queue != "" {
		groups, _ := g.deps.Broker.Routes(ctx, ref(o.Queue))
		for _, group := range groups {
			notes.Name(string(group.Ref.Group), group.Label())
		}
	}
	return notes.Complete(o)
}

// RecordChange adds a changed field to the audit record. Lower layers record the settings of queues, groups and alarms.
func (c *Call) RecordChange(field, from, to string) {
	audit.NotesOf(c.Context()).Compare(audit.Subject{}, audit.Fields{field: {Shown: from}}, audit.Fields{field: {Shown: to}})
}

// AuditTrail returns the project whose audit trail gets the record of the call.
func (c *Call) AuditTrail() tenancy.ProjectID {
	if c.Route.Needs == tenancy.Operate || c.Project.ID == "" {
		return audit.Service
	}
	return c.Project.ID
}

// RecordObject adds to the audit record a queue and groups that the URL does not name.
func (c *Call) RecordObject(queue domain.QueueID, groups ...domain.GroupID) {
	o := &c.Info.Object
	o.Queue = string(queue)
	for _, g := range groups {
		o.Groups = append(o.Groups, string(g))
	}
}

// countCall counts a completed call that gets no audit record of its own.
func (g *Gate) countCall(info *Info, status int) {
	c := audit.Count{Action: info.Action, Actor: audit.ActorOf(info.caller)}
	switch {
	case info.Action == "":
		return // unknown URL
	case status < 300 && info.Inspects:
		c.Queue = info.Object.Queue
		g.deps.Audit.Note(info.project, audit.Use, c)
	case status < 300 && info.CountUse && info.member:
		if g.deps.Audit.Note(info.project, audit.Use, c); info.owner != "" {
			g.deps.Audit.Note(info.owner, audit.Use, audit.Count{Action: c.Action, Actor: g.accountActor(info.project)})
		}
	case status < 300 && info.CountUse: // a token without a project
		g.deps.Audit.Note(audit.Service, audit.Use, c)
	case status == http.StatusUnauthorized || status == http.StatusTooManyRequests,
		status >= 400 && status < 500 && status != statusClientGone && info.authenticated:
		c.Source, c.Code = sourceText(info), info.Code
		if info.member {
			g.deps.Audit.Note(info.project, audit.Rejection, c)
			return
		}
		c.Target = info.project
		g.deps.Audit.Note(audit.Service, audit.Rejection, c)
	}
}

type bufferedResponse struct {
	header http.Header
	status int
	body   []byte
}

func (h *bufferedResponse) Header() http.Header { return h.header }

func (h *bufferedResponse) WriteHeader(status int) {
	h.status = cmp.Or(h.status, status)
}

func (h *bufferedResponse) Write(p []byte) (int, error) {
	h.WriteHeader(http.StatusOK)
	h.body = append(h.body, p...)
	return len(p), nil
}

func (h *bufferedResponse) sendTo(w http.ResponseWriter) {
	maps.Copy(w.Header(), h.header)
	w.WriteHeader(max(h.status, http.StatusOK))
	_, _ = w.Write(h.body) // the client may have disconnected
}
