package registry

import (
	"fmt"
	"time"

	"dms/tenancy"
)

// Created returns when a project was created, from the mirror of this node. That distinguishes it from other projects that had
// the same ID. For a deleted project the error wraps tenancy.ErrNoProject.
func (r *Registry) Created(id tenancy.ProjectID) (time.Time, error) {
	switch e := r.get(id); {
	case e.unreadable != nil:
		return time.Time{}, fmt.Errorf("project %s: %w", id, explain(e.unreadable))
	case e.rec == nil || e.rec.Deleting:
		return time.Time{}, fmt.Errorf("project %s: %w", id, tenancy.ErrNoProject)
	default:
		return e.rec.Created, nil
	}
}
