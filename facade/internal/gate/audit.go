package gate

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"dms/facade/internal/apierror"
	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/audit"
)

// auditTimeout limits the write of an audit record. It is long enough for JetStream to elect a leader.
const auditTimeout = 13 * time.Second

// runAudited runs the handler of a call that changes something, and writes an audit record. The response is held until the record
// is on disk, and the call fails without one. A rejected call has changed nothing, so it is only counted.
func (g *Gate) runAudited(c *Call) error {
	trail := c.AuditTrail()
	if err := g.o.Audit.Ready(c.Context(), trail); err != nil {
		return dms.Wrap(dms.Unavailable, fmt.Errorf("change rejected because the audit trail is unavailable: %w", err))
	}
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
		return dms.Wrap(dms.Unavailable, fmt.Errorf("the change was applied, but its audit record is not stored yet: %w", failed))
	}
	if err != nil {
		return err
	}
	buffered.sendTo(w)
	return nil
}

// WriteAuditRecord writes the audit record of a change, even if the client has disconnected.
func (g *Gate) WriteAuditRecord(c *Call, trail tenancy.ProjectID, status int, code string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Context()), auditTimeout)
	defer cancel()
	return g.o.Audit.Write(ctx, trail, audit.Record{
		Time: g.o.Now().UTC(), Kind: audit.Change,
		Actor: audit.ActorOf(c.Info.caller), Source: addressText(c.Info), Action: c.Route.Action,
		Object: c.Info.Object, DryRun: c.Info.DryRun, Status: status, Code: code, RequestID: c.Info.RequestID,
	})
}

// AuditTrail returns the project whose audit trail gets the record of the call.
func (c *Call) AuditTrail() tenancy.ProjectID {
	if c.Route.Needs == tenancy.Operate || c.Project.ID == "" {
		return audit.Service
	}
	return c.Project.ID
}

// NoteObject adds to the audit record a queue and groups that the URL does not name.
func (c *Call) NoteObject(queue dms.QueueID, groups ...dms.GroupID) {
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
		g.o.Audit.Note(info.project, audit.Use, c)
	case status < 300 && info.CountUse && info.member:
		g.o.Audit.Note(info.project, audit.Use, c)
	case status < 300 && info.CountUse: // a token without a project
		g.o.Audit.Note(audit.Service, audit.Use, c)
	case status == http.StatusUnauthorized || status == http.StatusTooManyRequests,
		status >= 400 && status < 500 && status != statusClientGone && info.authenticated:
		c.Source, c.Code = sourceText(info), info.Code
		if info.member {
			g.o.Audit.Note(info.project, audit.Refusal, c)
			return
		}
		c.Target = info.project
		g.o.Audit.Note(audit.Service, audit.Refusal, c)
	}
}

// bufferedResponse holds a response in memory until it can be sent.
type bufferedResponse struct {
	header http.Header
	status int
	body   []byte
}

// Header implements http.ResponseWriter.
func (h *bufferedResponse) Header() http.Header { return h.header }

// WriteHeader implements http.ResponseWriter.
func (h *bufferedResponse) WriteHeader(status int) {
	if h.status == 0 {
		h.status = status
	}
}

// Write implements http.ResponseWriter.
func (h *bufferedResponse) Write(p []byte) (int, error) {
	h.WriteHeader(http.StatusOK)
	h.body = append(h.body, p...)
	return len(p), nil
}

func (h *bufferedResponse) sendTo(w http.ResponseWriter) {
	for name, values := range h.header {
		w.Header()[name] = values
	}
	w.WriteHeader(max(h.status, http.StatusOK))
	_, _ = w.Write(h.body) // the client may have disconnected
}
