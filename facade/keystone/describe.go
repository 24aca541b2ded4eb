package keystone

import (
	"net/http"
	"slices"
	"time"

	"dms/tenancy"
)

// tokenTime is the format of times in tokens. Clients need the final Z.
const tokenTime = "2006-01-02T15:04:05.000000Z"

// subjectTokenHeader carries an issued token.
const subjectTokenHeader = "X-Subject-Token"

type namedItem struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

type tokenUser struct {
	namedItem
	Domain     namedItem   `json:"domain"`
	Federation *federation `json:"OS-FEDERATION,omitempty"`
}

type federation struct {
	Groups           []namedItem `json:"groups"`
	IdentityProvider struct {
		ID string `json:"id"`
	} `json:"identity_provider"`
	Protocol struct {
		ID string `json:"id"`
	} `json:"protocol"`
}

type tokenProject struct {
	namedItem
	Domain namedItem `json:"domain"`
}

type issuedToken struct {
	Token struct {
		ExpiresAt string         `json:"expires_at"`
		IssuedAt  string         `json:"issued_at"`
		Methods   []string       `json:"methods"`
		AuditIDs  []string       `json:"audit_ids,omitempty"`
		User      tokenUser      `json:"user"`
		Project   *tokenProject  `json:"project,omitempty"`
		Domain    *namedItem     `json:"domain,omitempty"`
		Roles     []namedItem    `json:"roles"`
		Catalog   []catalogEntry `json:"catalog"`
	} `json:"token"`
}

// tokenInfo is the input of describeToken.
type tokenInfo struct {
	id                 tenancy.Identity // with one grant, or with offers
	domain             bool             // scoped to the domain instead of a project
	method             string
	provider, protocol string // of a federated identity
	issued, expires    time.Time
}

// describeToken returns the description of a token.
func (a *Adapter) describeToken(r *http.Request, i tokenInfo) issuedToken {
	var t issuedToken
	t.Token.ExpiresAt = i.expires.UTC().Format(tokenTime)
	t.Token.IssuedAt = i.issued.UTC().Format(tokenTime)
	t.Token.Methods = []string{i.method}
	t.Token.User = tokenUser{namedItem: userOf(i.id), Domain: a.domain()}
	if i.id.TokenID != "" {
		t.Token.AuditIDs = []string{i.id.TokenID}
	}
	if i.id.KeyID == "" {
		f := &federation{Groups: []namedItem{}}
		f.IdentityProvider.ID, f.Protocol.ID = i.provider, i.protocol
		t.Token.User.Federation = f
	}
	t.Token.Roles = []namedItem{}
	var project tenancy.ProjectID
	for id, grant := range i.id.Grants {
		if len(i.id.Grants) > 1 {
			break // an identity provider's token may cover several projects
		}
		project = id
		t.Token.Project = &tokenProject{namedItem: namedItem{ID: string(id), Name: a.projectName(id, grant)}, Domain: a.domain()}
		for _, role := range rolesOf(grant) {
			t.Token.Roles = append(t.Token.Roles, namedItem{ID: role, Name: role})
		}
	}
	if i.domain {
		t.Token.Domain = new(a.domain())
	}
	t.Token.Catalog = a.catalog(r, project)
	return t
}

// rolesOf lists the roles of a grant. Queue permissions appear as the pseudo-role "queues".
func rolesOf(g tenancy.Grant) []string {
	var names []string
	for _, r := range g.Roles {
		names = append(names, string(r))
	}
	if len(g.Queues) > 0 {
		names = append(names, "queues")
	}
	return slices.Clip(names)
}
