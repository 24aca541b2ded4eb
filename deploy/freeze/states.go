package freeze

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/registry"
	"dms/tenancy/storage/noderpc"
)

// Freeze freezes a project for an operator, and waits until all nodes have stopped its work. A move that fails does not end this freeze.
func (s *Service) Freeze(ctx context.Context, id tenancy.ProjectID) error {
	_, err := s.freeze(ctx, id, func(p *registry.Status) error {
		p.Freeze = cmp.Or(p.Freeze, rand.Text())
		if p.Move == tenancy.MoveOutgoing {
			p.Move = ""
		}
		return nil
	})
	return err
}

// Unfreeze reopens a project. Unless force is set, it fails if another cluster may serve the project.
func (s *Service) Unfreeze(ctx context.Context, id tenancy.ProjectID, force bool) error {
	_, err := s.change(ctx, id, func(p *registry.Status) error {
		switch {
		case force:
		case p.Move == tenancy.MoveDone:
			return conflict(`the project has moved to another cluster; if that copy is gone for good, use "dms project unfreeze --force"`)
		case p.Move == tenancy.MoveIncoming:
			return errIncoming
		}
		unfreeze(p)
		return nil
	})
	return err
}

// Activate ends the hold of a project.
func (s *Service) Activate(ctx context.Context, id tenancy.ProjectID) error {
	_, err := s.change(ctx, id, func(p *registry.Status) error {
		switch {
		case p.Move == tenancy.MoveIncoming:
			return errIncoming
		case p.Freeze != "" && !p.Held:
			return conflict(`the project is frozen, not held; use "dms project unfreeze"`)
		}
		p.Held = false
		return nil
	})
	return err
}

// FreezeSource freezes the source of a move, or adopts its freeze, and waits until all nodes have stopped its work.
func (s *Service) FreezeSource(ctx context.Context, id tenancy.ProjectID) (registry.Status, error) {
	return s.freeze(ctx, id, func(p *registry.Status) error {
		switch {
		case p.Move == tenancy.MoveDone:
			return errMoved
		case p.Move == tenancy.MoveIncoming:
			return errIncoming
		case p.Freeze == "":
			p.Freeze, p.Move = rand.Text(), tenancy.MoveOutgoing
		}
		return nil
	})
}

// HandOver commits a move: only the named copy may be activated. It fails after the freeze has ended, as the copy may lack messages.
func (s *Service) HandOver(ctx context.Context, id tenancy.ProjectID, freeze, copyID string) (registry.Status, error) {
	return s.change(ctx, id, func(p *registry.Status) error {
		switch {
		case freeze == "" || p.Freeze != freeze:
			return conflict("the project was unfrozen during the move, so its copy is out of date")
		case copyID == "" || p.Move == tenancy.MoveIncoming || p.Move == tenancy.MoveDone && p.MovedTo != copyID:
			return errMoved
		}
		p.Move, p.MovedTo = tenancy.MoveDone, copyID
		return nil
	})
}

// Abandon ends a freeze that a move has begun. Of Abandon and HandOver, only one succeeds for a freeze.
func (s *Service) Abandon(ctx context.Context, id tenancy.ProjectID, freeze string) (registry.Status, error) {
	return s.change(ctx, id, func(p *registry.Status) error {
		if p.Freeze == freeze && p.Move == tenancy.MoveOutgoing {
			unfreeze(p)
		}
		return nil
	})
}

// ActivateCopy opens the copy of a move. A repeated call changes nothing, even if the project has been frozen again.
func (s *Service) ActivateCopy(ctx context.Context, id tenancy.ProjectID, copyID string) (registry.Status, error) {
	return s.change(ctx, id, func(p *registry.Status) error {
		if copyID == "" || p.RestoreID != copyID {
			return conflict("the project is not the copy to which the source was handed over")
		}
		if p.Move == tenancy.MoveIncoming {
			unfreeze(p)
		}
		return nil
	})
}

var (
	errMoved    = conflict("the project has already moved to another cluster")
	errIncoming = conflict(`the project is the copy of an unfinished move, and may be out of date; repeat "dms project move", ` +
		`or use "dms project unfreeze --force" if the source is gone for good`)
)

func conflict(message string) error {
	return &errcode.Error{Code: errcode.ProjectState, Message: message}
}

func unfreeze(p *registry.Status) { p.Freeze, p.Move, p.MovedTo = "", "", "" }

func (s *Service) freeze(ctx context.Context, id tenancy.ProjectID, f func(*registry.Status) error) (registry.Status, error) {
	p, err := s.Projects.ChangeStatus(ctx, id, f)
	if err != nil {
		return p, err
	}
	return p, s.awaitStopped(ctx, id, p.Freeze)
}

// change stores a status, and has the other nodes read it at once. A node that does not respond reads it within seconds.
func (s *Service) change(ctx context.Context, id tenancy.ProjectID, f func(*registry.Status) error) (registry.Status, error) {
	p, err := s.Projects.ChangeStatus(ctx, id, f)
	if err != nil {
		return p, err
	}
	_, _ = progressTopic.Call(ctx, s.Nodes, id)
	if p.Freeze == "" {
		s.Tasks.Go(func(ctx context.Context) { s.resume(ctx, id) })
	}
	return p, nil
}

// Tenants is the registry as operators see it. It includes the incomplete copies of moves, so that they can be found and deleted.
type Tenants struct {
	*registry.Registry
	Nodes *noderpc.Endpoint
}

// CreateOnce creates a project, and has all nodes read it, so that they list it when the call returns.
func (t Tenants) CreateOnce(ctx context.Context, p tenancy.Project, request string) error {
	err := t.Registry.CreateOnce(ctx, p, request)
	if err == nil {
		_, _ = progressTopic.Call(ctx, t.Nodes, p.ID)
	}
	return err
}

// Change changes a project, effective on all nodes when it returns. An unresponsive node follows within seconds.
func (t Tenants) Change(ctx context.Context, id tenancy.ProjectID, f func(tenancy.Project) (tenancy.Project, error)) (tenancy.Project, error) {
	p, err := t.Registry.Change(ctx, id, f)
	if err == nil {
		_, _ = progressTopic.Call(ctx, t.Nodes, id)
	}
	return p, err
}

// All returns the projects, sorted by ID.
func (t Tenants) All() []tenancy.Project {
	all := append(t.incomplete(), t.Registry.All()...)
	slices.SortFunc(all, func(a, b tenancy.Project) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(all, func(a, b tenancy.Project) bool { return a.ID == b.ID }) // a copy may just have been completed
}

// Project returns one of All.
func (t Tenants) Project(id tenancy.ProjectID) (tenancy.Project, error) {
	p, err := t.Registry.Project(id)
	if err != nil && t.Status(id).Move == tenancy.MoveIncoming {
		for _, p := range t.incomplete() {
			if p.ID == id {
				return p, nil
			}
		}
	}
	return p, err
}

func (t Tenants) incomplete() []tenancy.Project {
	return slices.DeleteFunc(t.Known(), func(p tenancy.Project) bool { return p.Move != tenancy.MoveIncoming || !t.Status(p.ID).Restoring })
}
