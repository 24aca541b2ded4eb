package keystone

import (
	"net/http"

	"dms/facade/middleware"
	"dms/tenancy"
)

type catalogEntry struct {
	ID        string     `json:"id"`
	Type      string     `json:"type"`
	Name      string     `json:"name"`
	Endpoints []endpoint `json:"endpoints"`
}

type endpoint struct {
	ID        string `json:"id"`
	Interface string `json:"interface"`
	Region    string `json:"region"`
	RegionID  string `json:"region_id"`
	URL       string `json:"url"`
}

type catalogList struct {
	Catalog []catalogEntry `json:"catalog"`
}

// catalog lists the endpoints. Clients look for dms, dmsv1 or dmsv2, and use the URL unchanged, with its version and project.
func (a *Adapter) catalog(r *http.Request, project tenancy.ProjectID) []catalogEntry {
	base := a.gate.BaseURL(r)
	entry := func(kind, url string) catalogEntry {
		return catalogEntry{ID: kind, Type: kind, Name: kind, Endpoints: []endpoint{{
			ID: kind + "-public", Interface: "public", Region: a.deps.Region, RegionID: a.deps.Region, URL: url,
		}}}
	}
	all := []catalogEntry{entry("identity", base+"/v3")}
	if project != "" {
		all = append(all,
			entry("dms", base+"/v1.0/"+string(project)),
			entry("dmsv1", base+"/v1.0/"+string(project)),
			entry("dmsv2", base+"/v2/"+string(project)))
	}
	return all
}

func (a *Adapter) showCatalog(c *middleware.Call) error {
	var project tenancy.ProjectID
	caller := c.Caller()
	if claimed := tenancy.ProjectID(c.Request.Header.Get("X-Project-Id")); caller.Member(claimed) {
		project = claimed
	} else if id, only := middleware.OnlyProject(caller); only {
		project = id
	}
	return c.JSON(http.StatusOK, catalogList{a.catalog(c.Request, project)})
}
