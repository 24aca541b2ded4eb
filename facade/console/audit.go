package console

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"time"

	"dms/tenancy"
	"dms/tenancy/audit"
)

// Names of these actions in the audit trail.
const (
	signIn  = "signIn"
	signOut = "signOut"
)

const (
	// recordWithin is how long a person waits for a record at most. After that, it is written later.
	recordWithin = 5 * time.Second
	// maxTrails is in how many projects one sign-in is recorded.
	maxTrails = 50
)

// Trail records sign-ins and sign-outs.
type Trail interface {
	// Write returns when the record is on disk. If there is no such project, the error wraps tenancy.ErrNoProject.
	Write(context.Context, tenancy.ProjectID, audit.Record) error
	// Note counts and does not wait.
	Note(tenancy.ProjectID, audit.Kind, audit.Count)
}

// record writes a user's action to their projects' audit trails. A failure does not block signing in or out.
func (c *Console) record(ctx context.Context, action string, id tenancy.Identity) {
	if c.o.Trail == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordWithin)
	defer cancel()
	from := audit.OriginOf(ctx)
	r := audit.Record{
		Time: c.o.Now().UTC(), Kind: audit.Change, Actor: audit.ActorOf(id), Source: from.Source,
		Action: action, Status: http.StatusOK, RequestID: from.RequestID,
	}
	projects := slices.Sorted(maps.Keys(id.Grants))
	for _, project := range projects[:min(len(projects), maxTrails)] {
		if err := c.o.Trail.Write(ctx, project, r); err != nil && !errors.Is(err, tenancy.ErrNoProject) {
			c.o.Log.LogAttrs(ctx, slog.LevelWarn, "console audit record not written yet; retrying in the background", slog.String("action", action), slog.Any("err", err))
		}
	}
}

// rejection counts a rejected sign-in. It belongs to no project.
func (c *Console) rejection(ctx context.Context, code string, id tenancy.Identity) {
	if c.o.Trail == nil {
		return
	}
	c.o.Trail.Note(audit.Service, audit.Rejection, audit.Count{
		Action: signIn, Actor: audit.ActorOf(id), Source: audit.OriginOf(ctx).Network, Code: code,
	})
}
