package keystone

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"dms/facade/middleware"
	"dms/tenancy"
)

const domainID = "default"

func (a *Adapter) domain() namedItem { return namedItem{ID: domainID, Name: a.deps.Domain} }

// listing serves a list that the parameter "name" can filter. Its links mark it as complete for clients that paginate.
func listing[T any](a *Adapter, field string, list func(caller tenancy.Identity, name string) []T) func(*middleware.Call) error {
	return func(c *middleware.Call) error {
		name := c.Query.Single("name")
		if c.Query.Err != nil {
			return c.Query.Err
		}
		items, err := json.Marshal(append([]T{}, list(c.Caller(), name)...))
		if err != nil {
			return err
		}
		self := middleware.AppendJSONString(nil, a.gate.BaseURL(c.Request)+c.Request.URL.EscapedPath())
		return c.JSON(http.StatusOK, json.RawMessage(fmt.Appendf(nil, `{%q:%s,"links":{"self":%s,"previous":null,"next":null}}`, field, items, self)))
	}
}

type ownProject struct {
	namedItem
	DomainID    string `json:"domain_id"`
	ParentID    string `json:"parent_id"`
	Description string `json:"description"`
	Enabled     bool   `json:"enabled"`
	IsDomain    bool   `json:"is_domain"`
}

// usableProjects returns the projects that the caller can use or get a token for, named by the credential or else the registry.
func (a *Adapter) usableProjects(caller tenancy.Identity) map[tenancy.ProjectID]tenancy.Grant {
	all := maps.Clone(caller.Offers)
	if all == nil {
		all = make(map[tenancy.ProjectID]tenancy.Grant)
	}
	maps.Copy(all, caller.Grants)
	for id, grant := range all {
		if grant.Name == "" {
			grant.Name = a.deps.ProjectName(id)
			all[id] = grant
		}
	}
	return all
}

// projectName returns a project's name as operators and the console see it. Clients cannot use an empty name, so the ID replaces it.
func (a *Adapter) projectName(id tenancy.ProjectID, grant tenancy.Grant) string {
	return cmp.Or(a.deps.ProjectName(id), grant.Name, string(id))
}

func (a *Adapter) ownProjects(caller tenancy.Identity, name string) (list []ownProject) {
	all := a.usableProjects(caller)
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if name == "" || a.namesProject(name, id, all) {
			list = append(list, ownProject{
				namedItem: namedItem{ID: string(id), Name: a.projectName(id, all[id])}, DomainID: domainID, ParentID: domainID, Enabled: true,
			})
		}
	}
	return list
}

type domainItem struct {
	namedItem
	Description string `json:"description"`
	Enabled     bool   `json:"enabled"`
}

func (a *Adapter) domains(_ tenancy.Identity, name string) []domainItem {
	return []domainItem{{namedItem: namedItem{ID: domainID, Name: cmp.Or(name, a.deps.Domain)}, Enabled: true}}
}

type userItem struct {
	namedItem
	DomainID string `json:"domain_id"`
	Enabled  bool   `json:"enabled"`
}

// users lists only the caller.
func users(caller tenancy.Identity, name string) []userItem {
	if u := userOf(caller); name == "" || name == u.Name || name == u.ID {
		return []userItem{{namedItem: u, DomainID: domainID, Enabled: true}}
	}
	return nil
}

func userOf(id tenancy.Identity) namedItem {
	return namedItem{ID: id.Subject, Name: cmp.Or(id.Name, id.Subject)}
}
