package keystone

import (
	"fmt"
	"net/http"
	"strings"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/ports"
)

// An Adapter serves the Keystone API.
type Adapter struct {
	gate *middleware.Gate
	deps *ports.Deps
}

func New(g *middleware.Gate, deps *ports.Deps) *Adapter { return &Adapter{gate: g, deps: deps} }

// Protocol writes errors in Keystone's format.
type Protocol struct{}

// Matches reports whether a request's path is below /v3.
func Matches(r *http.Request) bool { return strings.HasPrefix(r.URL.Path+"/", "/v3/") }

func (Protocol) WriteError(w http.ResponseWriter, _ *http.Request, err error) {
	row, message := apierror.Lookup(err)
	middleware.SetErrorHeaders(w.Header(), row.Status)
	body := middleware.AppendJSONString(fmt.Appendf(nil, `{"error":{"code":%d,"message":`, row.Status), message)
	_ = middleware.WriteJSON(w, row.Status, fmt.Appendf(body, `,"title":%q}}`, http.StatusText(row.Status))) // the client may have disconnected
}

const tokenBody = 64 << 10

func (a *Adapter) Routes() []middleware.Route {
	const federation = "/v3/OS-FEDERATION/identity_providers/{idp}/protocols/{protocol}/auth"
	get, post, del := http.MethodGet, http.MethodPost, http.MethodDelete
	routes := []middleware.Route{
		{Method: get, Pattern: "/", Public: true, MaxBody: middleware.NoBody, Handler: a.listVersions},
		{Method: get, Pattern: "/v3", Public: true, MaxBody: middleware.NoBody, Handler: a.showVersion},
		{Method: get, Pattern: "/v3/", Public: true, MaxBody: middleware.NoBody, Handler: a.showVersion},
		{Method: post, Pattern: "/v3/auth/tokens", Public: true, Login: true, MaxBody: tokenBody, Handler: a.createToken},
		{Method: get, Pattern: "/v3/auth/tokens", CallerOnly: true, MaxBody: middleware.NoBody, Handler: a.showToken},
		{Method: del, Pattern: "/v3/auth/tokens", CallerOnly: true, MaxBody: middleware.NoBody, Handler: a.revokeToken},
		{Method: get, Pattern: "/v3/auth/catalog", CallerOnly: true, MaxBody: middleware.NoBody, Handler: a.showCatalog},
		{Method: get, Pattern: "/v3/auth/projects", CallerOnly: true, MaxBody: middleware.NoBody, Handler: listing(a, "projects", a.ownProjects)},
		{Method: get, Pattern: "/v3/projects", CallerOnly: true, MaxBody: middleware.NoBody, Handler: listing(a, "projects", a.ownProjects)},
		{Method: get, Pattern: "/v3/auth/domains", CallerOnly: true, MaxBody: middleware.NoBody, Handler: listing(a, "domains", a.domains)},
		{Method: get, Pattern: "/v3/users", CallerOnly: true, MaxBody: middleware.NoBody, Handler: listing(a, "users", users)},
		{Method: get, Pattern: federation, Public: true, Login: true, MaxBody: middleware.NoBody, Handler: a.federate},
		{Method: post, Pattern: federation, Public: true, Login: true, MaxBody: middleware.NoBody, Handler: a.federate},
	}
	for i := range routes {
		routes[i].Protocol = Protocol{}
	}
	// This extension is not part of Keystone, and its clients expect the errors of the REST API.
	return append(routes, middleware.Route{
		Method: post, Pattern: "/v3.0/OS-AUTH/id-token/tokens", Public: true, Login: true, MaxBody: tokenBody, Handler: a.exchangeToken,
	})
}

type versionItem struct {
	ID         string      `json:"id"`
	Status     string      `json:"status"`
	Updated    string      `json:"updated"`
	MediaTypes []mediaType `json:"media-types"`
	Links      []link      `json:"links"`
}

type mediaType struct {
	Base string `json:"base"`
	Type string `json:"type"`
}

type link struct {
	Rel  string `json:"rel"`
	Href string `json:"href"`
}

type versionList struct {
	Versions struct {
		Values []versionItem `json:"values"`
	} `json:"versions"`
}

type versionDocument struct {
	Version versionItem `json:"version"`
}

func (a *Adapter) version(r *http.Request) versionItem {
	return versionItem{
		ID: "v3.6", Status: "stable", Updated: "2016-04-04T00:00:00Z",
		MediaTypes: []mediaType{{Base: "application/json", Type: "application/vnd.openstack.identity-v3+json"}},
		Links:      []link{{Rel: "self", Href: a.gate.BaseURL(r) + "/v3/"}},
	}
}

// listVersions responds with 300, which Keystone clients expect.
func (a *Adapter) listVersions(c *middleware.Call) error {
	c.Writer.Header().Set("Vary", "Accept")
	// Only browsers accept HTML. Redirect them to the console.
	if strings.Contains(c.Request.Header.Get("Accept"), "text/html") {
		c.Writer.Header().Set("Location", "/console/")
		c.Writer.WriteHeader(http.StatusFound)
		return nil
	}
	var list versionList
	list.Versions.Values = []versionItem{a.version(c.Request)}
	return c.JSON(http.StatusMultipleChoices, list)
}

func (a *Adapter) showVersion(c *middleware.Call) error {
	return c.JSON(http.StatusOK, versionDocument{a.version(c.Request)})
}
