package restoreplan

import (
	"cmp"
	"fmt"
	"slices"

	"dms/deploy/backup"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/registry"
)

type Planner struct {
	Request  backup.RestoreRequest
	History  History           // of the existing project
	Defaults tenancy.Limits    // of a new project
	Projects []tenancy.Project // all that the service has
}

// Plan returns the project as it will be after the restore, and what it keeps.
func (p Planner) Plan(t registry.RestoreTarget) (_ tenancy.Project, _ registry.Kept, err error) {
	req, kept := p.Request, p.kept(t)
	project := tenancy.Project{
		ID: req.ID, Name: p.name(), Limits: tenancy.Limits(req.Limits), BoundOnly: req.BoundOnly,
		PubSub: req.PubSub,
		Held:   req.Held || t.Status.Held && req.Move == nil, // a restore does not end a hold
	}
	if t.Current != nil {
		project.Name = cmp.Or(t.Current.Name, project.Name)
		project.BoundOnly = t.Current.BoundOnly || req.BoundOnly && !kept.Settings
	}
	if kept.Limits {
		project.Limits = t.Current.Limits
		return project, kept, p.checkFits(project.Limits)
	}
	project.Limits.Queues = max(project.Limits.Queues, req.Queues)
	project.Limits.StoredBytes, err = p.quota(t.Room)
	if t.MaxFootprint > 0 && project.Limits.Footprint() > t.MaxFootprint {
		largest := (t.MaxFootprint - footprint(0)) / 11 * 10
		project.Limits.StoredBytes = max(largest, req.Bytes, minQuota)
	}
	return project, kept, err
}

// name returns the name in the backup. A copy adds the end of its ID if that name is taken, because commands select projects by name.
func (p Planner) name() string {
	req := p.Request
	taken := slices.ContainsFunc(p.Projects, func(other tenancy.Project) bool { return other.Name == req.Name && other.ID != req.ID })
	if req.Copy && req.Name != "" && taken {
		return fmt.Sprintf("%.55s-%s", req.Name, req.ID[len(req.ID)-8:]) // a name has at most 64 characters
	}
	return req.Name
}

func (p Planner) kept(t registry.RestoreTarget) registry.Kept {
	switch {
	case t.Current == nil:
		return registry.Kept{}
	case t.Interrupted != nil:
		return *t.Interrupted
	case p.Request.Move != nil: // the project is unused, or is the source of an earlier move
		return registry.Kept{Limits: t.Status.Move == "" && t.Current.Limits != p.Defaults}
	case t.Restored || p.History.predates(p.Request.Ended):
		return registry.Kept{Limits: true, Settings: true, Trail: true}
	}
	return registry.Kept{Limits: t.Current.Limits != p.Defaults, Trail: p.History.Changed() || p.Request.NoTrail}
}

func (p Planner) checkFits(l tenancy.Limits) error {
	switch req := p.Request; {
	case !holds(l.StoredBytes, req.Bytes):
		return errcode.Errorf(errcode.QuotaExceeded, "the backup holds %d bytes and the project's quota is %d; raise the quota first", req.Bytes, l.StoredBytes)
	case req.Queues > l.Queues:
		return errcode.Errorf(errcode.QuotaExceeded, "the backup holds %d active queues and the project's limit is %d; raise the limit first", req.Queues, l.Queues)
	}
	return nil
}

const minQuota = 1 << 20

func footprint(quota int64) int64 { return tenancy.Limits{StoredBytes: quota}.Footprint() }

// holds reports whether data fits under a quota. Dead letters and journals can take a full project beyond its quota, so the data
// may use half of the reserve.
func holds(quota, data int64) bool {
	reserve := footprint(quota) - tenancy.AuditBytes - quota
	return data <= quota+reserve/2
}

// quota returns the backup's quota if it leaves room for the projects that are restored next. Otherwise it returns the size of the
// data plus an equal share of the spare room, but at most the default quota or twice the data, whichever is larger.
func (p Planner) quota(room int64) (int64, error) {
	req := p.Request
	wanted, least := req.Limits.StoredBytes, max(req.Bytes, minQuota)
	if !holds(wanted, req.Bytes) {
		wanted = least
	}
	reserved := p.reserved()
	if footprint(wanted)+reserved <= room {
		return wanted, nil
	}
	least = min(least, wanted)
	if footprint(least) > room {
		return 0, errcode.Errorf(errcode.QuotaExceeded, "the project needs %d bytes including its reserves and only %d are not reserved by other projects; lower their quotas, or raise tenants.overcommit or disk.limit", footprint(least), room)
	}
	share := max(room-reserved-footprint(least), 0) / int64(len(req.Later)+1)
	return min(wanted, least+share/11*10, max(p.Defaults.StoredBytes, 2*least)), nil // a footprint grows by up to 11/10 of its quota
}

// reserved returns the room that the projects restored next need, beyond what they have.
func (p Planner) reserved() (total int64) {
	has := make(map[tenancy.ProjectID]int64)
	for _, other := range p.Projects {
		has[other.ID] = other.Limits.Footprint()
	}
	for id, bytes := range p.Request.Later {
		total += max(footprint(bytes+bytes/4+minQuota)-has[id], 0)
	}
	return total
}
