package node

import (
	"context"
	"encoding/json"
	"net/http"

	"dms/deploy/auth"
	"dms/deploy/config"
	"dms/deploy/devidp"
	"dms/deploy/keyring"
	"dms/tenancy/auth/oidc"
	"dms/tenancy/auth/token"
)

func NewSealer(set *keyring.Set) (*token.Sealer, error) {
	return token.New(set.Sealing("token"), nil)
}

func (n *Node) openCredentials(context.Context) (stop, error) {
	sealer, err := NewSealer(n.keys)
	if err != nil {
		return nil, err
	}
	if n.credentials, err = auth.New(n.config, n.providers, sealer, n.keystore, n.tenants.registry, n.log); err != nil {
		return nil, err
	}
	return closing(n.credentials.Providers.Close), nil
}

// ExplainToken verifies a token as a node with this configuration would, and reports every check. It contacts only the provider.
func ExplainToken(ctx context.Context, c config.Config, token string) (oidc.Explanation, error) {
	set, err := auth.NewProviders(c.IdentityProviders, nil)
	if err != nil {
		return oidc.Explanation{}, err
	}
	defer set.Close()
	return set.Explain(ctx, token), nil
}

// loginPath is the URL path that lists the identity providers that "dms login" can use. Requests for it need no credentials.
const loginPath = "/.well-known/dms-login"

func (n *Node) serveLoginProviders(w http.ResponseWriter, r *http.Request) {
	type provider struct {
		ID       string   `json:"id"`
		Issuer   string   `json:"issuer"`
		ClientID string   `json:"client_id"`
		Scopes   []string `json:"scopes"` // null selects the CLI's default scopes
	}
	all := []provider{}
	for _, p := range n.providers {
		if n.devIDP != nil {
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
