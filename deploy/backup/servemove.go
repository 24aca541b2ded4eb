package backup

import (
	"context"
	"errors"
	"net/http"
	"time"

	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/registry"
)

// IncomingMove makes a restore the copy of a move, which stays frozen until the move activates it.
type IncomingMove struct {
	Copy    string    `json:"copy"`             // random; becomes the project's RestoreID
	Source  string    `json:"source,omitempty"` // the RestoreID of the source, which allows a move back
	Created time.Time `json:"created"`          // of the source; temporary credentials are bound to it
}

// moveService is a Service that can be either side of a move. Package freeze documents the methods.
type moveService interface {
	MoveStatus(ctx context.Context, id tenancy.ProjectID) (registry.Status, error)
	FreezeSource(ctx context.Context, id tenancy.ProjectID) (registry.Status, error)
	HandOver(ctx context.Context, id tenancy.ProjectID, freeze, copyID string) (registry.Status, error)
	Abandon(ctx context.Context, id tenancy.ProjectID, freeze string) (registry.Status, error)
	ActivateCopy(ctx context.Context, id tenancy.ProjectID, copyID string) (registry.Status, error)
}

// The steps of a move. Each is the last segment of a path below movePath, and can be repeated.
const (
	movePath     = "/move/"
	stepStatus   = "status"
	stepFreeze   = "freeze"
	stepHandOver = "hand-over"
	stepAbandon  = "abandon"
	stepActivate = "activate"
)

// actionMove is the audit action of the hand-over, and of rejected steps.
const actionMove = "moveProject"

// copyHeader carries IncomingMove.Copy on the requests that continue such a restore.
const copyHeader = "Dms-Move-Copy"

// freezeLimit outlasts the slowest request to an HTTP target.
const freezeLimit = 3 * time.Minute

type moveRequest struct {
	Freeze string `json:"freeze,omitempty"`
	Copy   string `json:"copy,omitempty"`
}

// move performs one step of a move, and responds with the project's status.
func (h *server) move(w http.ResponseWriter, r *http.Request) error {
	s, ok := h.service.(moveService)
	if !ok {
		return errors.ErrUnsupported
	}
	var req moveRequest
	id, err := readRequest(r, &req)
	if err != nil {
		return err
	}
	if err := http.NewResponseController(w).SetWriteDeadline(time.Now().Add(freezeLimit + stallLimit)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), freezeLimit)
	defer cancel()
	var status registry.Status
	var action string
	switch step := r.PathValue("step"); step {
	case stepStatus:
		status, err = s.MoveStatus(ctx, id)
	case stepFreeze:
		action = "freezeProject"
		status, err = s.FreezeSource(ctx, id)
	case stepHandOver:
		action = actionMove
		status, err = s.HandOver(ctx, id, req.Freeze, req.Copy)
	case stepAbandon:
		if status, err = s.Abandon(ctx, id, req.Freeze); status.Freeze == "" {
			action = "unfreezeProject"
		}
	case stepActivate:
		action = "activateProject"
		status, err = s.ActivateCopy(ctx, id, req.Copy)
	default:
		return &dms.Error{Code: dms.NoSuchRoute}
	}
	if errors.Is(err, tenancy.ErrNoProject) {
		return dms.Wrap(dms.ProjectNotFound, err)
	}
	if action != "" {
		h.record(r, action, audit.Object{Project: id}, err)
	}
	if err != nil {
		return err
	}
	return answerJSON(w, status)
}

// fenced wraps a handler of a restore's requests. The copy of a move accepts only those of the command that began it last, so that
// two commands cannot assemble or complete one copy. A request that begins a restore needs no copyHeader.
func (h *server) fenced(begins bool, serve func(http.ResponseWriter, *http.Request) error) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		s, ok := h.service.(moveService)
		copyID := r.Header.Get(copyHeader)
		if !ok || begins && copyID == "" {
			return serve(w, r)
		}
		id, err := projectOf(r)
		if err != nil {
			return err
		}
		p, err := s.MoveStatus(r.Context(), id)
		if err != nil {
			return err
		}
		if (copyID != "" || p.Move == tenancy.MoveIncoming) && p.RestoreID != copyID {
			return dms.Errorf(dms.ProjectState, "another move or restore has replaced this copy of the project")
		}
		return serve(w, r)
	}
}
