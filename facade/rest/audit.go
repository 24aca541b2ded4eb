package rest

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
)

func (a *Adapter) listAudit(c *middleware.Call) error {
	q, err := parseAuditQuery(c)
	if err != nil {
		return err
	}
	page, err := a.Audit.Page(c.Context(), c.AuditTrail(), q)
	if err != nil {
		return apierror.Unavailable(err)
	}
	list := api.AuditList{Records: convert(page.Entries, func(e audit.Entry) api.AuditRecord {
		return api.AuditRecord{Sequence: e.Sequence, Record: e.Record, Hash: e.Hash}
	})}
	if page.Next > 0 {
		list.Next = auditCursor(q.OldestFirst, page.Next)
	}
	return c.JSON(http.StatusOK, list)
}

func (a *Adapter) verifyAudit(c *middleware.Call) error {
	r, err := a.Audit.Verify(c.Context(), c.AuditTrail())
	if err != nil {
		return apierror.Unavailable(err)
	}
	report := api.AuditReport{Intact: r.Broken == nil, Records: r.Records, First: r.First, Last: r.Last, Head: r.Head}
	if r.Records > 0 {
		report.From, report.To = &r.From, &r.To
	}
	if r.Broken != nil {
		report.Broken = &api.AuditBreak{Sequence: r.Broken.Sequence, Reason: r.Broken.Reason}
	}
	return c.JSON(http.StatusOK, report)
}

func parseAuditQuery(c *middleware.Call) (audit.Query, error) {
	p := &c.Query
	q := audit.Query{
		Action: p.Single("action"), Actor: p.Single("actor"), From: p.Time("from"), To: p.Time("to"),
		Limit:       p.Int("limit", defaultPage, 1, audit.MaxPage, errcode.BadParameters),
		OldestFirst: p.Choice("order", "newest", "oldest") == "oldest",
	}
	switch q.Kind = audit.Kind(p.Single("kind")); q.Kind {
	case "", audit.Change, audit.Rejection, audit.Use:
	default:
		p.Reject(errcode.Errorf(errcode.BadParameters, "kind must be %q, %q or %q", audit.Change, audit.Rejection, audit.Use))
	}
	if queue := p.Single("queue"); queue != "" {
		id, err := domain.ParseQueueID(queue)
		if err != nil {
			p.Reject(errcode.Errorf(errcode.BadParameters, "queue must be the ID of a queue"))
		}
		q.Queue = string(id)
	}
	if cursor := p.Single("cursor"); cursor != "" {
		oldest, after, ok := parseAuditCursor(cursor)
		if !ok || oldest != q.OldestFirst {
			p.Reject(errcode.Errorf(errcode.BadParameters, "invalid cursor: use the next value of the previous page"))
		}
		q.After = after
	}
	return q, p.Err
}

// auditCursor encodes the direction of a list and the record after which it continues.
func auditCursor(oldest bool, after uint64) string {
	direction := "n"
	if oldest {
		direction = "o"
	}
	return base64.RawURLEncoding.EncodeToString([]byte(direction + strconv.FormatUint(after, 10)))
}

func parseAuditCursor(s string) (oldest bool, after uint64, ok bool) {
	text, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil || len(text) < 2 {
		return false, 0, false
	}
	after, err = strconv.ParseUint(string(text[1:]), 10, 64)
	if err != nil || after == 0 || !strings.ContainsRune("no", rune(text[0])) {
		return false, 0, false
	}
	oldest = text[0] == 'o'
	return oldest, after, s == auditCursor(oldest, after)
}

// The changes of projects and access keys in audit records. The layers below note those of queues, groups and alarms.

// fieldsOf flattens a response item into its settings, such as "limits.queues". It leaves out the ignored fields.
func fieldsOf(item any, ignored ...string) audit.Fields {
	fields := make(audit.Fields)
	var add func(name string, raw json.RawMessage)
	add = func(name string, raw json.RawMessage) {
		var object map[string]json.RawMessage
		var text string
		switch {
		case slices.Contains(ignored, name), string(raw) == "null", string(raw) == "[]":
		case json.Unmarshal(raw, &object) == nil:
			if name != "" {
				name += "."
			}
			for key, value := range object {
				add(name+key, value)
			}
		case json.Unmarshal(raw, &text) == nil:
			fields[name] = audit.Value{Shown: text}
		default:
			fields[name] = audit.Value{Shown: string(raw)}
		}
	}
	raw, _ := json.Marshal(item) // the response is encoded in the same way
	add("", raw)
	return fields
}

func projectFields(p tenancy.Project) audit.Fields {
	fields := fieldsOf(projectSettings(p), "id", "account")
	maps.Copy(fields, fieldsOf(api.ProjectState{Frozen: p.Frozen, Held: p.Held})) // which the item omits if false
	return fields
}

// recordProject notes a project's name, and how it differs from before, which is nil for a new project.
func recordProject(c *middleware.Call, before audit.Fields, p tenancy.Project) {
	notes := audit.NotesOf(c.Context())
	notes.Name(string(p.ID), p.Name)
	notes.Compare(audit.Subject{}, before, projectFields(p))
}

// keyFields hides the description, which is free text and often names a person.
func keyFields(k tenancy.AccessKey) audit.Fields {
	fields := fieldsOf(newAccessKeyItem(k, ""), "id", "created_at", "created_by", "last_used_at", "rotated_at", "deletable")
	fields["description"], fields["basic_auth"] = audit.Value{Hidden: k.Description}, audit.Value{Shown: strconv.FormatBool(k.BasicAuth)}
	return fields
}

// recordKey notes how a key differs from before, which is nil for a new key.
func recordKey(c *middleware.Call, before audit.Fields, k tenancy.AccessKey) {
	audit.NotesOf(c.Context()).Compare(audit.Subject{}, before, keyFields(k))
}

// keyBefore returns the settings of the key in the URL. They are empty if the key cannot be read, which must not prevent a change.
func (a *Adapter) keyBefore(c *middleware.Call) audit.Fields {
	keys, _ := a.AccessKeys.List(c.Context(), c.Project.ID)
	if i := slices.IndexFunc(keys, func(k tenancy.AccessKey) bool { return k.ID == c.Item }); i >= 0 {
		return keyFields(keys[i])
	}
	return audit.Fields{}
}
