package node

import (
	"encoding/json"
	"net/http"
	"strings"

	"dms/deploy"
	"dms/deploy/backup"
	"dms/deploy/config"
	"dms/deploy/devidp"
)

// routes is the handler of the API listener. It adds backups, the runbook, "dms login" and the development identity provider to the API.
// It avoids http.ServeMux, which redirects unclean paths: API clients do not re-sign a redirected request.
type routes struct {
	api       http.Handler
	backups   http.Handler
	devIDP    http.Handler // nil outside dms dev
	providers []config.IdentityProvider
}

func (rs *routes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path := r.URL.Path
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	switch {
	case rs.devIDP != nil && strings.HasPrefix(path, devidp.Path+"/"):
		rs.devIDP.ServeHTTP(w, r)
	case path == backup.Path || strings.HasPrefix(path, backup.Path+"/"):
		rs.backups.ServeHTTP(w, r)
	case path == deploy.RunbookPath && reads:
		deploy.ServeRunbook(w, r)
	case path == loginPath && r.Method == http.MethodGet:
		rs.serveLoginProviders(w, r)
	default:
		rs.api.ServeHTTP(w, r)
	}
}

// loginPath is the URL path that lists the identity providers that "dms login" can use. Requests for it need no credentials.
const loginPath = "/.well-known/dms-login"

func (rs *routes) serveLoginProviders(w http.ResponseWriter, r *http.Request) {
	type provider struct {
		ID       string   `json:"id"`
		Issuer   string   `json:"issuer"`
		ClientID string   `json:"client_id"`
		Scopes   []string `json:"scopes"` // null selects the CLI's default scopes
	}
	all := []provider{}
	for _, p := range rs.providers {
		if rs.devIDP != nil {
			p.Issuer = "http://" + r.Host + devidp.Path // a container's port may be published under another number
		}
		if p.CLI != nil {
			all = append(all, provider{p.ID, p.Issuer, p.CLI.ClientID, p.CLI.Scopes})
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_ = json.NewEncoder(w).Encode(map[string]any{"identity_providers": all}) // fails only if the client has disconnected
}
