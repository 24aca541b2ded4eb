package keystone

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"dms/facade/middleware"
	"dms/tenancy"
)

const domainID = "default"

func (a *Adapter) domain() namedItem { return namedItem{ID: domainID, Name: a.deps.Domain} }

// listLinks marks a list as complete for clients that paginate.
type listLinks struct {
	Self     string  `json:"self"`
	Previous *string `json:"previous"`
	Next     *string `json:"next"`
}

func (a *Adapter) links(c *middleware.Call) listLinks {
	return listLinks{Self: a.gate.BaseURL(c.Request) + c.Request.URL.EscapedPath()}
}

type ownProject struct {
	namedItem
	DomainID    string `json:"domain_id"`
	ParentID    string `json:"parent_id"`
	Description string `json:"description"`
	Enabled     bool   `json:"enabled"`
	IsDomain    bool   `json:"is_domain"`
}

type ownProjectList struct {
	Projects []ownProject `json:"projects"`
	Links    listLinks    `json:"links"`
}

// usableProjects returns the projects that the caller can use or get a token for. Their names come from the credential, or else
// from the registry.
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

// listOwnProjects lists the caller's projects, optionally filtered by name.
func (a *Adapter) listOwnProjects(c *middleware.Call) error {
	name := c.Query.Single("name")
	if c.Query.Err != nil {
		return c.Query.Err
	}
	all := a.usableProjects(c.Caller())
	list := ownProjectList{Projects: []ownProject{}, Links: a.links(c)}
	for id, grant := range all {
		if name == "" || a.namesProject(name, id, all) {
			list.Projects = append(list.Projects, ownProject{
				namedItem: namedItem{ID: string(id), Name: a.projectName(id, grant)}, DomainID: domainID, ParentID: domainID, Enabled: true,
			})
		}
	}
	slices.SortFunc(list.Projects, func(a, b ownProject) int { return cmp.Compare(a.ID, b.ID) })
	return c.JSON(http.StatusOK, list)
}

type domainItem struct {
	namedItem
	Description string `json:"description"`
	Enabled     bool   `json:"enabled"`
}

type domainList struct {
	Domains []domainItem `json:"domains"`
	Links   listLinks    `json:"links"`
}

func (a *Adapter) listDomains(c *middleware.Call) error {
	name := c.Query.Single("name")
	if c.Query.Err != nil {
		return c.Query.Err
	}
	d := domainItem{namedItem: a.domain(), Enabled: true}
	if name != "" {
		d.Name = name
	}
	return c.JSON(http.StatusOK, domainList{[]domainItem{d}, a.links(c)})
}

type userItem struct {
	namedItem
	DomainID string `json:"domain_id"`
	Enabled  bool   `json:"enabled"`
}

type userList struct {
	Users []userItem `json:"users"`
	Links listLinks  `json:"links"`
}

// listUsers lists only the caller.
func (a *Adapter) listUsers(c *middleware.Call) error {
	name := c.Query.Single("name")
	if c.Query.Err != nil {
		return c.Query.Err
	}
	list := userList{Users: []userItem{}, Links: a.links(c)}
	u := userOf(c.Caller())
	if name == "" || name == u.Name || name == u.ID {
		list.Users = append(list.Users, userItem{namedItem: u, DomainID: domainID, Enabled: true})
	}
	return c.JSON(http.StatusOK, list)
}

func userOf(id tenancy.Identity) namedItem {
	return namedItem{ID: id.Subject, Name: cmp.Or(id.Name, id.Subject)}
}
