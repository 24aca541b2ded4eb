package backupservice

import (
	"context"
	"errors"

	"dms/deploy/backup"
	"dms/deploy/internal/restoreplan"
	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/registry"
)

func (b Service) MoveStatus(ctx context.Context, id tenancy.ProjectID) (registry.Status, error) {
	return b.Projects.ReadStatus(ctx, id)
}

func (b Service) FreezeSource(ctx context.Context, id tenancy.ProjectID) (registry.Status, error) {
	return b.Freezes.FreezeSource(ctx, id)
}

func (b Service) HandOver(ctx context.Context, id tenancy.ProjectID, freeze, copyID string) (registry.Status, error) {
	return b.Freezes.HandOver(ctx, id, freeze, copyID)
}

func (b Service) Abandon(ctx context.Context, id tenancy.ProjectID, freeze string) (registry.Status, error) {
	return b.Freezes.Abandon(ctx, id, freeze)
}

func (b Service) ActivateCopy(ctx context.Context, id tenancy.ProjectID, copyID string) (registry.Status, error) {
	return b.Freezes.ActivateCopy(ctx, id, copyID)
}

// checkReplaceable rejects a restore over a project that it must not replace, and reads the history of an open one into the planner.
// A move replaces only a copy that was never activated, the project that its source came from, or a project that was never used.
func (b Service) checkReplaceable(ctx context.Context, planner *restoreplan.Planner, target registry.RestoreTarget) (err error) {
	move, now := planner.Request.Move, target.Status
	switch {
	case move != nil && move.Copy == "":
		return dms.Errorf(dms.BadManageBody, "the move has no copy ID")
	case move != nil && (now.Move == tenancy.MoveIncoming || now.Move == tenancy.MoveDone && now.MovedTo == move.Source):
		return nil
	case move != nil && now.Restoring:
		return dms.Errorf(dms.ProjectState, "the project is being restored from a backup; complete that restore, or delete the project")
	case now.Freeze != "" && !now.Restoring:
		return dms.Errorf(dms.ProjectState, "the project exists and is frozen; delete it first")
	case target.Current == nil || target.Interrupted != nil:
		return nil
	}
	planner.History, err = b.inspectTarget(ctx, planner.Request.ID)
	if move != nil && (err == nil && planner.History.Changed() || errors.Is(err, &dms.Error{Code: dms.ProjectExists})) {
		return dms.Errorf(dms.ProjectExists, "the project exists and has been used; delete it first")
	}
	return err
}

// incomingStatus returns registry.Restore.Incoming.
func incomingStatus(move *backup.IncomingMove) *registry.Status {
	if move == nil {
		return nil
	}
	return &registry.Status{RestoreID: move.Copy, Created: move.Created}
}
